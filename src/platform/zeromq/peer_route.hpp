#pragma once

// Chooses the address and the server key for the next attempt to connect to a peer. Failed attempts
// cycle through all combinations; one that works is kept.

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "platform/zeromq/membership.hpp"
#include "platform/zeromq/resolver.hpp"

namespace ovid::net {

class PeerRoute {
 public:
  PeerRoute() = default;
  explicit PeerRoute(Member member)
      : member_(std::move(member)), named_(!is_numeric_host(member_.address.host)) {
    if (!named_) hosts_ = {member_.address.host};
  }

  const Member& member() const { return member_; }
  bool is_named() const { return named_; }
  bool has_address() const { return !hosts_.empty(); }
  /// Requires has_address().
  Address address() const { return {hosts_.front(), member_.address.port}; }
  std::string key() const { return member_.keys.empty() ? "" : member_.keys[key_]; }

  /// While the resolver fails, the last known addresses stay in use.
  void resolved(const Resolution& result) {
    if (result.addresses.empty() && !result.no_such_name) return;
    if (!std::ranges::is_permutation(hosts_, result.addresses)) hosts_ = result.addresses;
  }
  void next_address() {
    if (has_address()) std::rotate(hosts_.begin(), hosts_.begin() + 1, hosts_.end());
  }
  void next_key() {
    if (++key_ < member_.keys.size()) return;
    key_ = 0;
    next_address();
  }

  /// False if the change invalidates the current connection.
  bool update(const Member& member) {
    const auto kept = std::ranges::find(member.keys, key());
    if (member.name != member_.name || member.address != member_.address ||
        (kept == member.keys.end() && member.keys != member_.keys))
      return false;
    key_ = static_cast<std::size_t>(kept - member.keys.begin());
    member_ = member;
    return true;
  }

 private:
  Member member_;
  bool named_ = false;
  std::vector<std::string> hosts_;  // numeric; the first is in use
  std::size_t key_ = 0;
};

}  // namespace ovid::net
