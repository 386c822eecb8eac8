#include "explore/application/worker_checks.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cluster/layout/codec.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "entities/call.hpp"
#include "entities/decorator.hpp"
#include "entities/signature.hpp"
#include "explore/application/application_checks.hpp"
#include "explore/application/repeated_steps.hpp"
#include "workers/worker_application.hpp"

namespace ovid::explore {
namespace {

/// By ApplicationChecks::Kind.
constexpr std::array<std::string_view, 6> kCheckKindNames{"invariant", "at_end",     "eventually",
                                                          "sometimes", "constraint", "leads_to"};
/// By entities::ApplicationState::Kind.
constexpr std::array<const char*, 8> kWorldLists{"entities", "messages", "tasks", "timers",
                                                 "fakes",    "",         "",      "calls"};
constexpr std::size_t kVerdictsBytesMax = std::size_t{32} << 20;
/// So many requests for calls are repeated, to see whether the workload is deterministic.
constexpr int kRepeatedWorkloadRounds = 8;

/// A reply may leave out a field, or have null for it.
template <typename Value>
Value reply_field(const nlohmann::json& reply, const char* name) {
  const auto found = reply.find(name);
  return found == reply.end() || found->is_null() ? Value() : found->get<Value>();
}

/// Boxes run the handlers of the WorkerApplication itself, so only tests come through here.
class CheckedWorker final : public entities::Decorator, public ApplicationChecks {
 public:
  /// Throws base::CannotStart.
  CheckedWorker(std::shared_ptr<workers::WorkerApplication> code, FailureReport report)
      : Decorator(code), code_(std::move(code)), report_(report) {
    try {
      has_workload = reply_field<bool>(code_->hello(), "workload");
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

  void end_run() override { steps_.repeat_sample(); }
  void set_traceback(const std::string& text) override { report_.set_traceback(text); }
  [[noreturn]] void give_up(const std::string& problem) override {
    report_.give_up(problem);
    std::abort();
  }

  Verdict evaluate(std::size_t check, const entities::ApplicationState& state) override {
    if (verdicts_bytes_ > kVerdictsBytesMax) {
      verdicts_.clear();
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

  /// Returns the calls of one round of a caller.
  std::deque<std::string> draw_calls(const std::string& agent, std::uint64_t caller,
                                     std::uint64_t round, const app::RandomBelow& random) try {
    const nlohmann::json request{{"type", "workload"}, {"caller", caller}, {"round", round}};
    std::vector<std::uint32_t> choices;
    const nlohmann::json reply = code_->ask(request, [&](std::uint32_t bound) {
      return choices.emplace_back(static_cast<std::uint32_t>(random(bound)));
    });
    if (const auto error = reply_field<std::string>(reply, "error"); !error.empty())
      give_up(fmt::format("the workload of {}: {}\n{}", agent, error,
                          reply_field<std::string>(reply, "traceback")));
    std::deque<std::string> calls = calls_in(reply);
    nlohmann::json again = request;
    again["choices"] = choices;
    // A counter would have the same value in both processes if each got the request once.
    for (int i = 0; i < 2 && workload_rounds_ < kRepeatedWorkloadRounds; ++i)
      if (calls_in(code_->ask(again, workers::WorkerApplication::Child::Second)) != calls)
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
  using Lists = std::array<bool, kWorldLists.size()>;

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
    if (std::ranges::count(checks, check.name, &Check::name) > 0)
      check.name += fmt::format(" ({})", checks.size() + 1);
    checks.push_back(std::move(check));
  }

  /// States that differ only in what the check has never read have the same key.
  std::string key_of(std::size_t check, const entities::ApplicationState& state) const {
    std::string key = fmt::format("{}", check);
    for (std::size_t list = 0; list < kWorldLists.size(); ++list) {
      if (!read_[check].at(list)) continue;
      const auto items = state.items(static_cast<List>(list));
      key += fmt::format(" {}:{}:", list, items.size());
      for (const auto& item : items) key += cluster::encode(*item);
    }
    return key;
  }

  /// Returns nullopt if the check has read a list that it was not shown.
  std::optional<Verdict> ask_check(std::size_t check, const entities::ApplicationState& state) try {
    const Lists shown = read_[check];
    nlohmann::json world = nlohmann::json::object();
    for (std::size_t list = 0; list < kWorldLists.size(); ++list) {
      if (!shown.at(list)) continue;
      nlohmann::json& items = world[kWorldLists.at(list)] = nlohmann::json::array();
      for (const auto& item : state.items(static_cast<List>(list))) items.push_back(json_of(*item));
    }
    const nlohmann::json reply =
        code_->ask({{"type", "check"}, {"check", check}, {"world", std::move(world)}});
    const auto read = reply_field<std::vector<std::string>>(reply, "read");
    const auto has_read = [&](std::size_t list) {
      return std::ranges::count(read, kWorldLists.at(list)) > 0;
    };
    for (std::size_t list = 0; list < kWorldLists.size(); ++list)
      read_[check].at(list) |= has_read(list);
    if (read_[check] != shown) return std::nullopt;
    const auto error = reply_field<std::string>(reply, "error");
    std::vector<entities::Reading> readings;
    for (std::size_t list = 0; list < kWorldLists.size(); ++list)
      if (has_read(list)) readings.push_back({static_cast<List>(list)});
    return Verdict{.holds = error.empty() && reply_field<bool>(reply, "holds"),
                   .goal_holds = reply_field<bool>(reply, "goal_holds"),
                   .readings = std::move(readings),
                   .error = error,
                   .traceback = reply_field<std::string>(reply, "traceback")};
  } catch (const nlohmann::json::exception& error) {
    give_up(fmt::format("the check {} has sent a malformed reply: {}", checks[check].name,
                        error.what()));
  }

  nlohmann::json json_of(const Item& item) const {
    nlohmann::json shown{{"entity_type", item.entity.type}, {"entity_key", item.entity.key}};
    if (item.kind == List::Entity) {
      shown["state"] = item.json;
      shown["state_version"] = item.version;
      return shown;
    }
    shown[item.kind == List::Task ? "name" : "method"] = item.name;
    std::string arguments = item.json;
    if (item.kind == List::Message) {
      shown["sender_type"] = item.sender.type;
      shown["sender_key"] = item.sender.key;
    } else if (item.kind == List::Call) {
      code_->signatures().at(item.entity.type, item.name).bind(arguments);
      const entities::Reply reply = entities::parse_reply(item.reply).value();
      shown[reply.status == entities::Status::Ok ? "result" : "refusal"] = reply.text;
    }
    shown["arguments"] = std::move(arguments);
    return shown;
  }

  std::deque<std::string> calls_in(const nlohmann::json& reply) const {
    std::deque<std::string> calls;
    for (const auto& each : reply_field<nlohmann::json::array_t>(reply, "calls")) {
      const entities::EntityId entity{each.at("entity_type").get<std::string>(),
                                      reply_field<std::string>(each, "entity_key")};
      const auto arguments = reply_field<std::string>(each, "arguments");
      calls.push_back(text_of(
          entities::Call{schema().shown(entity),
                         schema().shown_method(entity.type, each.at("method").get<std::string>()),
                         arguments.empty() ? "[]" : arguments}));
    }
    return calls;
  }

  const std::shared_ptr<workers::WorkerApplication> code_;
  const FailureReport report_;
  RepeatedSteps steps_{*code_, *this};
  std::vector<Lists> read_;  // by check, the lists that it has ever read
  std::unordered_map<std::string, Verdict> verdicts_;
  std::size_t verdicts_bytes_ = 0;
  int workload_rounds_ = 0;
};

/// A unique word ends with ".COUNT", and the number before that differs between callers.
std::uint64_t caller_number(const app::WorkloadContext& context) {
  std::string word = context.unique();
  word.erase(word.rfind('.'));
  return std::stoull(word.substr(word.rfind('.') + 1));
}

app::TerminalWorkload worker_workload(const std::shared_ptr<CheckedWorker>& worker,
                                      const app::WorkloadContext& context) {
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

app::AgentKind checked_worker_kinds(FailureReport report, std::string obstacle) {
  return workers::worker_kinds(std::make_shared<CheckedWorkerLoader>(report, std::move(obstacle)));
}

}  // namespace ovid::explore
