#include "explore/application/application_process.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"
#include "entities/check/task_ends.hpp"
#include "entities/trace.hpp"
#include "entities/workflow_record.hpp"
#include "entities/workflow_text.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::explore {
namespace {

/// The choices of one handler that would exceed this many combinations are sampled.
constexpr std::uint64_t kHandlerCombinationsMax = 64;
/// Without this limit, an entity that runs one task again and again would have no last state.
constexpr std::ptrdiff_t kEqualLateAttemptsMax = 2;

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

}  // namespace

/// One step of the process, and the environment of its handlers.
class ApplicationProcess::Turn final : public entities::Environment {
 public:
  Turn(ApplicationProcess& process, agent::StepTime step_time, cluster::Chooser& step_chooser)
      : time(step_time), chooser(step_chooser), process_(process) {}

  base::Duration now() override {
    step.asked_time = true;
    return time.elapsed;
  }
  base::Duration unix_time() override {
    step.asked_time = true;
    return time.unix_time;
  }
  agent::StepTime peek_time() override { return time; }
  std::uint32_t choose(std::uint32_t count) override {
    if (count == 1) return 0;
    if (combinations_ * count <= kHandlerCombinationsMax) {
      combinations_ *= count;
      return chooser.choose(count);
    }
    process_.code().has_sampled = true;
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
      std::ranges::count(model_.coverage.warnings, "rejected-calls", &base::Finding::kind) == 0)
    model_.coverage.warnings.insert(
        base::warning("rejected-calls", "a call of the workload was rejected: " + reply.text));
  if (!turn.has_failed() || is_old_)
    turn.step.operations.push_back(
        {cluster::Operation::Kind::Send, request.port.value, text_of(reply)});
}

void ApplicationProcess::take(Turn& turn, const Item& item) {
  if (item.kind == ItemKind::Task || item.kind == ItemKind::LateAttempt) return attempt(turn, item);
  const entities::Observation step{.message = {item.event(), item.sender, item.sequence}};
  if (state_.is_stale(item)) return void(apply(turn, step, {.keeps_state = true}, &item));
  if (!follows_waiting_signal(item)) return void(handle(turn, step, &item));
  apply(turn, step, entities::full_queue_outcome(item.event(), code().schema()), &item);
}

bool ApplicationProcess::follows_waiting_signal(const Item& message) const {
  return std::ranges::any_of(state_.items(ItemKind::Message), [&](const auto& each) {
    if (!each->lacks_room || !share_queue(*each, message)) return false;
    const Item* const state = state_.state_of(message.entity);
    return entities::is_signal(code().schema(), message.event()) &&
           !entities::OpenWait(state ? state->json : "").may_end_with(message.event());
  });
}

void ApplicationProcess::attempt(Turn& turn, const Item& task) {
  const std::string& name = names().name_of(task);
  const entities::FakeStates fakes = state_.fake_states();
  const std::uint32_t ordinal = task.ordinal != 0 ? task.ordinal : count(task, 0) + 1;
  const auto [runs, depend_on_id] = code().runs_of(task, name, ordinal, fakes, turn);
  const entities::Schema::Task* const declared = code().schema().stored_task(task.name);
  const bool uses_fakes = code().uses_fakes(task);
  const AttemptRole role = task.kind == ItemKind::LateAttempt               ? AttemptRole::Late
                           : uses_fakes && task.count + 1 < model_.attempts ? AttemptRole::Spare
                                                                            : AttemptRole::Last;
  const std::vector<AttemptEnd> ends =
      ends_of(runs, fakes, role, declared != nullptr && declared->may_give_up());
  std::string mistake = runs.empty() ? "" : runs.front().mistake;
  if (ends.empty()) mistake = "it always asks for another attempt";
  if (!mistake.empty()) {
    trace_attempt(task, {AttemptEnd::Kind::Fails}, {entities::TaskResult::End::Failed, mistake});
    return turn.fail(fmt::format(
        "the task {} {}: {}", name,
        uses_fakes ? "cannot be tested" : "never ends, because its fake fails", mistake));
  }
  // Giving up would otherwise hide a mistake in the body.
  if (uses_fakes && !is_old_ && role != AttemptRole::Late && declared->may_give_up() &&
      std::ranges::all_of(runs,
                          [](const entities::AttemptRun& each) {
                            return !each.result.is_final() && !each.result.retry_after;
                          }) &&
      std::ranges::count(model_.coverage.warnings, "failing-task", &base::Finding::kind) == 0)
    model_.coverage.warnings.insert(base::warning(
        "failing-task", fmt::format("an attempt of {} failed whatever the fakes chose: {}", name,
                                    runs.front().result.text)));
  const AttemptEnd& end =
      ends[ends.size() > 1 ? turn.chooser.choose(static_cast<std::uint32_t>(ends.size())) : 0];
  const bool gives_up = end.kind == AttemptEnd::Kind::GivesUp;
  const entities::TaskResult result =
      gives_up ? entities::simulated_giving_up(*declared) : end.run->result;
  trace_attempt(task, end, result);
  state_.apply(end.calls);
  state_.remove(task);
  Item after = task;
  after.number = 0;
  // Counting every task would keep states apart that differ only in their history.
  if (task.ordinal == 0 && depend_on_id && !gives_up) after.ordinal = count(task, 1) + 1;
  if (uses_fakes && !gives_up) ++after.count;
  const bool ends_task = gives_up || end.kind == AttemptEnd::Kind::Counts;
  if (ends_task || role == AttemptRole::Late) {
    allow_late_attempt(after);
  } else {
    after.count = std::min(after.count, kAttemptsMax - 1);
    after.sequence = next_sequence_++;  // Other work must get its turn when a run settles.
    state_.add(std::move(after));
  }
  if (ends_task) end_task(turn, task, result, gives_up);
}

void ApplicationProcess::allow_late_attempt(const Item& task) {
  if (!code().uses_fakes(task) || task.count >= model_.attempts) return;
  const auto is_equal = [&](const auto& each) {
    return std::tie(each->entity, each->name, each->json, each->count, each->ordinal) ==
           std::tie(task.entity, task.name, task.json, task.count, task.ordinal);
  };
  if (std::ranges::count_if(state_.items(ItemKind::LateAttempt), is_equal) >= kEqualLateAttemptsMax)
    return;
  state_.add({.kind = ItemKind::LateAttempt,
              .entity = task.entity,
              .name = task.name,
              .json = task.json,
              .count = task.count,
              .ordinal = task.ordinal,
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
  trace->push_back(
      {Traced::Input,
       entity,
       {},
       fmt::format("{}attempt {} of task {}", task.kind == ItemKind::LateAttempt ? "late " : "",
                   task.count + 1, invocation)});
  std::ranges::move(entities::trace_outside_calls(entity, end.calls, state_.fake_states()),
                    std::back_inserter(*trace));
  trace->push_back({Traced::Note, entity, "the attempt", std::move(verdict)});
}

entities::Reply ApplicationProcess::handle(Turn& turn, const entities::Observation& step,
                                           const Item* message) {
  const entities::Event& event = step.message.event;
  return apply(turn, step, code().run(event, state_.state_of(event.entity), turn), message);
}

entities::Reply ApplicationProcess::apply(Turn& turn, entities::Observation step,
                                          entities::Outcome given, const Item* message) {
  using Cause = entities::Event::Cause;
  using End = entities::Outcome::End;
  const entities::Event& event = step.message.event;
  step.outcome = std::move(given);
  step.first_sequence = next_sequence_;
  step.now = turn.time.elapsed;
  const entities::Outcome& outcome = step.outcome;
  const bool waits = message != nullptr && outcome.lacks_room();
  if (waits) state_.hold(*message);
  const bool fails =
      event.has_caller() ? outcome.end == End::Failed : outcome.end != End::Returned && !waits;
  const bool is_silent = event.cause == Cause::Query && turn.is_querying && !fails;
  if (trace && !is_silent) trace_handler(step);
  if (fails)
    turn.fail(fmt::format("{} {}: {}{}", step_text(code().schema(), event),
                          event.has_caller() ? "fails" : "would be parked",
                          outcome.end == End::Refused ? "refused: " : "", outcome.text));
  next_sequence_ += outcome.sends.size() + outcome.tasks.size() + outcome.timers.size();
  const auto open = outcome.cancellations.empty() ? entities::ApplicationState() : state_;
  state_.apply(step, code().version);
  for (const auto& task : open.items(ItemKind::Task))
    if (std::ranges::none_of(state_.items(ItemKind::Task),
                             [&](const auto& each) { return each->sequence == task->sequence; }))
      allow_late_attempt(*task);
  model_.coverage.has_refused |= event.cause == Cause::Call && outcome.end == End::Refused;
  model_.coverage.has_returned |= event.cause == Cause::Call && outcome.end == End::Returned;
  if (event.cause != Cause::Query && outcome.end == End::Returned) run_queries(turn, &event.entity);
  return entities::reply_after(outcome);
}

void ApplicationProcess::run_queries(Turn& turn, const entities::EntityId* entity) {
  turn.is_querying = true;
  for (const entities::Event& query : code().default_queries)
    if (!turn.has_failed() && (!entity || query.entity == *entity))
      handle(turn, {.message = {query}});
}

void ApplicationProcess::trace_handler(const entities::Observation& step) const {
  const Item* const before = state_.state_of(step.message.event.entity);
  std::ranges::move(
      entities::trace_handler(code().schema(), step, before ? before->json : std::string(), {}),
      std::back_inserter(*trace));
}

std::vector<const ApplicationProcess::Item*> ApplicationProcess::moves() const {
  std::vector<const Item*> found;
  for (const auto& each : state_.items()) {
    if (each->kind >= ItemKind::Counter) break;
    if (each->kind != ItemKind::Entity && each->kind != ItemKind::Fake && !each->lacks_room &&
        (found.empty() || !share_queue(*found.back(), *each)))
      found.push_back(each.get());
  }
  return found;
}

std::string ApplicationProcess::comparable_state(bool with_deadlines) const {
  std::string bytes = is_old_ ? "old" : "";
  for (const auto& each : state_.items()) {
    if (each->kind == ItemKind::Call && !model_.compares(*each)) continue;
    bytes += fmt::format(" {:x}", names().number_of(*each));
    if (with_deadlines && each->kind == ItemKind::Timer)
      bytes += fmt::format("@{}", each->due.count());
  }
  return bytes;
}

}  // namespace ovid::explore
