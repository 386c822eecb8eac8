#pragma once

// Lets boxes with new keys accept each other while the grid has no majority to apply those keys.
//
// A box cannot tell whether a key that only its local file has is new or was removed. The operator
// says so by running a member with --trust-local-keys. That member endorses the box keys of its own
// file, and its peers accept those that their files have too.
//
// The request, on net::Topic::Members, is the fingerprint of the applied file. The reply is a set
// of keys, which is empty if the two boxes disagree on that file.

#include <cstddef>
#include <functional>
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
    /// Called once received() has grown, with the name of the endorsing box.
    std::function<void(const std::string& box)> on_received;
  };

  /// This box endorses the `offered` keys.
  KeyEndorsements(Parts parts, KeySet offered);
  KeyEndorsements(const KeyEndorsements&) = delete;
  KeyEndorsements& operator=(const KeyEndorsements&) = delete;

  /// Takes the files that are in force, oldest first. An endorsement holds until another file is
  /// applied, and a key that has once been applied is never endorsed again.
  void follow(const std::vector<config::Configuration>& applied);
  /// About once a second. Asks these members in turn, one at a time.
  void ask_one_of(const std::vector<net::Member>& members);
  const KeySet& received() const { return received_; }

 private:
  void serve(const net::OperatorRequest& request) const;
  void hear(const rpc::Delivery& delivery);

  const Parts parts_;
  KeySet offered_;
  KeySet received_;
  std::string fingerprint_;  // Of the latest applied file; empty if there is none.
  std::optional<MemberDiscovery> inquiries_;
  std::size_t requests_ = 0;
  bool awaits_reply_ = false;
};

}  // namespace ovid::app
