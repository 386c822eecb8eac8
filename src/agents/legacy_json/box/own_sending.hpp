#pragma once
// Effects of which only the sending is another.

#include <functional>
#include <string_view>
#include <utility>

#include "core/agent/forwarding.hpp"

namespace ovid::box {

class OwnSending final : public Forwarding {
 public:
  using Send = std::function<void(const agent::Destination&, std::string_view)>;

  /// `rest` gets all other effects; it is borrowed.
  OwnSending(agent::Effects& rest, Send send) : Forwarding(rest), send_(std::move(send)) {}

  void send(const agent::Destination& to, std::string_view contents) override {
    send_(to, contents);
  }

 private:
  const Send send_;
};

}  // namespace ovid::box
