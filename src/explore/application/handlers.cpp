#include "explore/application/handlers.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cluster/layout/codec.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "entities/check/determinism.hpp"
#include "entities/trace.hpp"
#include "entities/workload.hpp"
#include "explore/choices.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kKnownBytesMax = std::size_t{64} << 20;
constexpr std::size_t kKnownOverheadBytes = 512;
/// An outcome is checked again whenever its uses have grown by this factor.
constexpr std::uint64_t kRecheckFactor = 8;
constexpr std::size_t kDifferenceBytesMax = 400;
constexpr std::size_t kDefaultCallsMax = 1000;
constexpr std::size_t kFakeChoicesMax = 1000;
/// A fake that keeps asking for a delay gets at most this many attempts.
constexpr std::uint32_t kFakeAttemptsMax = 10;

/// Gives a fake the time of another environment, and one combination of choices. It borrows both.
class FakeEnvironment final : public entities::Environment {
 public:
  FakeEnvironment(entities::Environment& outer, Choices& choices)
      : outer_(outer), choices_(choices) {}

  base::Duration now() override { return outer_.now(); }
  base::Duration unix_time() override { return outer_.unix_time(); }
  agent::StepTime peek_time() override { return outer_.peek_time(); }
  std::uint32_t choose(std::uint32_t count) override { return choices_.choose(count); }

 private:
  entities::Environment& outer_;
  Choices& choices_;
};

bool is_failure(const std::vector<entities::TaskResult>& results) {
  return !results.empty() && !results.front().is_final();
}

std::string results_text(const std::vector<entities::TaskResult>& results) {
  std::string text;
  for (const entities::TaskResult& each : results) text += (text.empty() ? "" : " or ") + each.text;
  return text;
}

/// Describes what a handler has done on one line, without its log.
std::string outcome_text(const entities::Schema& schema, const entities::Event& event,
                         entities::Outcome outcome) {
  outcome.log.clear();
  std::vector<std::string> parts;
  for (const std::string& line : observe::trace_of(entities::trace_handler(
           schema, {.message = {event}, .outcome = std::move(outcome)}, {}, "the caller")))
    parts.push_back(line.substr(std::min(line.size(), line.find_first_not_of(' '))));
  return fmt::format("{}", fmt::join(parts.begin() + 1, parts.end(), "; "));
}

std::string difference_text(const std::string& subject, const std::string& first,
                            const std::string& second) {
  return fmt::format(
      "{} is not deterministic: two runs from the same state differ\n  first run:  {}\n"
      "  second run: {}\n  Use only the entity's own fields, clock and random numbers, and no "
      "global variables.",
      subject, base::truncated(first, kDifferenceBytesMax),
      base::truncated(second, kDifferenceBytesMax));
}

}  // namespace

std::string nondeterminism_text(const entities::Schema& schema, const entities::Event& event,
                                const entities::Outcome& first, const entities::Outcome& second) {
  const std::string method = schema.shown_method(event.entity.type, event.method);
  return difference_text(text_of(schema.shown(event.entity)) + " " +
                             entities::invocation_text(method, event.arguments),
                         outcome_text(schema, event, first), outcome_text(schema, event, second));
}

Handlers::Handlers(std::shared_ptr<entities::Application> application, std::uint32_t code_version,
                   std::string& nondeterminism)
    : version(code_version),
      application_(std::move(application)),
      nondeterminism_(nondeterminism) {}

void Handlers::use_default_workload() {
  has_default_workload = true;
  Choices choices;
  const app::RandomBelow choose = [&](std::uint64_t bound) {
    return choices.take(static_cast<std::uint32_t>(bound));
  };
  std::set<std::string> calls;
  std::optional<Options> next{std::in_place};
  for (std::size_t i = 0; next && i < kDefaultCallsMax; ++i, next = choices.next()) {
    choices.begin(*next);
    if (const auto call = entities::draw_call(schema(), choose)) calls.insert(text_of(*call));
  }
  has_all_default_calls = !next;
  sim::SeededRandom random(1);
  if (next) calls.clear();  // The first combinations all belong to the first methods.
  for (std::size_t i = 0; next && i < kDefaultCallsMax; ++i) {
    choices.begin({}, &random);
    calls.insert(text_of(entities::draw_call(schema(), choose).value()));
  }
  default_calls.assign(calls.begin(), calls.end());
  choices.begin({});
  for (const std::string& line : entities::default_workload(application_, choose).final_lines)
    default_queries.push_back(std::get<entities::Event>(
        entities::event_of(std::get<entities::Call>(entities::parse_call(line)), schema())));
}

entities::Outcome Handlers::run(const entities::Event& event, const Item* state,
                                entities::Environment& environment) {
  const entities::StoredState stored =
      state ? entities::StoredState{state->version, state->json} : entities::StoredState{};
  entities::RecordingEnvironment recorded(environment);
  const auto run_once = [&] {
    return entities::run_handler(*application_, event, state ? &stored : nullptr, recorded);
  };
  if (!is_cached) return run_once();
  if (known_bytes_ > kKnownBytesMax) {
    known_.clear();
    results_.clear();
    known_bytes_ = 0;
  }
  const auto [at, is_new] = known_.try_emplace(cluster::encode(event) + stored.json);
  if (is_new) known_bytes_ += 2 * at->first.size() + kKnownOverheadBytes;
  Known& known = at->second;
  const bool is_due = ++known.uses >= known.next_check;
  if (known.outcome && !is_due) return *known.outcome;
  entities::Outcome outcome = known.outcome ? *known.outcome : run_once();
  if (!is_due || outcome.end == entities::Outcome::End::Failed) return outcome;
  recorded.rewind();
  if (const entities::Outcome again = run_once(); !difference_of(outcome, again).empty())
    return {entities::Outcome::End::Failed,
            note_difference(nondeterminism_text(schema(), event, outcome, again))};
  known.next_check = known.uses * kRecheckFactor;
  if (!recorded.was_asked()) known.outcome = outcome;
  return outcome;
}

std::vector<entities::TaskResult> Handlers::results_of(const Item& task,
                                                       entities::Environment& environment) {
  const std::string& name = name_of(task);
  if (const auto known = results_.find(number_of(task)); known != results_.end())
    return known->second;
  entities::RecordingEnvironment recorded(environment);
  std::vector<entities::TaskResult> results = enumerate_results(task, recorded);
  if (!is_cached || is_failure(results)) return results;
  if (const auto again = enumerate_results(task, recorded); again != results)
    return {{entities::TaskResult::End::Failed,
             note_difference(difference_text("the fake of " + name, results_text(results),
                                             results_text(again)))}};
  known_bytes_ += name.size() + kKnownOverheadBytes;
  if (!recorded.was_asked()) results_[number_of(task)] = results;
  return results;
}

/// A fake that fails in any of its choices has only that failure as its result.
std::vector<entities::TaskResult> Handlers::enumerate_results(const Item& task,
                                                              entities::Environment& environment) {
  // An id that depended on the schedule would keep equal states apart.
  entities::TaskAttempt attempt{fmt::format("{:016x}", base::text_hash(name_of(task))), task.entity,
                                task.name, task.json};
  const entities::Schema::Task* const declared = schema().stored_task(task.name);
  if (declared) attempt.timeout = declared->timeout;
  const std::uint32_t limit =
      declared ? declared->attempts.value_or(kFakeAttemptsMax) : kFakeAttemptsMax;
  std::vector<entities::TaskResult> results;
  while (add_results(attempt, environment, results) &&
         attempt.number < std::min(limit, kFakeAttemptsMax))
    ++attempt.number;
  return results;
}

bool Handlers::add_results(const entities::TaskAttempt& attempt, entities::Environment& environment,
                           std::vector<entities::TaskResult>& results) {
  bool is_repeated = false;
  Choices choices;
  std::optional<Options> next{std::in_place};
  for (std::size_t i = 0; next && i < kFakeChoicesMax; ++i, next = choices.next()) {
    choices.begin(*next);
    FakeEnvironment enumerating(environment, choices);
    entities::TaskResult result = application_->fake(attempt, enumerating);
    if (result.ends_task()) result = checked_result(std::move(result));
    if (result.retry_after) {
      is_repeated = true;
    } else if (!result.is_final()) {
      results = {std::move(result)};
      return false;
    } else if (std::ranges::count(results, result) == 0) {
      results.push_back(std::move(result));
    }
  }
  has_sampled |= next.has_value();
  return is_repeated;
}

std::string Handlers::note_difference(std::string report) {
  if (nondeterminism_.empty()) nondeterminism_ = std::move(report);
  return "it is not deterministic";
}

std::uint32_t Handlers::number_of(const Item& item) {
  if (item.number == 0)
    item.number = numbers_.try_emplace(cluster::encode(item), numbers_.size() + 1).first->second;
  return item.number;
}

const std::string& Handlers::name_of(const Item& item) const {
  if (item.move_name.empty())
    item.move_name =
        (item.kind == entities::ApplicationState::Kind::Message ? entity_text(item.sender) + " -> "
                                                                : "") +
        entity_text(item.entity) + " " + invocation_text(item);
  return item.move_name;
}

std::string Handlers::entity_text(const entities::EntityId& entity) const {
  return text_of(schema().shown(entity));
}

std::string Handlers::invocation_text(const Item& item) const {
  return entities::invocation_text(item.kind == entities::ApplicationState::Kind::Task
                                       ? schema().shown_task(item.name)
                                       : schema().shown_method(item.entity.type, item.name),
                                   item.json);
}

std::string Handlers::invocation_text(const entities::Event& event) const {
  return entities::invocation_text(schema().shown_method(event.entity.type, event.method),
                                   event.arguments);
}

}  // namespace ovid::explore
