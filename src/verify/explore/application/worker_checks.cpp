#include "verify/explore/application/worker_checks.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/decorator.hpp"
#include "agents/entities/json/parts.hpp"
#include "agents/entities/signature.hpp"
#include "agents/entities/table_messages.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "core/base/words.hpp"
#include "runtime/workers/worker_application.hpp"
#include "verify/explore/application/application_checks.hpp"
#include "verify/explore/application/repeated_steps.hpp"

namespace ovid::explore {
namespace {

/// By ApplicationChecks::Kind.
constexpr std::array<std::string_view, 6> kCheckKindNames{"invariant", "at_end",     "eventually",
                                                          "sometimes", "constraint", "leads_to"};
struct WorldList {
  entities::ApplicationState::Kind kind;
  const char* name;
};
constexpr std::array<WorldList, 6> kWorldLists{{
    {entities::ApplicationState::Kind::Entity, "entities"},
    {entities::ApplicationState::Kind::Message, "messages"},
    {entities::ApplicationState::Kind::Task, "tasks"},
    {entities::ApplicationState::Kind::Timer, "timers"},
    {entities::ApplicationState::Kind::Fake, "fakes"},
    {entities::ApplicationState::Kind::Call, "calls"},
}};
constexpr std::size_t kVerdictsBytesMax = std::size_t{32} << 20;
/// So many requests for calls are repeated, to see whether the workload is deterministic.
constexpr int kRepeatedWorkloadRounds = 8;

/// A reply may leave out a field, or have null for it.
template <typename Value>
Value reply_field(const nlohmann::json& reply, const char* name) {
  const auto found = reply.find(name);
  return found == reply.end() || found->is_null() ? Value() : found->get<Value>();
}

/// Returns what the reply to `check` says that the check has read.
std::vector<entities::Reading> readings_in(const nlohmann::json& reply) {
  std::vector<entities::Reading> readings;
  const auto read = reply_field<std::vector<std::string>>(reply, "read");
  const auto calls = reply_field<nlohmann::json::array_t>(reply, "calls_read");
  for (const WorldList& list : kWorldLists) {
    if (std::ranges::count(read, list.name) == 0) continue;
    if (list.kind != entities::ApplicationState::Kind::Call || calls.empty()) {
      readings.push_back({list.kind});
      continue;
    }
    for (const nlohmann::json& each : calls) {
      readings.push_back({list.kind, reply_field<std::string>(each, "entity_type"),
                          reply_field<std::string>(each, "method")});
      if (!each.value("refused", nlohmann::json()).is_null())
        readings.back().is_refused = each.at("refused").get<bool>();
    }
  }
  return readings;
}

/// Turns named arguments that do not fit their method into an array, with null for a missing one.
std::string loosely_bound(const entities::Schema& schema, const entities::Event& call) {
  if (!call.arguments.starts_with('{')) return call.arguments;
  const entities::Schema::Type* const type = schema.stored_type(call.entity.type);
  const entities::Schema::Method* const method =
      type ? type->method_named(schema.shown_method(call.entity.type, call.method)) : nullptr;
  if (!method) return "[]";
  const auto member = [](std::string_view object, const std::string& name) {
    const std::vector<entities::JsonPart> members = entities::json_parts(object);
    const auto found = std::ranges::find(members, name, &entities::JsonPart::decoded_name);
    return found == members.end() ? std::string_view("null") : found->value;
  };
  std::vector<std::string_view> values;
  for (const entities::JsonPart& each :
       entities::json_parts(member(method->parameters, "properties"))) {
    const std::string_view given = member(call.arguments, each.decoded_name());
    values.push_back(given == "null" ? member(each.value, "default") : given);
  }
  return fmt::format("[{}]", fmt::join(values, ","));
}

/// A traceback of JavaScript already begins with its error, and has the error's place in a frame.
std::string with_traceback(const std::string& error, const nlohmann::json& reply) {
  const auto traceback = reply_field<std::string>(reply, "traceback");
  const std::string_view first_line = base::halves_of(traceback, '\n').first;
  return !first_line.empty() && error.contains(first_line) ? traceback : error + '\n' + traceback;
}

/// No check can read a journal, and without it many states of a workflow are equal.
std::string without_journal(const std::string& state) {
  const std::string_view record =
      entities::json_member(entities::json_parts(state), entities::kWorkflowField);
  if (record.empty()) return state;
  std::string members;
  for (const auto& [name, value] : entities::json_parts(record))
    if (name != "gather")
      members += fmt::format(R"({}"{}":{})", members.empty() ? "" : ",", name,
                             name == "journal"  ? "[]"
                             : name == "awaits" ? "0"
                                                : value);
  return std::string(state).replace(static_cast<std::size_t>(record.data() - state.data()),
                                    record.size(), "{" + members + "}");
}

/// Answers a check's reads of the tables of any entity. It borrows the state.
class WorldReader {
 public:
  explicit WorldReader(const entities::ApplicationState& state) : state_(&state) {}

  nlohmann::json operator()(const nlohmann::json& read) {
    const entities::EntityId entity{reply_field<std::string>(read, "entity_type"),
                                    reply_field<std::string>(read, "entity_key")};
    const auto* const item = state_->state_of(entity);
    const auto own = readers_.try_emplace(entity, item ? item->tables : entities::Tables(), false);
    return own.first->second(read);
  }

 private:
  const entities::ApplicationState* state_;
  std::map<entities::EntityId, entities::TableReader> readers_;
};

std::deque<std::string> calls_in(const nlohmann::json& reply, const entities::Schema& schema) {
  std::deque<std::string> calls;
  for (const auto& each : reply_field<nlohmann::json::array_t>(reply, "calls")) {
    const entities::EntityId entity{each.at("entity_type").get<std::string>(),
                                    reply_field<std::string>(each, "entity_key")};
    const auto arguments = reply_field<std::string>(each, "arguments");
    calls.push_back(text_of(entities::Call{
        schema.shown(entity),
        schema.shown_method(entity.type, each.at("method").get<std::string>()),
        arguments.empty() ? "[]" : arguments, reply_field<std::string>(each, "idempotency_key")}));
  }
  return calls;
}

entities::Story::Placeholder placeholder_in(const nlohmann::json& described) {
  entities::Story::Placeholder found{.marker = described.at("marker").get<std::string>(),
                                     .call = reply_field<std::size_t>(described, "call"),
                                     .as_text = reply_field<bool>(described, "as_text")};
  for (const auto& each : reply_field<nlohmann::json::array_t>(described, "path"))
    if (each.is_string())
      found.path.emplace_back(each.get<std::string>());
    else
      found.path.emplace_back(each.get<std::int64_t>());
  return found;
}

/// Boxes run the handlers of the WorkerApplication itself, so only tests come through here.
class CheckedWorker final : public entities::Decorator, public ApplicationChecks {
 public:
  /// Throws base::CannotStart.
  CheckedWorker(std::shared_ptr<workers::WorkerApplication> code, FailureReport report)
      : Decorator(code), code_(std::move(code)), report_(report) {
    try {
      has_story_ = reply_field<bool>(code_->hello(), "story");
      has_workload = has_story_ || reply_field<bool>(code_->hello(), "workload");
      for (const auto& each : reply_field<nlohmann::json::array_t>(code_->hello(), "checks"))
        declare(each);
    } catch (const nlohmann::json::exception& error) {
      throw base::CannotStart(
          fmt::format("{} describes its checks wrongly: {}", code_->name(), error.what()));
    }
    read_.resize(checks.size());
  }

  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override {
    return steps_.handle(event, state, environment);
  }

  entities::AttemptRun run_with_fakes(const entities::TaskAttempt& attempt,
                                      const entities::FakeStates& fakes,
                                      entities::Environment& environment) override {
    return steps_.run_with_fakes(attempt, fakes, environment);
  }

  void end_run() override { steps_.repeat_sample(); }
  void set_traceback(const std::string& text) override { report_.set_traceback(text); }
  [[noreturn]] void give_up(const std::string& problem) override {
    report_.give_up(problem);
    std::abort();
  }

  Verdict evaluate(std::size_t check, const entities::ApplicationState& state) override {
    if (verdicts_bytes_ > kVerdictsBytesMax) {
      verdicts_.clear();
      shown_.clear();
      verdicts_bytes_ = 0;
    }
    if (const auto known = verdicts_.find(key_of(check, state)); known != verdicts_.end())
      return known->second;
    std::optional<Verdict> verdict;
    while (!verdict) verdict = ask_check(check, state);
    const auto added = verdicts_.emplace(key_of(check, state), *verdict).first;
    verdicts_bytes_ += added->first.size() + sizeof(*added);
    return *verdict;
  }

  /// Returns null if the program has no story.
  std::shared_ptr<const entities::Story> story(const std::string& agent) try {
    if (story_ || !has_story_) return story_;
    const nlohmann::json reply = code_->ask({{"type", "story"}});
    if (const auto error = reply_field<std::string>(reply, "error"); !error.empty())
      give_up(fmt::format("the story of {}: {}", agent, with_traceback(error, reply)));
    story_ = read_story(reply.dump(), schema());
    if (story_->calls.empty()) give_up(fmt::format("the story of {} makes no call", agent));
    for (const entities::Story::Placeholder& each : story_->placeholders)
      if (each.marker.empty() || each.call >= story_->calls.size())
        give_up(fmt::format("the story of {} has a placeholder without a marker or a call", agent));
    return story_;
  } catch (const nlohmann::json::exception& error) {
    give_up(fmt::format("the story of {} has sent a malformed reply: {}", agent, error.what()));
  }

  /// Returns the calls of one round of a caller.
  std::deque<std::string> draw_calls(const std::string& agent, std::uint64_t caller,
                                     std::uint64_t round, const app::RandomBelow& random) try {
    const nlohmann::json request{{"type", "workload"}, {"caller", caller}, {"round", round}};
    std::vector<std::uint32_t> choices;
    const nlohmann::json reply = code_->ask(request, [&](std::uint32_t bound) {
      return choices.emplace_back(static_cast<std::uint32_t>(random(bound)));
    });
    if (const auto error = reply_field<std::string>(reply, "error"); !error.empty())
      give_up(fmt::format("the workload of {}: {}", agent, with_traceback(error, reply)));
    std::deque<std::string> calls = calls_in(reply, schema());
    nlohmann::json again = request;
    again["choices"] = choices;
    // A counter would have the same value in both processes if each got the request once.
    for (int i = 0; i < 2 && workload_rounds_ < kRepeatedWorkloadRounds; ++i)
      if (calls_in(code_->ask(again, workers::WorkerApplication::Child::Second), schema()) != calls)
        give_up(fmt::format(
            "the workload of {} is not deterministic: round {} of caller {} has had different "
            "calls\n  Use only the caller's own round and random numbers, and no global variables.",
            agent, round, caller));
    workload_rounds_ = std::min(workload_rounds_ + 1, kRepeatedWorkloadRounds);
    return calls;
  } catch (const nlohmann::json::exception& error) {
    give_up(fmt::format("the workload of {} has sent a malformed reply: {}", agent, error.what()));
  }

 private:
  using Item = entities::ApplicationState::Item;
  using List = entities::ApplicationState::Kind;

  /// What a check sees of an item. Items that look the same to it have the same key.
  struct Shown {
    nlohmann::json json;
    std::string key;
  };

  void declare(const nlohmann::json& described) {
    Check check{described.at("name").get<std::string>()};
    const auto kind = described.at("kind").get<std::string>();
    const auto* const found = std::ranges::find(kCheckKindNames, kind);
    if (found == kCheckKindNames.end())
      throw base::CannotStart(fmt::format("{}: the check {} has the unknown kind {}", code_->name(),
                                          base::shown(check.name), base::shown(kind)));
    check.kind = static_cast<Kind>(found - kCheckKindNames.begin());
    if (!described.value("further_calls", nlohmann::json()).is_null())
      check.allows_further_calls = described.at("further_calls").get<bool>();
    check.place = reply_field<std::string>(described, "place");
    if (std::ranges::count(checks, check.name, &Check::name) > 0)
      check.name += fmt::format(" ({})", checks.size() + 1);
    checks.push_back(std::move(check));
  }

  /// Returns whether the check has ever read such an item.
  bool is_shown(std::size_t check, const Item& item) const {
    return std::ranges::any_of(read_[check], [&](const auto& each) { return each.covers(item); });
  }

  /// States that differ only in what the check has never read have the same key. Its readings only
  /// grow, so their count identifies them.
  std::string key_of(std::size_t check, const entities::ApplicationState& state) {
    std::string key = fmt::format("{} {} ", check, read_[check].size());
    for (const auto& item : state.items())
      if (is_shown(check, *item)) key += shown_of(*item).key;
    return key;
  }

  /// Returns nullopt if the check has read something for the first time, which it was not shown.
  std::optional<Verdict> ask_check(std::size_t check, const entities::ApplicationState& state) try {
    nlohmann::json world = nlohmann::json::object();
    for (const WorldList& list : kWorldLists) {
      if (std::ranges::count(read_[check], list.kind, &entities::Reading::kind) == 0) continue;
      nlohmann::json& items = world[list.name] = nlohmann::json::array();
      for (const auto& item : state.items(list.kind))
        if (is_shown(check, *item)) items.push_back(shown_of(*item).json);
    }
    const nlohmann::json reply =
        code_->ask({{"type", "check"}, {"check", check}, {"world", std::move(world)}},
                   workers::WorkerApplication::Child::First, WorldReader(state));
    std::vector<entities::Reading> readings = readings_in(reply);
    const std::size_t known = read_[check].size();
    read_[check].insert(readings.begin(), readings.end());
    if (read_[check].size() > known) return std::nullopt;
    const auto error = reply_field<std::string>(reply, "error");
    return Verdict{.holds = error.empty() && reply_field<bool>(reply, "holds"),
                   .goal_holds = reply_field<bool>(reply, "goal_holds"),
                   .readings = std::move(readings),
                   .error = error,
                   .traceback = reply_field<std::string>(reply, "traceback")};
  } catch (const nlohmann::json::exception& error) {
    give_up(fmt::format("the check {} has sent a malformed reply: {}", checks[check].name,
                        error.what()));
  }

  const Shown& shown_of(const Item& item) {
    const auto [at, is_new] = shown_.try_emplace(item.digest());
    if (!is_new) return at->second;
    at->second.json = json_of(item);
    const std::string text =
        at->second.json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    at->second.key = fmt::format(
        "{:x} ",
        base::text_hash(fmt::format("{} {} {}", static_cast<int>(item.kind), item.revision, text)));
    verdicts_bytes_ += 2 * text.size() + sizeof(*at);
    return at->second;
  }

  nlohmann::json json_of(const Item& item) const {
    nlohmann::json shown{{"entity_type", item.entity.type}, {"entity_key", item.entity.key}};
    if (item.kind == List::Entity || item.kind == List::Fake) {
      shown["state"] = item.kind == List::Entity ? without_journal(item.json) : item.json;
      shown["state_version"] = item.version;
      return shown;
    }
    shown[item.kind == List::Task ? "name" : "method"] = item.name;
    std::string arguments = item.json;
    if (item.kind == List::Message) {
      shown["sender_type"] = item.sender.type;
      shown["sender_key"] = item.sender.key;
    } else if (item.kind == List::Call) {
      // After an upgrade, the code may lack the method, or the arguments may no longer fit it.
      entities::Event call{entities::Event::Cause::Call, item.entity, item.name, item.json};
      code_->signatures().bind(call);
      arguments = loosely_bound(schema(), call);
      const entities::Reply reply = entities::parse_reply(item.reply).value();
      shown[reply.status == entities::Status::Ok ? "result" : "refusal"] = reply.text;
    }
    shown["arguments"] = std::move(arguments);
    return shown;
  }

  const std::shared_ptr<workers::WorkerApplication> code_;
  const FailureReport report_;
  RepeatedSteps steps_{code_, *this};
  std::vector<std::set<entities::Reading>> read_;  // by check, all that it has ever read
  std::unordered_map<std::string, Verdict> verdicts_;
  std::unordered_map<std::uint64_t, Shown> shown_;  // by the item's digest
  std::size_t verdicts_bytes_ = 0;                  // of both
  int workload_rounds_ = 0;
  bool has_story_ = false;
  std::shared_ptr<const entities::Story> story_;  // read on first use
};

app::TerminalWorkload worker_workload(const std::shared_ptr<CheckedWorker>& worker,
                                      const app::WorkloadContext& context) {
  if (auto story = worker->story(context.grid.agents.at(context.agent).name))
    return {entities::StoryCalls{std::move(story)}};
  struct Progress {
    std::uint64_t rounds = 0;
    std::deque<std::string> calls{};
    bool has_ended = false;
  };
  return {[worker, agent = context.grid.agents.at(context.agent).name, random = context.random,
           caller = caller_number(context),
           own = std::make_shared<Progress>()]() -> std::optional<std::string> {
    if (own->calls.empty() && !own->has_ended)
      own->calls = worker->draw_calls(agent, caller, ++own->rounds, random);
    own->has_ended = own->calls.empty();
    if (own->has_ended) return std::nullopt;
    std::string call = std::move(own->calls.front());
    own->calls.pop_front();
    return call;
  }};
}

class CheckedWorkerLoader final : public workers::WorkerLoader {
 public:
  CheckedWorkerLoader(FailureReport report, std::string obstacle)
      : report_(report), obstacle_(std::move(obstacle)) {}

 private:
  void extend(app::AgentKind& kind,
              const std::shared_ptr<workers::WorkerApplication>& code) override {
    if (!obstacle_.empty()) throw base::CannotStart(obstacle_);
    const auto worker = std::make_shared<CheckedWorker>(code, report_);
    kind.application = worker;
    kind.promises = [worker, type = kind.type.name](const config::Configuration& grid) {
      return make_checker(*worker, grid, type);
    };
    if (worker->has_workload)
      kind.calls = [worker](const app::WorkloadContext& context) {
        return worker_workload(worker, context);
      };
  }

  const FailureReport report_;
  const std::string obstacle_;
};

}  // namespace

std::shared_ptr<const entities::Story> read_story(const std::string& reply,
                                                  const entities::Schema& schema) {
  const auto parsed = nlohmann::json::parse(reply);
  const std::deque<std::string> calls = calls_in(parsed, schema);
  entities::Story story{{calls.begin(), calls.end()}};
  for (const auto& each : reply_field<nlohmann::json::array_t>(parsed, "placeholders"))
    story.placeholders.push_back(placeholder_in(each));
  return std::make_shared<entities::Story>(std::move(story));
}

std::uint64_t caller_number(const app::WorkloadContext& context) {
  // A unique word ends with ".COUNT", and the number before that differs between callers.
  std::string word = context.unique();
  word.erase(word.rfind('.'));
  return std::stoull(word.substr(word.rfind('.') + 1));
}

decltype(app::AgentKind::calls) workload_of(std::shared_ptr<workers::WorkerApplication> code,
                                            FailureReport report) {
  const auto worker = std::make_shared<CheckedWorker>(std::move(code), report);
  if (!worker->has_workload) return {};
  return [worker](const app::WorkloadContext& context) { return worker_workload(worker, context); };
}

app::AgentKind checked_worker_kinds(FailureReport report, std::string obstacle) {
  return workers::worker_kinds(std::make_shared<CheckedWorkerLoader>(report, std::move(obstacle)));
}

}  // namespace ovid::explore
