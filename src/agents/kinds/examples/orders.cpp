#include "agents/kinds/examples/orders.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/words.hpp"

namespace ovid::examples {
namespace {

constexpr agent::VirtualId kStock{1};
constexpr agent::Port kFromStock{1};

class Orders final : public agent::Agent {
 public:
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      last_ = std::stoull(std::string(start->recovered->checkpoint.value_or("0")));
    } else if (const auto* reach = std::get_if<agent::Reach>(&event);
               reach && reach->to == kStock) {
      has_stock_ = reach->agents > 0;
      for (const auto& [order, caller] : std::exchange(open_, {}))
        effects.send(caller, "order " + order + " has an unknown outcome");
    } else if (const auto* message = std::get_if<agent::Delivery>(&event)) {
      if (message->port != kFromStock) return buy(*message, effects);
      if (const auto order = open_.extract(std::string(base::first_word(message->contents).first)))
        effects.send(order.mapped(), fmt::format("order {}", message->contents));
    }
  }

 private:
  void buy(const agent::Delivery& request, agent::Effects& effects) {
    const agent::Route caller{{request.port.value}};
    const auto [verb, item] = base::first_word(request.contents);
    if (verb != "buy" || item.empty() || item.find(' ') != std::string_view::npos)
      return effects.send(caller, "usage: buy ITEM");
    if (!has_stock_) return effects.send(caller, "the stock is unavailable");
    const std::string order = std::to_string(++last_);
    effects.checkpoint(order);
    effects.send(agent::Route{kStock}, fmt::format("take {} {}", item, order));
    open_.emplace(order, caller);
  }

  std::uint64_t last_ = 0;
  bool has_stock_ = false;
  std::map<std::string, agent::Route> open_;  // by order
};

/// While the stock stays reachable, it answers every order.
class OrdersInvariants final : public agent::Promises {
 public:
  std::string invariant_names() const override { return "no order is lost unnoticed"; }
  void turn_of(std::uint16_t agent) override { open_ = &agents_[agent]; }

  void event(const agent::Event& event) override {
    if (std::holds_alternative<agent::Start>(event) || std::holds_alternative<agent::Reach>(event))
      open_->clear();
    const auto* reply = std::get_if<agent::Delivery>(&event);
    if (!reply || reply->port != kFromStock) return;
    std::erase(*open_, base::first_word(reply->contents).first);
  }

  void effect(const agent::Effect& effect) override {
    const auto* send = std::get_if<agent::Send>(&effect);
    if (!send || !send->contents.starts_with("take ")) return;
    open_->push_back(send->contents.substr(send->contents.rfind(' ') + 1));
    if (std::stoull(open_->back()) > std::stoull(open_->front()) + kOvertakingMax)
      broken("order " + open_->front() + " was never answered");
  }

  void stepped() override {}

 private:
  /// Shards answer independently, but one that is silent for so long is reported as unreachable.
  static constexpr std::uint64_t kOvertakingMax = 100;

  std::map<std::uint16_t, std::vector<std::string>> agents_;
  std::vector<std::string>* open_ = nullptr;
};

}  // namespace

app::AgentKind orders_kind() {
  return {.type = {.name = "orders", .destinations = {kStock}, .route_names = {{"stock", kStock}}},
          .make = [](const config::Attributes&) { return std::make_unique<Orders>(); },
          .promises = [](const auto&) { return std::make_unique<OrdersInvariants>(); },
          .calls =
              [](const app::WorkloadContext& context) {
                return app::TerminalWorkload{
                    [context] { return fmt::format("buy item{}", context.random(8)); },
                    {"buy item0"},
                    true};
              }};
}

}  // namespace ovid::examples
