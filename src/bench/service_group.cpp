#include "bench/service_group.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include <fmt/format.h>

#include "bench/asker.hpp"
#include "bench/service_grid.hpp"

namespace ovid::bench {
namespace {

/// Starts when the parent says so. The route is FIFO, so the clients get their replies in turn.
class RoutedClients final : public agent::Agent {
 public:
  RoutedClients(const Channel& parent, const CommitPlan& plan) : parent_(parent), plan_(plan) {}

  void step(const agent::Event& event, agent::Effects& effects) override {
    constexpr base::Duration kPollInterval = std::chrono::milliseconds(10);
    if (const auto* reach = std::get_if<agent::Reach>(&event)) reachable_ = reach->agents > 0;
    if (const auto* reply = std::get_if<agent::Delivery>(&event); reply && load_) {
      if (load_->answered(next_client(), std::string_view(reply->contents) != "ok")) put(effects);
    } else if (!load_ && reachable_ && parent_.has_word({})) {
      parent_.say(parent_.hear());
      load_.emplace(parent_, plan_);
      for (int client = 0; client < plan_.clients; ++client) put(effects);
    } else if (!load_) {
      effects.timer(agent::TimerId{1}, kPollInterval, kPollInterval);
    }
  }

 private:
  int next_client() const { return static_cast<int>(sent_ % plan_.clients); }

  void put(agent::Effects& effects) {
    if (load_) load_->asks(next_client());
    effects.send(agent::Route{{1}}, fmt::format("put {} {}", plan_.key(sent_++), value_));
  }

  const Channel& parent_;
  const CommitPlan plan_;
  const std::string value_ = std::string(kValueBytes, 'x');
  std::optional<CommitLoad> load_;
  std::int64_t sent_ = 0;
  bool reachable_ = false;
};

}  // namespace

Commits commits_of_service(const Choice& choice, const CommitPlan& plan, int signal) {
  const auto kind = [&](const Channel& parent) {
    return app::AgentKind{.type = {.name = "clients", .destinations = {{1}}},
                          .make = [&](const config::Attributes&) {
                            return std::make_unique<RoutedClients>(parent, plan);
                          }};
  };
  const ServiceGrid grid(choice, {.boxes = 4, .client = kind});
  const Child& clients = grid.process(3);
  clients.channel().say(1);
  hear(clients, {});
  if (signal != 0) {
    const auto end = Clock::now() + plan.warm_up() + plan.length;
    std::this_thread::sleep_for(2 * plan.warm_up());
    grid.process(grid.leader()).send_signal(signal);
    if (Clock::now() > end) throw BenchError("the run ended before the fault; increase --seconds");
  }
  clients.channel().has_word(plan.warm_up() + plan.length);
  return hear_commits(clients, {});
}

}  // namespace ovid::bench
