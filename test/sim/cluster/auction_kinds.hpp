#pragma once

// An application whose workflows race signals, results and replies against short timeouts. An
// auction has several rounds, each of which is a run with one wait. Its queue has room for only two
// signals. Version 1 fails at some events and refuses others, which parks them until version 2.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/kind.hpp"
#include "agents/entities/workflow_text.hpp"
#include "verify/sim/service/checkers/group_checker.hpp"

namespace ovid::test::auction {

using entities::Event;
using entities::Outcome;
using Json = nlohmann::json;

/// One step of an auction. It keeps the record as a library does (docs/internals/workflows.md).
class AuctionStep {
 public:
  AuctionStep(const entities::StoredState* state, entities::Environment& environment, bool has_bugs)
      : environment_(environment),
        has_bugs_(has_bugs),
        state_(state ? Json::parse(state->json) : Json{{"round", 0}}),
        record_(state_[std::string(entities::kWorkflowField)]) {
    if (!record_.contains("signals")) record_["signals"] = Json::array();
  }

  Outcome handle(const Event& event) {
    const Json arguments = Json::parse(event.arguments);
    if (event.method == entities::kForgetMethod) return {.text = "null", .deletes = true};
    if (event.method == entities::kWorkflowResultQuery)
      return record_.contains("end") ? outcome_ : Outcome{Outcome::End::NotYet};
    if (event.method == "open") {
      if (is_open() || record_.contains("end")) return {Outcome::End::Refused, "it has started"};
      record_["arguments"] = Json::array();
      state_["name"] = environment_.choose(1'000'000) * 100;
      begin_round();
    } else if (event.method == entities::kReplyMethod) {
      if (!is_open() || arguments.at(2) != label())
        throw std::runtime_error("the reply is for another run");
      end_round(round() + 1);
    } else if (event.method == entities::kTimeoutMethod) {
      end_round(round() + 2);
    } else if (is_open()) {
      take_signal(event.method, arguments.front());
    }
    outcome_.deletes = !is_open() && !record_.contains("end");
    outcome_.state = state_.dump();
    return outcome_;
  }

 private:
  static constexpr int kRounds = 9;
  static constexpr std::size_t kQueuedMax = 2;

  bool is_open() const { return record_.contains("arguments"); }
  int round() const { return state_.at("round"); }
  std::string label() const { return std::to_string(state_.at("name").get<int>() + round()); }
  std::string context() const { return Json{0, label()}.dump(); }

  void take_signal(const std::string& name, int cents) {
    if (has_bugs_ && cents % 17 == 0) {
      outcome_ = {Outcome::End::Refused, harness::kExpectedException};
    } else if (record_.at("journal").back().at("name") == name) {
      end_round(cents);
    } else if (record_["signals"].size() < kQueuedMax) {
      record_["signals"].push_back({{"name", name}});
    } else {
      outcome_ = {.end = Outcome::End::Refused, .obstacle = Outcome::Obstacle::FullQueue};
      // Below level 6, a box parks the send, which only new code runs again.
      if (environment_.level() < agent::kRunsLevel) outcome_ = {.text = "null"};
    }
  }

  void end_round(int number) {
    if (has_bugs_ && number % 7 == 0) throw std::runtime_error(harness::kExpectedException);
    outcome_.timers.push_back({entities::kTimeoutMethod, context()});
    outcome_.cancellations.push_back({"appraise", "[]"});
    outcome_.sends_before_restart = 0;
    state_["round"] = round() + 1;
    begin_round();
  }

  void begin_round() {
    if (round() == kRounds) {
      record_ = {{"end", {{"result", nullptr}}}};
      outcome_.timers.push_back({entities::kForgetMethod, "[]", std::chrono::seconds(1)});
      outcome_.awaited = "";
      return;
    }
    const std::uint32_t kind = environment_.choose(5);
    if (kind < 3) {
      const char* const name = kind == 0 ? "ask" : "bid";
      record_["journal"] = Json::array({{{"kind", "receive"}, {"name", name}}});
      Json& queued = record_["signals"];
      const auto found = std::find(queued.begin(), queued.end(), Json{{"name", name}});
      if (found != queued.end()) {
        queued.erase(found);
        return end_round(1);
      }
    } else {
      const entities::Continuation reply{entities::kReplyMethod, context()};
      // Only a named run may leave a call behind.
      const bool calls =
          kind == 3 && environment_.level() >= agent::kRunsLevel && outcome_.sends_before_restart;
      record_["journal"] = {{{"kind", calls ? "call" : "task"}},
                            {{"kind", "first"}, {"name", "0"}}};
      if (calls)
        outcome_.sends.push_back({{"Bidder", std::to_string(round())}, "quote", "[]", context()});
      else
        outcome_.tasks.push_back({"appraise", "[]", reply, reply});
    }
    const std::chrono::milliseconds timeout(environment_.choose(2) * environment_.choose(1500) +
                                            environment_.choose(8));
    outcome_.timers.push_back({entities::kTimeoutMethod, context(), timeout});
    outcome_.awaited = "round " + label();
  }

  entities::Environment& environment_;
  const bool has_bugs_;
  Json state_;
  Json& record_;
  Outcome outcome_{.text = "null"};
};

class Auctions final : public entities::Application {
 public:
  explicit Auctions(std::uint32_t version) : version_(version) {}

  const entities::Schema& schema() const override { return schema_; }

  Outcome handle(const Event& event, const entities::StoredState* state,
                 entities::Environment& environment) override {
    if (event.entity.type == "Auction")
      return AuctionStep(state, environment, version_ == 1).handle(event);
    Outcome outcome{.text = "null", .state = "{}"};
    if (event.method != "take_part") return outcome;
    const entities::EntityId auction{"Auction", Json::parse(event.arguments).front().dump()};
    for (std::uint32_t left = 1 + environment.choose(4); left > 0; --left)
      outcome.sends.push_back({auction, environment.choose(3) == 0 ? "ask" : "bid",
                               fmt::format("[{}]", 1 + environment.choose(99))});
    return outcome;
  }

  entities::TaskResult fake(const entities::TaskAttempt&, entities::Environment&) override {
    return {entities::TaskResult::End::Returned, "1"};
  }
  std::string decoding_error(const entities::EntityId&, const entities::StoredState&) override {
    return {};
  }

 private:
  using Access = entities::Schema::Access;
  static constexpr const char* kParameters = R"({"properties":{"number":{}}})";

  const std::uint32_t version_;
  const entities::Schema schema_{
      {{"Auction",
        "Auction",
        {{"open", "open", Access::Public, kParameters, "", "", true},
         {"bid", "bid", Access::Public, kParameters},
         {"ask", "ask", Access::Public, kParameters},
         {"result", "result", Access::Query}},
        "",
        true},
       {"Bidder",
        "Bidder",
        {{"take_part", "take_part", Access::Public, kParameters}, {"quote", "quote"}}}},
      {{"appraise", "appraise", std::chrono::milliseconds(700), 8}}};
};

inline std::string draw_call(const app::RandomBelow& random) {
  constexpr std::uint64_t kAuctions = 12;
  const std::uint64_t auction = random(kAuctions);
  const std::uint64_t kind = random(4);
  if (kind < 2) return fmt::format("Auction/{}/open [0]", auction);
  if (kind == 2) return fmt::format("Auction/{}/bid [{}]", auction, 1 + random(99));
  return fmt::format("Bidder/{}/take_part [{}]", random(4), auction);
}

inline void add_kinds(app::AgentKinds& kinds) {
  kinds.push_back(entities::kind_of("auctions@1", std::make_shared<Auctions>(1), 1, 1));
  app::AgentKind current = entities::kind_of("auctions", std::make_shared<Auctions>(2), 2, 2);
  current.calls = [](const app::WorkloadContext& context) {
    return app::TerminalWorkload{[random = context.random] { return draw_call(random); }, {}, true};
  };
  kinds.push_back(std::move(current));
}

}  // namespace ovid::test::auction
