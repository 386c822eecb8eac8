#include "verify/explore/application/application_process.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/check/task_ends.hpp"
#include "agents/entities/outcome_checks.hpp"
#include "agents/entities/trace.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"
#include "verify/explore/choices.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::explore {
namespace {

/// The choices of one handler that would exceed this many combinations are sampled.
constexpr std::uint64_t kHandlerCombinationsMax = 64;
/// Without this limit, an entity that runs one task again and again would have no last state.
constexpr std::ptrdiff_t kEqualLateAttemptsMax = 2;
constexpr const char* kPreemptionCounter = "preemptions";
/// This counter is 1 once an application with workflows has read the clock.
constexpr const char* kClockCounter = "clock";
/// This counter has the seconds by which the application's clocks are ahead of the schedule's.
constexpr const char* kSkippedCounter = "skipped";
constexpr std::chrono::seconds kSkippedMax = std::chrono::hours(24 * 365 * 50);

using ItemKind = entities::ApplicationState::Kind;

/// Returns what is wrong if the task ends in this way; empty if nothing is.
std::string objection_to(const entities::TaskResult& result, const ApplicationProcess::Item& task,
                         bool gives_up) {
  using End = entities::TaskResult::End;
  if (result.end == End::Unstorable && task.then)
    return "would be parked, because the result of its fake cannot be stored: " + result.text;
  if (result.end != End::Refused || !task.then || task.otherwise) return {};
  return entities::unhandled_refusal_text(gives_up);
}

std::uint64_t branch_of(const entities::Event& event, const entities::Outcome& outcome) {
  if (outcome.end != entities::Outcome::End::Returned) return 0;
  // Each name sets one bit, so that neither the order nor the number of the effects counts.
  std::uint64_t effects = 0;
  const auto add = [&](std::string_view name) {
    effects |= std::uint64_t{1} << base::text_hash(name) % 64;
  };
  for (const entities::Send& each : outcome.sends) add(each.method);
  for (const entities::Task& each : outcome.tasks) add(each.name);
  for (const entities::TimerChange& each : outcome.timers)
    if (each.delay) add(each.method);
  if (outcome.keeps_state) add("keeps");
  const std::string_view awaited = outcome.awaited ? *outcome.awaited : std::string_view("(none)");
  return base::text_hash(
      awaited.substr(std::min(awaited.rfind('('), awaited.size())),
      base::text_hash(event.method, base::text_hash(event.entity.type, effects)));
}

}  // namespace

/// One step of the process, and the environment of its handlers.
class ApplicationProcess::Turn final : public entities::Environment {
 public:
  Turn(ApplicationProcess& process, agent::StepTime step_time, cluster::Chooser& step_chooser)
      : time(step_time), chooser(step_chooser), process_(process) {}

  base::Duration now() override {
    step.asked_time = true;
    return peek_time().elapsed;
  }
  base::Duration unix_time() override {
    step.asked_time = true;
    return peek_time().unix_time;
  }
  agent::StepTime peek_time() override {
    const std::chrono::seconds skipped(process_.count({.name = kSkippedCounter}, 0));
    agent::StepTime ahead = time;
    ahead.elapsed += skipped;
    ahead.unix_time += skipped;
    return ahead;
  }
  std::uint32_t choose(std::uint32_t count) override {
    if (count == 1) return 0;
    if (combinations_ * count <= kHandlerCombinationsMax) {
      combinations_ *= count;
      return chooser.choose(count);
    }
    process_.code().has_sampled = process_.taken_.has_chosen = true;
    const std::uint64_t earlier_samples = process_.count({}, 1);
    sim::SeededRandom random(base::text_hash("sample", process_.seed_ + earlier_samples + 1));
    return static_cast<std::uint32_t>(random.below(count));
  }
  void fail(std::string why) {
    step.end = cluster::Step::End::Failure;
    step.failure = std::move(why);
  }
  bool has_failed() const { return step.end == cluster::Step::End::Failure; }

  const agent::StepTime time;
  cluster::Chooser& chooser;
  cluster::Step step;
  bool is_querying =
      false;  ///< Only the default queries remain, which traces omit unless they fail.

 private:
  ApplicationProcess& process_;
  std::uint64_t combinations_ = 1;
};

cluster::Step ApplicationProcess::run(const agent::Event& event, agent::StepTime time,
                                      cluster::Chooser& chooser) {
  Turn turn(*this, time, chooser);
  taken_ = {};
  branch_ = {};
  unix_time_at_start_ = time.unix_time - time.elapsed;
  const auto before = is_old_ ? std::optional(state_) : std::nullopt;
  if (const auto* request = std::get_if<agent::Delivery>(&event)) {
    call(turn, *request);
  } else if (const auto* move = std::get_if<agent::Timer>(&event)) {
    const auto items = state_.items();
    const auto found = std::ranges::find(items, std::uint64_t{move->id.value},
                                         [](const auto& each) { return each->sequence; });
    base::check(found != items.end(), "a move of an application is one of its items");
    // The copy keeps the item alive after the step has removed it from the state.
    take(turn, *std::shared_ptr<const Item>(*found));
  } else {
    run_queries(turn, nullptr);
  }
  model_.coverage.has_read_clock |= turn.step.asked_time;
  if (turn.step.asked_time && count({.name = kClockCounter}, 0) == 0 &&
      std::ranges::any_of(code().schema().types, &entities::Schema::Type::is_workflow))
    count({.name = kClockCounter}, 1);
  if (before && turn.has_failed()) {
    if (!turn.is_querying) state_ = *before;  // A query fails after the handler has committed.
    turn.step.end = cluster::Step::End::Normal;
    turn.step.failure.clear();
  }
  return std::move(turn.step);
}

cluster::Step ApplicationProcess::upgrade(agent::StepTime time, cluster::Chooser& chooser) {
  Turn turn(*this, time, chooser);
  is_old_ = false;
  // A late attempt would run the previous code.
  while (!state_.items(ItemKind::LateAttempt).empty())
    state_.remove(*state_.items(ItemKind::LateAttempt).front());
  for (const auto& each : state_.items(ItemKind::Entity))
    if (const std::string error = turn.has_failed()
                                      ? ""
                                      : decoding_error_in_parts(*code().application(), each->entity,
                                                                each->stored_state());
        !error.empty())
      turn.fail(fmt::format("the new code cannot read the state of {}: {}",
                            names().entity_text(each->entity), error));
  run_queries(turn, nullptr);
  return std::move(turn.step);
}

ApplicationProcess::DryRun ApplicationProcess::try_call(const entities::Call& call,
                                                        base::Duration now) const {
  using End = entities::Outcome::End;
  const auto resolved = entities::event_of(call, code().schema());
  if (const auto* const rejection = std::get_if<entities::Reply>(&resolved))
    return {.refusal = rejection->text};
  const auto& event = std::get<entities::Event>(resolved);
  ApplicationProcess scratch = *this;
  sim::SeededRandom random(seed_ + next_sequence_);
  Choices choices;
  choices.begin({}, &random);
  Turn turn(scratch, {unix_time_at_start_ + now, now}, choices);
  const auto before =
      scratch.forgets(turn, event) ? std::nullopt : state_.state_for(event, nullptr);
  const entities::Outcome outcome = code().run(event, before, turn);
  DryRun run{outcome.end == End::Failed ? Effect::Fails : Effect::None,
             entities::refusal_in(code().schema(), event, outcome),
             outcome.end == End::Returned ? outcome.text : ""};
  if (outcome.end != End::Returned || event.cause == entities::Event::Cause::Query) return run;
  const bool is_unchanged = before && before->json == outcome.state && !outcome.deletes &&
                            outcome.timers.empty() && outcome.cancellations.empty() &&
                            outcome.table_changes.empty();
  run.effect = is_unchanged ? Effect::OnlyReturns : Effect::ChangesState;
  if (!outcome.sends.empty() || !outcome.tasks.empty()) run.effect = Effect::StartsWork;
  return run;
}

void ApplicationProcess::load(entities::ApplicationState state, bool is_old) {
  state_ = std::move(state);
  is_old_ = is_old;
  next_sequence_ = kFirstLoadedSequence;
}

std::uint32_t ApplicationProcess::count(const Item& counted, std::uint32_t increment) {
  Item counter{ItemKind::Counter, counted.entity, counted.name, counted.json};
  const auto all = state_.items(ItemKind::Counter);
  const auto found = std::ranges::find_if(all, [&](const auto& each) {
    return each->entity == counter.entity && each->name == counter.name &&
           each->json == counter.json;
  });
  const std::uint32_t value = found == all.end() ? 0 : (*found)->count;
  if (increment == 0) return value;
  if (found != all.end()) state_.remove(**found);
  counter.count = value + increment;
  state_.add(std::move(counter));
  return value;
}

void ApplicationProcess::call(Turn& turn, const agent::Delivery& request) {
  const auto parsed = entities::parse_call(request.contents);
  const auto* valid = std::get_if<entities::Call>(&parsed);
  std::variant<entities::Event, entities::Reply> resolved =
      valid ? entities::event_of(*valid, code().schema())
            : entities::Reply{entities::Status::Invalid, std::get<std::string>(parsed)};
  const auto* event = std::get_if<entities::Event>(&resolved);
  if (event && !valid->idempotency_key.empty()) {
    for (const auto& earlier : state_.items(ItemKind::Call)) {
      if (earlier->entity != event->entity || earlier->idempotency_key != valid->idempotency_key)
        continue;
      resolved = earlier->name == event->method && earlier->json == event->arguments
                     ? entities::parse_reply(earlier->reply).value()
                     : entities::Reply{entities::Status::Conflict, "another call has this key"};
      event = nullptr;
      break;
    }
  }
  if (event && event->cause != entities::Event::Cause::Query &&
      fire_expired_timeout(turn, event->entity) && turn.has_failed())
    return;
  turn.is_querying = false;
  const entities::Reply reply =
      event ? handle(turn, {.message = {*event}, .idempotency_key = valid->idempotency_key})
            : std::get<entities::Reply>(resolved);
  if (trace && !event) {
    using Traced = observe::AgentEvent::Kind;
    const std::string lifeline = valid ? text_of(valid->entity) : "?";
    trace->push_back({Traced::Call, lifeline, {}, std::string(request.contents)});
    trace->push_back({Traced::Reply, lifeline, {}, text_of(reply)});
  }
  if ((reply.status == entities::Status::Invalid || reply.status == entities::Status::NotFound) &&
      !model_.coverage.has_warning("rejected-calls"))
    model_.coverage.warnings.insert(
        base::warning("rejected-calls", "a call of the workload was rejected: " + reply.text));
  if (!turn.has_failed() || is_old_)
    turn.step.operations.push_back(
        {cluster::Operation::Kind::Send, request.port.value, text_of(reply)});
}

bool ApplicationProcess::fire_expired_timeout(Turn& turn, const entities::EntityId& entity) {
  // Until the code reads the clock, the event may just as well have come in time.
  if (count({.name = kClockCounter}, 0) == 0) return false;
  for (const auto& timer : state_.items(ItemKind::Timer)) {
    if (timer->entity != entity || timer->name != entities::kTimeoutMethod) continue;
    turn.step.asked_time = true;
    if (timer->due >= turn.time.elapsed || state_.is_held_back(*timer)) return false;
    take(turn, *std::shared_ptr<const Item>(timer));
    return true;
  }
  return false;
}

void ApplicationProcess::take(Turn& turn, const Item& item) {
  if ((item.kind == ItemKind::Message || item.kind == ItemKind::Task) &&
      fire_expired_timeout(turn, item.entity))
    return;
  if (item.kind == ItemKind::Task || item.kind == ItemKind::LateAttempt) return attempt(turn, item);
  const entities::Observation step{.message = {item.event(), item.sender, item.sequence}};
  if (auto outcome = state_.outcome_without_handler(item, code().schema()))
    apply(turn, step, *std::move(outcome), &item);
  else
    handle(turn, step, &item);
}

AttemptPosition ApplicationProcess::position_of(const Item& task) {
  const entities::Schema::Task* const declared = code().schema().stored_task(task.name);
  return {.role = task.kind == ItemKind::LateAttempt                            ? AttemptRole::Late
                  : code().uses_fakes(task) && task.count + 1 < model_.attempts ? AttemptRole::Spare
                                                                                : AttemptRole::Last,
          .calls_made = task.stretches.empty() ? 0 : task.stretches.back().calls,
          .may_give_up = declared != nullptr && declared->may_give_up(),
          .may_preempt = code().schema().resumes_attempts && !is_old_ &&
                         count({.name = kPreemptionCounter}, 0) < model_.preemptions};
}

void ApplicationProcess::check_attempt(Turn& turn, const Item& task,
                                       const std::vector<entities::AttemptRun>& runs,
                                       bool has_ends) {
  const std::string& name = names().name_of(task);
  const bool uses_fakes = code().uses_fakes(task);
  std::string mistake = runs.empty() ? "" : runs.front().mistake;
  if (!has_ends) mistake = "it always asks for another attempt";
  if (!mistake.empty()) {
    trace_attempt(task, {AttemptEnd::Kind::Fails}, {entities::TaskResult::End::Failed, mistake});
    return turn.fail(fmt::format(
        "the task {} {}: {}", name,
        uses_fakes ? "cannot be tested" : "never ends, because its fake fails", mistake));
  }
  // Giving up would otherwise hide a mistake in the body.
  if (uses_fakes && !is_old_ && task.kind == ItemKind::Task && task.stretches.empty() &&
      code().schema().stored_task(task.name)->may_give_up() &&
      std::ranges::all_of(runs,
                          [](const entities::AttemptRun& each) {
                            return !each.result.is_final() && !each.result.retry_after;
                          }) &&
      !model_.coverage.has_warning("failing-task"))
    model_.coverage.warnings.insert(base::warning(
        "failing-task", fmt::format("an attempt of {} failed whatever the fakes chose: {}", name,
                                    runs.front().result.text)));
}

void ApplicationProcess::attempt(Turn& turn, const Item& task) {
  using Kind = AttemptEnd::Kind;
  entities::FakeStates fakes = state_.fake_states();
  const std::uint32_t ordinal = task.ordinal != 0 ? task.ordinal : count(task, 0) + 1;
  const auto [runs, depend_on_id] =
      code().runs_of(task, names().name_of(task), ordinal, fakes, turn);
  const std::vector<AttemptEnd> ends = ends_of(runs, fakes, position_of(task));
  check_attempt(turn, task, runs, !ends.empty());
  if (turn.has_failed()) return;
  const AttemptEnd& end =
      ends[ends.size() > 1 ? turn.chooser.choose(static_cast<std::uint32_t>(ends.size())) : 0];
  const bool gives_up = end.kind == Kind::GivesUp;
  entities::TaskResult result = end.run ? end.run->result : entities::TaskResult();
  if (gives_up) result = entities::simulated_giving_up(*code().schema().stored_task(task.name));
  trace_attempt(task, end, result);
  branch_ = {task.entity, base::text_hash(task.name), task.count};
  for (const int each :
       {static_cast<int>(task.kind), static_cast<int>(end.kind), static_cast<int>(result.end)})
    branch_.attempt = branch_.attempt << 8U | static_cast<unsigned>(each);
  state_.apply(end.calls);
  for (const entities::OutsideCall& call : end.calls) taken_.bytes += call.state.size();
  state_.remove(task);
  Item after = task;
  // Counting every task would keep states apart that differ only in their history. Two attempts
  // that overlap must agree on the id, even if neither has used it yet.
  if (task.ordinal == 0 && (depend_on_id || end.kind == Kind::TimesOut) && !gives_up)
    after.ordinal = count(task, 1) + 1;
  if (end.goes_on()) return preempt(std::move(after), end, std::move(fakes));
  if (!gives_up) after.stretches.clear();
  if (code().uses_fakes(task) && !gives_up) ++after.count;
  if (gives_up || end.kind == Kind::Counts) {
    allow_late_attempt(after);
    end_task(turn, task, result, gives_up);
  } else if (task.kind == ItemKind::Task) {
    after.count = std::min(after.count, kAttemptsMax - 1);
    after.sequence = next_sequence_++;  // Other work must get its turn when a run settles.
    state_.add(std::move(after));
  } else if (task.stretches.empty()) {
    allow_late_attempt(after);
  }
}

void ApplicationProcess::preempt(Item begun, const AttemptEnd& end, entities::FakeStates fakes) {
  count({.name = kPreemptionCounter}, 1);
  const std::span made(end.run->calls.data(), end.calls.data() + end.calls.size());
  begun.stretches.push_back(
      {std::move(fakes), static_cast<std::uint32_t>(made.size()), digest_of_replies(made)});
  if (end.kind == AttemptEnd::Kind::TimesOut) {
    allow_late_attempt(begun);
    begun.stretches.clear();
    ++begun.count;
  }
  begun.sequence = next_sequence_++;
  state_.add(std::move(begun));
}

void ApplicationProcess::allow_late_attempt(const Item& task) {
  if (!code().uses_fakes(task) || (task.count >= model_.attempts && task.stretches.empty())) return;
  const auto is_equal = [&](const auto& each) {
    return std::tie(each->entity, each->name, each->json, each->count, each->ordinal,
                    each->stretches) ==
           std::tie(task.entity, task.name, task.json, task.count, task.ordinal, task.stretches);
  };
  if (std::ranges::count_if(state_.items(ItemKind::LateAttempt), is_equal) >= kEqualLateAttemptsMax)
    return;
  state_.add({.kind = ItemKind::LateAttempt,
              .entity = task.entity,
              .name = task.name,
              .json = task.json,
              .count = task.count,
              .ordinal = task.ordinal,
              .stretches = task.stretches,
              .sequence = next_sequence_++});
}

void ApplicationProcess::end_task(Turn& turn, const Item& task, const entities::TaskResult& result,
                                  bool gives_up) {
  if (const std::string objection = objection_to(result, task, gives_up); !objection.empty())
    return turn.fail(fmt::format("the task {} {}", names().name_of(task), objection));
  if (!result.ends_task()) return;  // Nobody takes the result that cannot be stored.
  auto event =
      entities::event_after(task.entity, {task.name, task.json, task.then, task.otherwise}, result);
  if (!event) return;
  const std::size_t cause = trace ? trace->size() : 0;
  handle(turn, {.message = {*event, task.entity, task.sequence}});
  if (trace)  // The end of the task and its handler are one step.
    trace->at(cause) = {observe::AgentEvent::Kind::Note, trace->at(cause).agent,
                        event->method == entities::kReplyMethod ? "gets" : "handles",
                        code().invocation_text(*event)};
}

void ApplicationProcess::trace_attempt(const Item& task, const AttemptEnd& end,
                                       const entities::TaskResult& result) const {
  using Traced = observe::AgentEvent::Kind;
  if (!trace) return;
  const std::string entity = code().entity_text(task.entity);
  const std::string invocation = code().invocation_text(task);
  const bool gives_up = end.kind == AttemptEnd::Kind::GivesUp;
  std::string verdict = fmt::format("{} {}", verb_of(result), result.text);
  if (gives_up || !code().uses_fakes(task))
    return trace->push_back(
        {Traced::Input, entity, {}, fmt::format("task {} {}", invocation, verdict)});
  if (end.kind == AttemptEnd::Kind::IsLost) verdict += ", but that is lost";
  if (end.kind == AttemptEnd::Kind::IsCutOff) verdict = "is cut off";
  if (end.kind == AttemptEnd::Kind::IsPreempted) verdict = "is slow to make its next call";
  if (end.kind == AttemptEnd::Kind::TimesOut) verdict = "times out, but keeps running";
  trace->push_back(
      {Traced::Input,
       entity,
       {},
       fmt::format("{}attempt {} of task {}{}", task.kind == ItemKind::LateAttempt ? "late " : "",
                   task.count + 1, invocation, task.stretches.empty() ? "" : " goes on")});
  std::ranges::move(entities::trace_outside_calls(entity, end.calls, state_.fake_states()),
                    std::back_inserter(*trace));
  trace->push_back({Traced::Note, entity, "the attempt", std::move(verdict)});
}

bool ApplicationProcess::forgets(Turn& turn, const entities::Event& event) {
  const auto end = state_.end_of_retention(event, code().schema());
  if (!end) return false;
  if (!event.has_caller()) {
    turn.step.asked_time = true;
    return turn.time.elapsed >= *end;
  }
  // A client may come at any time, so a search need not keep the clock for it. The code must
  // still see that the retention has passed.
  if (turn.chooser.choose(2) == 0) return false;
  const auto retention = std::chrono::ceil<std::chrono::seconds>(
      code().schema().stored_type(event.entity.type)->retention.value());
  const std::int64_t room = kSkippedMax.count() - count({.name = kSkippedCounter}, 0);
  count({.name = kSkippedCounter},
        static_cast<std::uint32_t>(std::min<std::int64_t>(retention.count(), room)));
  return true;
}

entities::Reply ApplicationProcess::handle(Turn& turn, const entities::Observation& step,
                                           const Item* message) {
  const entities::Event& event = step.message.event;
  if (!forgets(turn, event))
    return apply(turn, step, code().run(event, state_.state_for(event, message), turn), message);
  entities::Outcome outcome = code().run(event, std::nullopt, turn);
  if (outcome.end == entities::Outcome::End::Returned && !outcome.keeps_state)
    state_.forget(event.entity);
  const auto cause = trace ? std::ssize(*trace) : 0;
  entities::Reply reply = apply(turn, step, std::move(outcome), message);
  if (trace)
    trace->insert(trace->begin() + cause + 1,
                  {observe::AgentEvent::Kind::Note, code().entity_text(event.entity),
                   "starts anew,", "because the retention of its earlier run has passed"});
  return reply;
}

entities::Reply ApplicationProcess::apply(Turn& turn, entities::Observation step,
                                          entities::Outcome given, const Item* message) {
  using Cause = entities::Event::Cause;
  using End = entities::Outcome::End;
  const entities::Event& event = step.message.event;
  step.outcome = std::move(given);
  step.first_sequence = next_sequence_;
  // The end of a retention would keep states apart, so it is noted only where it matters.
  const auto* const type = code().schema().stored_type(event.entity.type);
  if (type && !type->retention)
    std::erase_if(step.outcome.timers, [](const entities::TimerChange& each) {
      return each.method == entities::kForgetMethod;
    });
  step.now = turn.time.elapsed;
  const entities::Outcome& outcome = step.outcome;
  const bool waits = message != nullptr && outcome.lacks_room();
  if (waits) state_.hold(*message);
  const bool fails =
      event.has_caller() ? outcome.end == End::Failed : outcome.end != End::Returned && !waits;
  const bool is_silent = event.cause == Cause::Query && turn.is_querying && !fails;
  if (trace && !is_silent) trace_handler(step);
  if (fails)
    turn.fail(fmt::format("{} {}: {}", step_text(code().schema(), event),
                          event.has_caller() ? "fails" : "would be parked",
                          entities::failure_text(code().schema(), event, outcome)));
  next_sequence_ += outcome.sends.size() + outcome.tasks.size() + outcome.timers.size();
  const auto open = outcome.cancellations.empty() ? entities::ApplicationState() : state_;
  state_.apply(step, code().version);
  state_.order_timers(step, turn.step.asked_time ? step.now : std::nullopt);
  if (!turn.is_querying) taken_.bytes += event.arguments.size() + outcome.state.size();
  if (event.cause != Cause::Query)
    branch_ = {event.entity, branch_of(event, outcome), branch_.attempt};
  taken_.is_of_workflow |= type != nullptr && type->is_workflow;
  taken_.has_failed |= fails;
  for (const auto& task : open.items(ItemKind::Task))
    if (std::ranges::none_of(state_.items(ItemKind::Task),
                             [&](const auto& each) { return each->sequence == task->sequence; }))
      allow_late_attempt(*task);
  model_.coverage.has_refused |= event.cause == Cause::Call && outcome.end == End::Refused;
  model_.coverage.has_returned |= event.cause == Cause::Call && outcome.end == End::Returned;
  if (event.cause != Cause::Query && outcome.end == End::Returned)
    run_queries(turn, &event.entity, outcome.awaited && !outcome.awaited->empty());
  return entities::reply_after(outcome);
}

void ApplicationProcess::run_queries(Turn& turn, const entities::EntityId* entity, bool is_open) {
  turn.is_querying = true;
  for (const entities::Event& query : code().default_queries)
    if (!turn.has_failed() && (!entity || query.entity == *entity) &&
        !(is_open && query.method == entities::kWorkflowResultQuery))
      handle(turn, {.message = {query}});
}

void ApplicationProcess::trace_handler(const entities::Observation& step) const {
  const Item* const before = state_.state_of(step.message.event.entity);
  std::ranges::move(
      entities::trace_handler(code().schema(), step, before ? before->json : std::string(), {}),
      std::back_inserter(*trace));
}

std::string ApplicationProcess::comparable_state(bool with_deadlines) const {
  std::string bytes = is_old_ ? "old" : "";
  for (const auto& each : state_.items()) {
    if (each->kind == ItemKind::Call && !model_.compares(*each)) continue;
    bytes += fmt::format(" {:x}", names().number_of(*each));
    if (with_deadlines && each->due != base::Duration())
      bytes += fmt::format("@{}", each->due.count());
  }
  return bytes;
}

}  // namespace ovid::explore
