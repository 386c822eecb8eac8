#pragma once

// An application whose accounts pass money around, directly or through escrows with a timer and a
// task. No money is made or lost, so all balances add up to 0. Version 1 fails at some amounts,
// which parks the event until version 2 runs it; only version 2 knows the method `refund`.
// Accounts also start and cancel audits, which are tasks with a long timeout and both limits.
// From level 5 on, each account has a ledger: a table of what it has paid, whose sum it also keeps.

#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "small_limits.hpp"
#include <fmt/format.h>

#include "agents/entities/kind.hpp"
#include "agents/entities/limits.hpp"
#include "agents/entities/observation.hpp"
#include "agents/entities/table_messages.hpp"
#include "ovid/agent/liveness.hpp"
#include "verify/sim/service/checkers/group_checker.hpp"

namespace ovid::test::bank {

using entities::Event;
using entities::Outcome;
using Numbers = std::vector<std::int64_t>;

/// All of the bank's JSON consists of integers, except for the reasons of Ovid's own refusals.
inline Numbers numbers_in(std::string_view json) {
  Numbers numbers;
  for (const char* at = json.data(); at < json.data() + json.size(); ++at)
    if (std::int64_t number = 0; *at == '-' || (*at >= '0' && *at <= '9')) {
      at = std::from_chars(at, json.data() + json.size(), number).ptr;
      numbers.push_back(number);
    }
  return numbers;
}

struct Holdings {
  explicit Holdings(const entities::StoredState* state) {
    if (!state) return;
    const Numbers numbers = numbers_in(state->json);
    cents = numbers.at(0);
    clearing = numbers.at(1);
    paid = numbers.at(2);
  }
  std::int64_t cents = 0;
  std::int64_t clearing = 0;  ///< of an escrow, with its tasks
  std::int64_t paid = 0;      ///< the sum of an account's ledger
};

/// Returns why the ledger does not fit the plain state; empty if it does.
inline std::string ledger_objection(const entities::StoredState& state) {
  std::int64_t sum = 0;
  state.tables.visit({}, false, [&sum](const entities::Tables::Entry& each) {
    sum += std::stoll(each.value.json);
    return true;
  });
  if (sum == Holdings(&state).paid) return {};
  return fmt::format("the ledger adds up to {} in the state {}", sum, state.json);
}

/// One handler's view of a ledger, which has cents by account.
class Ledger {
 public:
  Ledger(const entities::StoredState* state, Outcome& outcome)
      : tables_(state ? state->tables : entities::Tables()), outcome_(outcome) {}

  void add(std::int64_t account, std::int64_t cents) {
    entities::TableChange entry{kName, entities::stored_key(account)};
    tables_.visit(range_of(entry), false, [&cents](const entities::Tables::Entry& each) {
      cents += std::stoll(each.value.json);
      return true;
    });
    entry.value = std::to_string(cents);
    change(entry);
  }
  /// Removes the last entry below this account, and returns its cents.
  std::int64_t take_below(std::int64_t account) {
    std::optional<entities::TableChange> removal;
    std::int64_t cents = 0;
    tables_.visit({.before = entities::entry_name(kName, entities::stored_key(account))}, true,
                  [&](const entities::Tables::Entry& each) {
                    removal = {kName, std::string(each.key)};
                    cents = std::stoll(each.value.json);
                    return false;
                  });
    if (removal) change(*removal);
    return cents;
  }
  void clear() { change({kName}); }
  std::size_t size() const { return tables_.count({}); }

 private:
  static constexpr const char* kName = "ledger";

  void change(const entities::TableChange& made) {
    tables_.apply(made, 0);
    outcome_.table_changes.push_back(made);
  }

  entities::Tables tables_;
  Outcome& outcome_;
};

class Bank final : public entities::Application {
 public:
  explicit Bank(std::uint32_t version) : version_(version) {}

  const entities::Schema& schema() const override { return schema_; }

  Outcome handle(const Event& event, const entities::StoredState* state,
                 entities::Environment& environment) override {
    if (const std::string why = state ? ledger_objection(*state) : ""; !why.empty())
      throw std::runtime_error(why);
    Holdings own(state);
    Outcome outcome{.text = "null"};
    if (event.entity.type == "Account")
      handle_account(event, own, environment, outcome);
    else
      handle_escrow(event, own, environment, outcome);
    const bool has_ledger =
        event.entity.type == "Account" && environment.level() >= agent::kTablesLevel;
    if (has_ledger) keep_ledger(event, own, Ledger(state, outcome));
    outcome.state = fmt::format(R"({{"cents":{},"clearing":{},"paid":{}{}}})", own.cents,
                                own.clearing, own.paid, has_ledger ? R"(,"ledger":"<table>")" : "");
    return outcome;
  }

  /// Later attempts end their task, since their back-off would outlast the run.
  entities::TaskResult fake(const entities::TaskAttempt& attempt,
                            entities::Environment& environment) override {
    using End = entities::TaskResult::End;
    const std::uint32_t mishap = attempt.number <= 4 ? environment.choose(32) : 32;
    if (mishap < (attempt.has_crashed ? 24U : 1U))
      return {End::Crashed, service_sim::kExpectedException};
    if (mishap == 1) return {End::Unstorable, service_sim::kExpectedException};
    if (mishap <= 4) return {End::Failed, "busy", some_time(environment)};
    if (mishap <= 9 && attempt.name == "audit") return {End::Failed, "busy", std::chrono::hours(1)};
    return {environment.choose(4) == 0 ? End::Refused : End::Returned,
            std::to_string(environment.choose(1000))};
  }
  std::string decoding_error(const entities::EntityId&, const entities::StoredState&) override {
    return {};
  }

 private:
  using Access = entities::Schema::Access;
  /// HTTP sorts arguments by name, which must keep them in this order.
  static constexpr const char* kParameters = R"({"properties":{"account":{},"cents":{}}})";

  static std::string list(std::int64_t number) { return fmt::format("[{}]", number); }
  static base::Duration some_time(entities::Environment& environment) {
    return std::chrono::milliseconds(environment.choose(3000));
  }
  void fail_early_version_at(std::int64_t cents) const {
    if (version_ == 1 && cents % 23 == 0) throw std::runtime_error(service_sim::kExpectedException);
  }

  /// Starts, restarts or cancels one of an account's two audits, or does nothing.
  static void change_audit(const Numbers& arguments, Outcome& outcome) {
    const std::string which = list(arguments.at(0) % 2);
    const std::int64_t change = arguments.at(1) % 4;
    const entities::Continuation audited{"audited", "[1]"};
    if (change <= 1) outcome.tasks = {{"audit", which, audited, audited}};
    if (change == 1 || change == 2) outcome.cancellations = {{"audit", which}};
  }

  /// `advise` and `remind` change the ledger, but not the plain state.
  static void keep_ledger(const Event& event, Holdings& own, Ledger ledger) {
    const Numbers arguments = numbers_in(event.arguments);
    if (event.method == "transfer" || event.method == "deposit") {
      ledger.add(arguments.at(0), arguments.at(1));
      own.paid += arguments.at(1);
    } else if (event.method == "advise") {
      ledger.add(arguments.at(0) / 10, ledger.take_below(arguments.at(0) % 10));
    } else if (event.method == "remind" && ledger.size() > 2) {
      ledger.clear();
      ledger.add(-1, own.paid);
    }
  }

  void handle_account(const Event& event, Holdings& own, entities::Environment& environment,
                      Outcome& outcome) const {
    const Numbers arguments = numbers_in(event.arguments);
    const std::string& method = event.method;
    const std::string to = std::to_string(arguments.empty() ? 0 : arguments[0]);
    if (method == "transfer" || method == "deposit") {
      const std::int64_t cents = arguments.at(1);
      if (cents % 31 == 0) throw std::runtime_error(service_sim::kExpectedException);
      if (own.cents < -150) outcome.end = Outcome::End::Refused;
      outcome.text = std::to_string(own.cents -= cents);
      if (method == "deposit") {
        outcome.sends = {{{"Escrow", to}, "hold", list(cents)}};
        outcome.timers = {{"remind", "[]"}};
        return;
      }
      outcome.sends = {{{"Account", to}, "credit", list(cents / 2)},
                       {{"Account", to}, "advise", list(cents)},
                       {{"Account", to}, "credit", list(cents - cents / 2)}};
      outcome.timers = {{"remind", "[]", some_time(environment)}};
      change_audit(arguments, outcome);
    } else if (method == "close") {
      outcome.sends = {{{"Account", to}, "credit", list(own.cents)}};
      outcome.deletes = true;
      change_audit(arguments, outcome);
    } else if (method == "audited") {
      fail_early_version_at(arguments.at(0) % 4);
    } else if (method == "credit" || (method == "refund" && version_ > 1)) {
      fail_early_version_at(arguments.at(0));
      own.cents += arguments.at(0);
    } else if (method == "remind") {
      const entities::Continuation notified{"notified", "[]"};
      outcome.tasks = {{"notify", list(own.cents), notified, notified}};
    } else if (method == "balance" || method == "clock") {
      outcome.text = std::to_string(method == "clock" ? environment.now().count() : own.cents);
      if (method == "balance" && !arguments.empty() && own.cents < arguments.at(1))
        outcome.end = Outcome::End::NotYet;
    } else if (method != "notified" && method != "advise") {
      outcome.end = Outcome::End::Invalid;
    }
  }

  void handle_escrow(const Event& event, Holdings& own, entities::Environment& environment,
                     Outcome& outcome) const {
    const Numbers arguments = numbers_in(event.arguments);
    if (event.method == "hold") {
      own.cents += arguments.at(0);
      outcome.timers = {{"release", "[]", some_time(environment)}};
    } else if (event.method == "release") {
      fail_early_version_at(own.cents + 1);
      const entities::Continuation cleared{"cleared", list(own.cents)};
      outcome.tasks = {{"clear", list(own.cents), cleared, cleared}};
      own.clearing += std::exchange(own.cents, 0);
    } else {
      const std::int64_t cents = arguments.back();
      fail_early_version_at(cents + 2);
      own.clearing -= cents;
      outcome.sends = {
          {{"Account", event.entity.key}, version_ > 1 ? "refund" : "credit", list(cents)}};
      outcome.deletes = own.cents == 0 && own.clearing == 0;
    }
  }

  const std::uint32_t version_;
  const entities::Schema schema_{
      {{"Account",
        "Account",
        {{"transfer", "transfer", Access::Public, kParameters},
         {"deposit", "deposit", Access::Public, kParameters},
         {"close", "close", Access::Public, kParameters},
         {"balance", "balance", Access::Query, kParameters},
         {"clock", "clock", Access::Query, kParameters}}},
       {"Escrow", "Escrow"}},
      {{"notify", "notify", std::chrono::milliseconds(700), 2, 1},
       {"audit", "audit", std::chrono::seconds(5), 4, 3, std::chrono::seconds(4)},
       {"clear", "clear", std::chrono::milliseconds(1500), 4}}};
};

class Conservation final : public agent::Promises,
                           public agent::Liveness,
                           public entities::Observer {
  void event(const agent::Event&) override { broken("the invariants have seen a shard's event"); }
  void effect(const agent::Effect&) override {}
  void stepped() override {}

  void observed(const entities::Observation& seen, std::uint32_t version) override {
    const Event& event = seen.message.event;
    if (seen.kind != entities::Observation::Kind::Handled || event.cause == Event::Cause::Query ||
        seen.outcome.end != Outcome::End::Returned)
      return;
    if (seen.outcome.deletes) return void(states_.erase(event.entity));
    entities::StoredState& state = states_[event.entity];
    check_ledger(state = state_after(state, seen.outcome, version));
  }
  void check_ledger(const entities::StoredState& state) {
    if (const std::string why = ledger_objection(state); !why.empty()) broken(why);
  }
  /// None moves money, but the sends share their lanes with those that do.
  std::vector<std::string> droppable_methods() const override {
    return {"advise", "remind", "audit"};
  }
  void restored(const std::map<entities::EntityId, entities::StoredState>& states) override {
    states_ = states;
    for (const auto& [entity, state] : states_) check_ledger(state);
  }

  std::string liveness_names() const override { return "the money is conserved"; }
  std::optional<std::string> eventually() override {
    std::int64_t sum = 0;
    for (const auto& [entity, state] : states_)
      sum += Holdings(&state).cents + Holdings(&state).clearing;
    return sum == 0 ? std::nullopt : std::optional(fmt::format("the balances add up to {}", sum));
  }

  std::map<entities::EntityId, entities::StoredState> states_;
};

/// A few calls share their idempotency keys, and so conflict.
inline std::string draw_call(const app::RandomBelow& random) {
  constexpr std::uint64_t kAccounts = 10;
  constexpr std::array kMethods{"transfer", "transfer", "transfer", "transfer", "deposit",
                                "deposit",  "deposit",  "close",    "balance",  "clock"};
  const std::uint64_t from = random(kAccounts);
  const char* const method = kMethods.at(random(kMethods.size()));
  const char* const key = random(10) == 0 ? "?idempotency_key=shared" : "";
  const std::uint64_t to = random(kAccounts);
  return fmt::format("Account/{}/{}{} [{},{}]", from, method, key, to, 1 + random(99));
}

inline void add_kinds(app::AgentKinds& kinds) {
  kinds.push_back(entities::kind_of("bank@1", std::make_shared<Bank>(1), 1, 1));
  app::AgentKind current = entities::kind_of("bank", std::make_shared<Bank>(2), 2, 2);
  current.set_invariants([](const auto&) { return std::make_unique<Conservation>(); });
  current.calls = [](const app::WorkloadContext& context) {
    return app::TerminalWorkload{
        [random = context.random] { return draw_call(random); }, {"Account/0/balance"}, true};
  };
  current.randomize = [](config::Configuration& grid, config::PhysicalId id,
                         const app::RandomBelow& random) {
    config::Attributes& attributes = grid.agents.at(id).attributes;
    if (random(2) == 0) attributes.set(entities::Limits::kReplyLifetime, std::int64_t{3});
    if (random(4) == 0) attributes.set(entities::Limits::kBacklog, std::int64_t{1500});
    if (random(4) == 0) attributes.set(entities::Limits::kParked, std::int64_t{1000});
  };
  add_small_limits(kinds.emplace_back(current));
  // Without an earlier version, no box is restarted for an upgrade.
  current.type.name = current.type.protocol = "stable_bank";
  kinds.push_back(std::move(current));
}

}  // namespace ovid::test::bank
