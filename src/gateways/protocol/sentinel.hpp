#pragma once

// A gateway also answers as a Redis Sentinel, for one master with the name of its agent. Every
// gateway takes writes, so the sentinels need not agree, and a wrong answer loses nothing.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kvs/resp.hpp"

namespace ovid::gateways {

class Sentinel {
 public:
  static constexpr std::string_view kSwitchChannel = "+switch-master";
  /// The same gateway on one box, at the address that clients use.
  struct Member {
    std::string box;
    std::string host;
    std::string port;
    bool is_up = false;
    bool leads = false;
  };
  struct View {
    std::vector<Member> members{};
    bool is_connected = false;  ///< this box reaches the store's leader, or a majority of its boxes
  };

  Sentinel(std::string box, std::string name) : box_(std::move(box)), name_(std::move(name)) {}

  /// Returns the message for kSwitchChannel if the master has changed.
  std::optional<std::string> update(View view);
  std::string answer(const resp::Arguments& args, bool resp3) const;

  /// Whether clients subscribe to it at a Sentinel, which must work without the store.
  static bool is_event(std::string_view channel);

 private:
  std::string describe(const Member& member, bool is_master, bool resp3) const;

  const std::string box_;
  const std::string name_;
  View view_;
  Member master_;
};

}  // namespace ovid::gateways
