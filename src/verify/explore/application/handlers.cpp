#include "verify/explore/application/handlers.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/trace.hpp"
#include "agents/entities/workload.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "verify/explore/application/application_checks.hpp"
#include "verify/explore/application/attempt_ends.hpp"
#include "verify/explore/choices.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kKnownBytesMax = std::size_t{128} << 20;
constexpr std::size_t kKnownOverheadBytes = 512;
/// An outcome is checked again whenever its uses have grown by this factor.
constexpr std::uint64_t kRecheckFactor = 8;
constexpr std::uint64_t kLateFirstCheck = 512;
constexpr std::size_t kDifferenceBytesMax = 400;
constexpr const char* kNotDeterministic = "it is not deterministic";
constexpr std::size_t kDefaultCallsMax = 1000;
constexpr std::size_t kComparedCallsFactor = 4;
constexpr std::size_t kComparedCallsMin = 100;
constexpr std::size_t kFakeChoicesMax = 1000;
/// Of a choice with more options, the fake of an outside service gets the first, middle and last.
constexpr std::uint32_t kFakeOptionsMax = 16;

/// Gives a fake the time of another environment, and one combination of choices. It borrows both.
class FakeEnvironment final : public entities::Environment {
 public:
  FakeEnvironment(entities::Environment& outer, Choices& choices, bool* has_sampled)
      : outer_(outer), choices_(choices), has_sampled_(has_sampled) {}

  base::Duration now() override { return outer_.now(); }
  base::Duration unix_time() override { return outer_.unix_time(); }
  agent::StepTime peek_time() override { return outer_.peek_time(); }
  std::uint32_t choose(std::uint32_t count) override {
    if (!has_sampled_ || count <= kFakeOptionsMax) return choices_.choose(count);
    *has_sampled_ = true;
    return static_cast<std::uint32_t>(choices_.choose(3) * std::uint64_t{count - 1} / 2);
  }

 private:
  entities::Environment& outer_;
  Choices& choices_;
  bool* const has_sampled_;  // If it is null, all options are tried.
};

/// Returns every call of the default workload, or nullopt if there are more than `most`.
std::optional<std::set<std::string>> all_calls(const entities::Schema& schema,
                                               entities::Compared compared, std::size_t most) {
  Choices choices;
  const app::RandomBelow choose = [&](std::uint64_t bound) {
    return choices.take(static_cast<std::uint32_t>(bound));
  };
  std::set<std::string> calls;
  std::optional<Options> next{std::in_place};
  for (std::size_t i = 0; next && i < most; ++i, next = choices.next()) {
    choices.begin(*next);
    if (const auto call = entities::draw_call(schema, choose, compared))
      calls.insert(text_of(*call));
  }
  return next ? std::nullopt : std::optional(std::move(calls));
}

std::vector<std::string> compared_values_in(const entities::Schema& schema,
                                            const std::vector<std::string>& calls) {
  std::set<std::string> values;
  for (const entities::Schema::Comparison& each : schema.comparisons)
    for (const std::string& call : calls)
      for (const char* const form : {":{},", ":{}}}", R"(:"{}")"})  // A decimal is in quotes.
        if (call.find(fmt::format(fmt::runtime(form), each.value)) != std::string::npos)
          values.insert(each.value);
  for (const char* usual : {"0", "1", "2", R"("a")", R"("b")"}) values.erase(usual);
  return {values.begin(), values.end()};
}

/// Returns whether a run from the top has done what the attempt has already done.
bool repeats_stretches(const entities::AttemptRun& run, const Handlers::Item& task) {
  return std::ranges::all_of(task.stretches, [&](const auto& each) {
    return run.calls.size() > each.calls &&
           digest_of_replies(std::span(run.calls).first(each.calls)) == each.digest;
  });
}

bool have_same_effect(const entities::AttemptRun& one, const entities::AttemptRun& other) {
  return difference_of(one, other).empty();
}

std::string runs_text(const std::vector<entities::AttemptRun>& runs) {
  std::string text;
  for (const entities::AttemptRun& run : runs) {
    if (&run != runs.data()) text += " or ";
    for (const entities::OutsideCall& call : run.calls)
      text += fmt::format("{}.{}; ", call.fake, call.request);
    text += run.result.text;
  }
  return text;
}

/// An id that depended on the schedule would keep equal states apart.
std::string task_id(const std::string& name, std::uint32_t ordinal) {
  return fmt::format("{:016x}",
                     base::text_hash(ordinal == 1 ? name : fmt::format("{} {}", name, ordinal)));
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
  return difference_text(step_text(schema, event), outcome_text(schema, event, first),
                         outcome_text(schema, event, second));
}

Handlers::Handlers(std::shared_ptr<entities::Application> application, std::uint32_t code_version,
                   std::string name, Coverage& coverage)
    : version(code_version),
      label(std::move(name)),
      application_(std::move(application)),
      is_in_worker_(dynamic_cast<ApplicationChecks*>(application_.get()) != nullptr),
      determinism_(application_,
                   [this](const auto& event, const auto& first, const auto& second) {
                     note_difference(nondeterminism_text(schema(), event, first, second));
                   }),
      nondeterminism_(coverage.nondeterminism),
      covered_(coverage.handlers[label]) {}

void Handlers::use_default_workload() {
  using entities::Compared;
  has_default_workload = true;
  auto calls = all_calls(schema(), Compared::None, kDefaultCallsMax);
  has_all_default_calls = calls.has_value();
  // Each value multiplies the states, so those from the code may add only so many calls.
  const std::size_t most = std::clamp(calls ? kComparedCallsFactor * calls->size() : 0,
                                      kComparedCallsMin, kDefaultCallsMax);
  for (const Compared compared : {Compared::Named, Compared::All})
    if (auto more = calls ? all_calls(schema(), compared, most) : std::nullopt)
      calls = std::move(more);
  sim::SeededRandom random(1);
  if (!calls) calls.emplace();
  for (std::size_t i = 0; !has_all_default_calls && i < kDefaultCallsMax; ++i)
    calls->insert(text_of(
        entities::draw_call(
            schema(), [&](std::uint64_t bound) { return random.below(bound); }, Compared::Named)
            .value()));
  default_calls_.assign(calls->begin(), calls->end());
  compared_values = compared_values_in(schema(), default_calls_);
  for (const entities::Call& query : entities::default_queries(schema()))
    default_queries.push_back(std::get<entities::Event>(entities::event_of(query, schema())));
}

const entities::StringFormats& Handlers::formats() {
  if (formats_) return *formats_;
  formats_ = has_default_workload ? entities::probe_formats(*application_, version)
                                  : entities::StringFormats();
  std::set<std::string> calls(default_calls_.begin(), default_calls_.end());
  for (const std::string& each : default_calls_)
    calls.insert(
        text_of(formats_->formatted(std::get<entities::Call>(entities::parse_call(each)))));
  default_calls_.assign(calls.begin(), calls.end());
  return *formats_;
}

const std::vector<std::string>& Handlers::default_calls() {
  formats();
  return default_calls_;
}

entities::Outcome Handlers::run(const entities::Event& event,
                                const std::optional<entities::StoredState>& state,
                                entities::Environment& environment) {
  entities::Outcome outcome = outcome_of(event, state ? &*state : nullptr, environment);
  covered_.note(schema(), event, outcome);
  if (has_default_workload && outcome.end == entities::Outcome::End::Invalid && event.has_caller())
    covered_.note_rejection(event, outcome.text);
  return outcome;
}

void Handlers::note_awaits() {
  for (std::string& each : application_->reached_awaits()) covered_.awaits.insert(std::move(each));
}

entities::Outcome Handlers::outcome_of(const entities::Event& event,
                                       const entities::StoredState* state,
                                       entities::Environment& environment) {
  entities::RecordingEnvironment recorded(environment);
  const auto run_once = [&] {
    return entities::run_handler(*application_, event, state, recorded);
  };
  if (!is_cached) return run_once();
  if (known_bytes_ > kKnownBytesMax) {
    known_.clear();
    runs_.clear();
    known_bytes_ = 0;
  }
  std::string key = cluster::encode(event);
  if (state) key += cluster::encode(state->pending) + cluster::encode(*state);
  const auto [at, is_new] = known_.try_emplace(std::move(key));
  if (is_new) known_bytes_ += 2 * at->first.size() + kKnownOverheadBytes;
  Known& known = at->second;
  if (is_new && (is_in_worker_ || !repeats_new_steps)) known.next_check = kLateFirstCheck;
  const bool is_due = runs_twice && ++known.uses >= known.next_check;
  if (known.time && known.time != recorded.now()) known.outcome.reset();
  if (known.outcome && !is_due) return *known.outcome;
  entities::Outcome outcome = known.outcome ? *known.outcome : run_once();
  if (outcome.end == entities::Outcome::End::Failed) return outcome;
  if (!known.outcome && recorded.choices().empty()) {
    known.outcome = outcome;
    if (recorded.has_used_time()) known.time = recorded.now();
  }
  if (!is_due) return outcome;
  if (!determinism_.confirm(event, state, recorded, outcome)) {
    known.outcome.reset();
    return {entities::Outcome::End::Failed, kNotDeterministic};
  }
  known.next_check = known.uses * kRecheckFactor;
  return outcome;
}

bool Handlers::uses_fakes(const Item& task) const {
  const entities::Schema::Task* const declared = schema().stored_task(task.name);
  return declared != nullptr && declared->uses_fakes;
}

Handlers::Runs Handlers::runs_of(const Item& task, const std::string& name, std::uint32_t ordinal,
                                 const entities::FakeStates& fakes,
                                 entities::Environment& environment) {
  std::string key = fmt::format("{} {} {}", ordinal, task.count, name);
  if (uses_fakes(task)) key += cluster::encode(fakes) + cluster::encode(task.stretches);
  if (const auto known = runs_.find(key); known != runs_.end()) return known->second;
  entities::RecordingEnvironment recorded(environment);
  const auto run_as = [&](std::uint32_t number) {
    return enumerate_runs(task, task_id(name, number), fakes, recorded);
  };
  Runs found{run_as(ordinal)};
  if (!found.runs.empty() && !found.runs.front().mistake.empty()) return found;
  // No task has the ordinal 0, so this run also shows whether the id matters.
  found.depend_on_id = !std::ranges::equal(run_as(0), found.runs, have_same_effect);
  if (const auto again = found.depend_on_id ? run_as(ordinal) : found.runs;
      !std::ranges::equal(again, found.runs, have_same_effect)) {
    note_difference(difference_text((uses_fakes(task) ? "the task " : "the fake of ") + name,
                                    runs_text(found.runs), runs_text(again)));
    return {{{.mistake = kNotDeterministic}}};
  }
  has_lost_attempt |= found.runs.empty() && !task.stretches.empty();
  for (const entities::AttemptRun& each : found.runs) covered_.note(task.name, each.result);
  known_bytes_ += (found.runs.size() + 1) * (key.size() + kKnownOverheadBytes);
  if (is_cached && !recorded.was_asked()) runs_[std::move(key)] = found;
  return found;
}

std::vector<entities::AttemptRun> Handlers::enumerate_runs(const Item& task, std::string id,
                                                           const entities::FakeStates& fakes,
                                                           entities::Environment& environment) {
  entities::TaskAttempt attempt{std::move(id), task.entity, task.name, task.json, task.count + 1};
  const entities::Schema::Task* const declared = schema().stored_task(task.name);
  if (declared) attempt.timeout = declared->timeout;
  const std::uint32_t limit = declared ? declared->attempts.value_or(kAttemptsMax) : kAttemptsMax;
  for (std::size_t next = 1; next <= task.stretches.size(); ++next)
    attempt.resumptions.push_back({task.stretches[next - 1].calls, next < task.stretches.size()
                                                                       ? task.stretches[next].fakes
                                                                       : fakes});
  const entities::FakeStates& first = task.stretches.empty() ? fakes : task.stretches.front().fakes;
  std::vector<entities::AttemptRun> runs;
  while (add_runs(task, attempt, uses_fakes(task) ? &first : nullptr, environment, runs) &&
         attempt.number < std::min(limit, kAttemptsMax))
    ++attempt.number;
  return runs;
}

bool Handlers::add_runs(const Item& task, const entities::TaskAttempt& attempt,
                        const entities::FakeStates* fakes, entities::Environment& environment,
                        std::vector<entities::AttemptRun>& runs) {
  bool is_repeated = false;
  Choices choices;
  std::optional<Options> next{std::in_place};
  for (std::size_t i = 0; next && i < kFakeChoicesMax; ++i, next = choices.next()) {
    choices.begin(*next);
    FakeEnvironment enumerating(environment, choices, fakes ? &has_sampled : nullptr);
    entities::AttemptRun run = fakes
                                   ? application_->run_with_fakes(attempt, *fakes, enumerating)
                                   : entities::AttemptRun{application_->fake(attempt, enumerating)};
    if (run.result.ends_task()) run.result = checked_result(std::move(run.result));
    if (!fakes && run.result.retry_after) {
      is_repeated = true;
      continue;
    }
    if (!fakes && !run.result.is_final())
      run.mistake = run.result.text.empty() ? "for no stated reason" : run.result.text;
    if (!run.mistake.empty()) {
      runs = {std::move(run)};
      return false;
    }
    if (repeats_stretches(run, task) &&
        std::ranges::none_of(runs, [&](const auto& each) { return have_same_effect(each, run); }))
      runs.push_back(std::move(run));
  }
  has_sampled |= next.has_value();
  return is_repeated;
}

void Handlers::note_difference(std::string report) {
  if (nondeterminism_.empty()) nondeterminism_ = std::move(report);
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
  return entities::invocation_text(
      item.kind == entities::ApplicationState::Kind::Task ||
              item.kind == entities::ApplicationState::Kind::LateAttempt
          ? schema().shown_task(item.name)
          : schema().shown_method(item.entity.type, item.name),
      item.json);
}

std::string Handlers::invocation_text(const entities::Event& event) const {
  return entities::invocation_text(schema().shown_method(event.entity.type, event.method),
                                   event.arguments);
}

}  // namespace ovid::explore
