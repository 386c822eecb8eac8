#pragma once
// Effects that are passed on. Who wants to change some of them derives from this.

#include <string_view>
#include <utility>

#include "ovid/agent/discard_counter.hpp"
#include "ovid/agent/effects.hpp"

namespace ovid::box {

class Forwarding : public agent::Effects, public agent::DiscardCounter {
 public:
  /// `to` is borrowed.
  explicit Forwarding(agent::Effects& to) : to_(to) {}

  void send(const agent::Destination& to, std::string_view contents) override {
    to_.send(to, contents);
  }
  void timer(agent::TimerId id, base::Duration min, base::Duration max) override {
    to_.timer(id, min, max);
  }
  void count_discard(agent::VirtualId route) override { agent::report_discard(to_, route); }
  void cancel(agent::TimerId id) override { to_.cancel(id); }
  void reply(base::ClientId client, base::Rope text) override {
    to_.reply(client, std::move(text));
  }
  void append(std::string_view value) override { to_.append(value); }
  void checkpoint(std::string_view value) override { to_.checkpoint(value); }
  void note(base::Severity severity, std::string_view text) override { to_.note(severity, text); }
  void crash(agent::Crash how) override { to_.crash(how); }
  void count_state(std::string_view name) override { to_.count_state(name); }
  agent::StepTime step_time() override { return to_.step_time(); }
  std::uint32_t choose(std::uint32_t count) override { return to_.choose(count); }

 private:
  agent::Effects& to_;
};

}  // namespace ovid::box
