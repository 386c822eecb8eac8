#pragma once

// An application whose workflows race signals, results and replies against short timeouts. An
// auction has several rounds, each of which is a run with one wait. Its queue has room for only two
// signals. Version 1 fails at some events and refuses others, which parks them until version 2.
// A cancellation ends only one round. Bidders send a few signals at a time, or a flood of them.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "small_limits.hpp"
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/kind.hpp"
#include "agents/entities/observation.hpp"
#include "agents/entities/workflows/workflow_record.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "ovid/agent/liveness.hpp"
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
        pending_(state ? state->pending : std::vector<std::string>()),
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
      take_reply(arguments.at(0), arguments.at(1));
    } else if (event.method == entities::kTimeoutMethod) {
      if (!resolve(round() + 2, {})) end_round(round() + 2);
    } else if (is_open() && event.method == entities::kWorkflowCancelMethod) {
      record_["cancelled"] = true;
      resolve(1, pending_);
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
  std::string context(std::size_t position = 0) const { return Json{position, label()}.dump(); }

  std::vector<std::string> members() const {
    if (record_.contains("gather")) return {};
    const Json& wait = record_.at("journal").back();
    const std::string name = wait.at("name");
    std::istringstream list(wait.at("kind") == "first" ? name : "@" + name + ",@cancel");
    std::vector<std::string> all;
    for (std::string each; std::getline(list, each, ',');) all.push_back(each);
    return all;
  }

  /// Ends the round with the leftmost member that is ready, unless a pending one is further left.
  /// Returns false if none is ready.
  bool resolve(int number, const std::vector<std::string>& pending) {
    const bool is_first = record_.at("journal").back().at("kind") == "first";
    Json& queued = record_["signals"];
    bool is_blocked = false;
    for (const std::string& member : members()) {
      const auto signal = std::find(queued.begin(), queued.end(), Json{{"name", member.substr(1)}});
      if (signal == queued.end() && !(member == "@cancel" && record_.contains("cancelled")) &&
          !(member == "0" && record_["journal"][0].contains("outcome"))) {
        is_blocked |= is_first && std::ranges::count(pending, member) > 0;
        continue;
      }
      if (is_blocked) {
        outcome_.timers.push_back({entities::kTimeoutMethod, context(), base::Duration()});
        return true;
      }
      if (signal != queued.end()) queued.erase(signal);
      if (member == "@cancel") record_.erase("cancelled");
      end_round(number);
      return true;
    }
    return false;
  }

  void take_reply(const Json& outcome, std::size_t position) {
    record_["journal"].at(position)["outcome"] = outcome;
    if (!record_.contains("gather")) return void(resolve(round() + 1, pending_));
    Json& open = record_["gather"];
    open.erase(std::find(open.begin(), open.end(), position));
    if (!open.empty()) return;
    record_.erase("gather");
    end_round(round() + 1);
  }

  void take_signal(const std::string& name, int cents) {
    Json& queued = record_["signals"];
    const bool is_awaited = entities::OpenWait(state_.dump()).may_end_with("@" + name);
    if (has_bugs_ && cents % 17 == 0) {
      outcome_ = {Outcome::End::Refused, service_sim::kExpectedException};
    } else if (is_awaited || queued.size() < kQueuedMax) {
      queued.push_back({{"name", name}});
      if (is_awaited) resolve(cents, pending_);
    } else {
      outcome_ = {.end = Outcome::End::Refused, .obstacle = Outcome::Obstacle::FullQueue};
      // Below level 6, a box parks the send, which only new code runs again.
      if (environment_.level() < agent::kRunsLevel) outcome_ = {.text = "null"};
    }
  }

  void end_round(int number) {
    if (has_bugs_ && number % 7 == 0) throw std::runtime_error(service_sim::kExpectedException);
    outcome_.timers.push_back({entities::kTimeoutMethod, context()});
    outcome_.cancellations.push_back({"appraise", "[]"});
    outcome_.tasks.clear();
    outcome_.sends.clear();
    outcome_.sends_before_restart = 0;
    state_["round"] = round() + 1;
    begin_round();
  }

  void begin_round() {
    if (round() == kRounds) {
      record_ = {{"end", {{"result", nullptr}}}};
      // A retention of 1 s awaits a round of clock readings, and one of 2 s may be provisional.
      const std::chrono::seconds retention(state_["name"].get<int>() % 300 == 0 ? 1 : 2);
      outcome_.timers.push_back({entities::kForgetMethod, "[]", retention});
      outcome_.awaited = "";
      return;
    }
    outcome_.awaited = "round " + label();
    record_["journal"] = Json::array();
    const std::uint32_t kind =
        environment_.choose(environment_.level() < agent::kRunsLevel ? 5 : 9);
    if (kind == 8) {
      for (const bool prefers_call : {false, true, false}) start_handle(prefers_call);
      record_["gather"] = {0, 1, 2};
      return;
    }
    constexpr std::array kNames{"ask", "bid",    "bid",       "0",
                                "0",   "@bid,0", "@ask,@bid", "@bid,@ask,@cancel"};
    if (kind >= 3 && kind <= 5) start_handle(kind == 3);
    record_["journal"].push_back(
        {{"kind", kind < 3 ? "receive" : "first"}, {"name", kNames.at(kind)}});
    if (resolve(1, pending_)) return;
    const std::chrono::milliseconds timeout(environment_.choose(2) * environment_.choose(1500) +
                                            environment_.choose(8));
    outcome_.timers.push_back({entities::kTimeoutMethod, context(), timeout});
  }

  void start_handle(bool prefers_call) {
    const entities::Continuation reply{entities::kReplyMethod, context(record_["journal"].size())};
    // Only a named run may leave a call behind.
    const bool calls =
        prefers_call && environment_.level() >= agent::kRunsLevel && outcome_.sends_before_restart;
    record_["journal"].push_back({{"kind", calls ? "call" : "task"}});
    if (calls)
      outcome_.sends.push_back({{"Bidder", std::to_string(round())}, "quote", "[]", reply.context});
    else
      outcome_.tasks.push_back({"appraise", "[]", reply, reply});
  }

  entities::Environment& environment_;
  const bool has_bugs_;
  const std::vector<std::string> pending_;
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
    const bool floods = environment.choose(12) == 0;
    for (std::uint32_t left = floods ? 24 : 1 + environment.choose(4); left > 0; --left)
      outcome.sends.push_back({auction, environment.choose(3) == 0 ? "ask" : "bid",
                               fmt::format("[{}]", 1 + environment.choose(99))});
    if (environment.choose(6) == 0) outcome.sends.push_back({auction, "cancel", "[0]"});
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
         {"cancel", "cancel", Access::Public, kParameters},
         {"result", "result", Access::Query}},
        "",
        true},
       {"Bidder",
        "Bidder",
        {{"take_part", "take_part", Access::Public, kParameters}, {"quote", "quote"}}}},
      {{"appraise", "appraise", std::chrono::milliseconds(700), 8}}};
};

class Completion final : public agent::Promises, public agent::Liveness, public entities::Observer {
  void event(const agent::Event&) override {}
  void effect(const agent::Effect&) override {}
  void stepped() override {}

  void observed(const entities::Observation& seen, std::uint32_t) override {
    if (seen.outcome.awaited) open_.insert(seen.message.event.entity);
    if (seen.outcome.awaited == "") open_.erase(seen.message.event.entity);
  }
  std::vector<std::string> droppable_methods() const override { return {"open"}; }
  void restored(const std::map<entities::EntityId, entities::StoredState>& states) override {
    open_.clear();
    for (const auto& [entity, state] : states)
      if (entities::is_open_workflow(state.json)) open_.insert(entity);
  }

  std::string liveness_names() const override { return "every auction ends"; }
  std::optional<std::string> eventually() override {
    return open_.empty() ? std::nullopt : std::optional(text_of(*open_.begin()) + " is still open");
  }

  std::set<entities::EntityId> open_;
};

/// A caller stays with an auction for a while, and so repeats the signals that were turned away.
inline std::string draw_call(const app::RandomBelow& random, std::uint64_t& auction) {
  constexpr std::uint64_t kAuctions = 12;
  const std::uint64_t kind = random(12);
  if (kind < 4) return fmt::format("Auction/{}/open [0]", auction = random(kAuctions));
  if (kind < 8) return fmt::format("Auction/{}/bid [{}]", auction, 1 + random(99));
  if (kind == 8) return fmt::format("Auction/{}/cancel [0]", auction);
  return fmt::format("Bidder/{}/take_part [{}]", random(4), auction);
}

inline void add_kinds(app::AgentKinds& kinds) {
  kinds.push_back(entities::kind_of("auctions@1", std::make_shared<Auctions>(1), 1, 1));
  app::AgentKind current = entities::kind_of("auctions", std::make_shared<Auctions>(2), 2, 2);
  current.calls = [](const app::WorkloadContext& context) {
    return app::TerminalWorkload{[random = context.random, auction = std::uint64_t{0}]() mutable {
                                   return draw_call(random, auction);
                                 },
                                 {},
                                 true};
  };
  current.set_invariants([](const auto&) { return std::make_unique<Completion>(); });
  add_small_limits(current);
  kinds.push_back(std::move(current));
}

}  // namespace ovid::test::auction
