#pragma once

// One shard of an application without a group: the test owns its table, its clock and its timer.

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "agents/entities/host/admission.hpp"
#include "agents/entities/host/host.hpp"
#include "agents/entities/requests.hpp"
#include "core/agent/callers.hpp"
#include "ovid/agent/effect.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::entities {

/// Has the type Box. Each handler appends its method and arguments to the state, and then does what
/// `behaviors` says for that method.
class ScriptedApplication final : public Application {
 public:
  using Behavior = std::function<void(const Event&, Environment&, Outcome&)>;

  const Schema& schema() const override { return schema_; }
  Outcome handle(const Event& event, const StoredState* state, Environment& environment) override {
    last_tables = state ? state->tables : Tables();
    last_pending = state ? state->pending : std::vector<std::string>();
    Outcome outcome{.text = "null", .state = state ? state->json : ""};
    if (event.cause == Event::Cause::Query) {
      if (on_query) on_query(environment);
      return {.text = outcome.state};
    }
    outcome.state += event.method + (event.arguments == "{}" ? "" : event.arguments) + ";";
    if (const auto found = behaviors.find(event.method); found != behaviors.end())
      found->second(event, environment, outcome);
    return outcome;
  }
  std::string decoding_error(const EntityId&, const StoredState& state) override {
    return check_state ? check_state(state) : "";
  }
  std::string arguments_error(const StoredArguments& arguments) override {
    return check_arguments ? check_arguments(arguments) : "";
  }
  TaskResult fake(const TaskAttempt&, Environment&) override { return {}; }

  /// Makes the public method `act` change its outcome so.
  void on_act(const std::function<void(Outcome&)>& change) {
    behaviors["act"] = [change](const Event&, Environment&, Outcome& outcome) { change(outcome); };
  }
  Schema::Type& type() { return schema_.types.front(); }
  Schema::Task& task() { return schema_.tasks.front(); }
  void copy_task(const std::string& name) {
    Schema::Task& copy = schema_.tasks.emplace_back(Schema::Task(task()));
    copy.name = copy.stored_name = name;
  }
  void set_concurrency(std::uint32_t count) { schema_.tasks.front().concurrency = count; }
  void throws_in(const std::string& method) {
    behaviors[method] = [](const Event&, Environment&, Outcome&) {
      throw std::runtime_error("boom");
    };
  }

  std::map<std::string, Behavior> behaviors;
  std::function<void(Environment&)> on_query;
  std::function<std::string(const StoredArguments&)> check_arguments;
  std::function<std::string(const StoredState&)> check_state;
  std::vector<std::string> last_pending;
  Tables last_tables;  ///< those that the latest handler was shown

 private:
  Schema schema_{{{"Box",
                   "Box",
                   {{"act", "act", Schema::Access::Public},
                    {"state", "state", Schema::Access::Query},
                    {"take", "take"}}}},
                 {{"work", "work", std::chrono::seconds(10), 2}}};
};

class TestShard final : public agent::AsValues, public table::Access {
 public:
  explicit TestShard(config::Attributes given = {}) : attributes(std::move(given)) { start(); }

  void start(std::uint32_t version = 1, std::uint32_t code_hash = 1) {
    host = std::make_unique<Host>(application, version, code_hash, attributes);
    run([&] { host->step(agent::Start{{}, 1, {}, {++starts_}}, *this); });
  }
  std::string request(std::string_view text) {
    run([&] { host->step(agent::Delivery{{agent::kFirstCallPort}, text}, *this); });
    return reply_;
  }
  std::string request(const Request& sent) { return request(std::string_view(text_of(sent))); }
  std::string state(const std::string& key) { return request("Box/" + key + "/state").substr(3); }
  std::vector<Item> visit(Visit::Subject subject, Visit::Action action = Visit::Action::List) {
    const std::string page = request(Visit{.subject = subject, .action = action}).substr(3);
    return cluster::decode_stored<Page>(page).items;
  }
  ShardUsage usage() const { return ShardUsage::of(stored, Limits(attributes)); }
  /// Restarts the host with other attributes, as `ovid apply` does.
  void apply(const std::map<std::string, std::int64_t>& numbers) {
    attributes = {};
    for (const auto& [name, value] : numbers) attributes.set(name, value);
    start();
  }
  void use_up_margin() {
    apply({{Limits::kCapacity, 1}, {Limits::kMargin, 1}, {Limits::kParked, 1}});
  }
  void advance(base::Duration duration) {
    const base::Duration end = elapsed + duration;
    for (;;) {
      auto& next = stamps_at && (!wakes_at || stamps_at < wakes_at) ? stamps_at : wakes_at;
      if (!next || *next > end) break;
      elapsed = std::max(elapsed, *std::exchange(next, std::nullopt));
      wake();
    }
    elapsed = end;
  }
  void wake() {
    staleness.reset();
    run([&] { host->step(agent::Timer{{1}}, *this); });
  }
  /// Imports all slots of another shard, without serving them yet.
  void import(const TestShard& source) {
    for (const base::Bytes& page : source.stored.export_slots({})) {
      stored.merge(page.view());
      run([&] { host->imported(page.view(), elapsed - source.elapsed, *this); });
    }
  }

  agent::StepTime step_time() override {
    ++time_requests;
    return peek_time();
  }
  const table::Table& table() const override { return stored; }
  void put(std::string_view key, std::optional<std::string_view> value) override {
    written_bytes += key.size() + value.value_or("").size();
    written_keys.emplace(key);
    writes_.emplace_back(
        [this, own_key = std::string(key), own_value = std::optional<std::string>(value)] {
          stored.put(own_key, own_value);
        });
  }
  void erase_range(std::string_view prefix) override {
    written_bytes += prefix.size();
    writes_.emplace_back([this, own = std::string(prefix)] { stored.erase_range(own); });
  }
  void note_with_fields(base::Severity severity, std::string_view text,
                        const base::LogFields& fields) override {
    note(severity, text);
    logged_fields.push_back(fields);
  }
  bool serves(std::uint16_t slot) const override {
    return cluster::covers(served, {slot, static_cast<std::uint16_t>(slot + 1)});
  }
  agent::Level level() const override { return log_level; }
  bool is_read() const override { return false; }
  bool is_observed() const override { return false; }
  bool is_backlogged() const override { return hears_of_backlog; }
  bool is_overdue() const override { return false; }
  std::span<const std::string_view> upcoming_requests() const override { return upcoming; }
  agent::StepTime peek_time() const override {
    const base::Duration seen = elapsed - staleness.value_or(base::Duration());
    return {std::chrono::hours(1000) + seen - unix_lag, seen};
  }
  bool has_fresh_time() const override { return !staleness; }
  bool can_await_round() const override { return staleness.has_value(); }
  void discard_effects() override {
    writes_.clear();
    wakes_at = earlier_wake_;
  }
  void postpone() override {
    discard_effects();
    reply_ = "postponed";
  }

  config::Attributes attributes;
  const std::shared_ptr<ScriptedApplication> application = std::make_shared<ScriptedApplication>();
  std::unique_ptr<Host> host;
  table::Table stored;
  cluster::SlotSet served{agent::SlotRange{}};
  base::Duration elapsed{};
  base::Duration unix_lag{};  ///< How far Unix time has fallen behind the elapsed time.
  std::optional<base::Duration> wakes_at;
  std::optional<base::Duration> stamps_at;
  std::optional<base::Duration> staleness;  ///< Calls get so old a time, until a timer fires.
  std::size_t written_bytes = 0;
  std::set<std::string> written_keys;
  std::span<const std::string_view> upcoming;
  std::vector<std::string> notices;
  std::vector<base::LogFields> logged_fields;
  int time_requests = 0;
  bool hears_of_backlog = false;
  agent::Level log_level = cluster::kLevels.max;

 private:
  void run(const std::function<void()>& step) {
    earlier_wake_ = wakes_at;
    step();
    for (const auto& write : std::exchange(writes_, {})) write();
  }
  void done(agent::Effect effect) override {
    if (const auto* send = std::get_if<agent::Send>(&effect)) reply_ = send->contents;
    if (const auto* notice = std::get_if<agent::Reply>(&effect);
        notice && notice->client == agent::kListeners)
      notices.push_back(notice->text);
    if (const auto* timer = std::get_if<agent::SetTimer>(&effect))
      (timer->id.value == 1 ? wakes_at : stamps_at) = elapsed + timer->min;
  }

  std::vector<std::function<void()>> writes_;
  std::optional<base::Duration> earlier_wake_;  // `wakes_at` before the current step
  std::string reply_;
  std::uint64_t starts_ = 0;
};

inline config::Attributes attribute(const std::string& name, std::int64_t value) {
  config::Attributes attributes;
  attributes.set(name, value);
  return attributes;
}

}  // namespace ovid::entities
