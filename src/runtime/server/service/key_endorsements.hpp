#pragma once

// Lets boxes with new keys accept each other while the grid has no majority to apply those keys.
//
// A box cannot tell whether a key that only its local file has is new or was removed. The operator
// says so by running a member with --trust-local-keys. That member endorses the box keys of its own
// file, and its peers accept those that their files have too.
//
// The request, on net::Topic::Members, is the fingerprint of the applied file. The reply is a set
// of keys, or nothing if the two boxes disagree on that file.

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/server/security/membership.hpp"
#include "runtime/server/service/member_discovery.hpp"

namespace ovid::app {

/// Used on the loop's thread. Borrows the loop and the context.
class KeyEndorsements {
 public:
  struct Parts {
    net::Loop& loop;
    zmq::context_t& context;
    std::optional<net::KeyPair> key;
    /// Called with the name of a box whose endorsements have changed.
    std::function<void(const std::string& box)> on_change;
  };

  explicit KeyEndorsements(Parts parts);
  KeyEndorsements(const KeyEndorsements&) = delete;
  KeyEndorsements& operator=(const KeyEndorsements&) = delete;

  /// Takes the files that are in force, oldest first. This box endorses those of the `trusted` keys
  /// that it has never seen applied.
  void follow(const std::vector<config::Configuration>& applied, KeySet trusted);
  /// About once a second. Asks these members in turn, one at a time.
  void ask_one_of(const std::vector<net::Member>& members);
  /// An endorsement holds until its box withdraws it, or another file is applied.
  KeySet received() const;

 private:
  void serve(const net::OperatorRequest& request) const;
  void hear(const rpc::Delivery& delivery);

  const Parts parts_;
  KeySet offered_;
  KeySet once_applied_;
  std::map<std::string, KeySet> received_;  // The latest reply of each box.
  std::string fingerprint_;                 // Of the latest applied file; empty if there is none.
  std::optional<MemberDiscovery> inquiries_;
  std::size_t requests_ = 0;
  bool awaits_reply_ = false;
};

}  // namespace ovid::app
