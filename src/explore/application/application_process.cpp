#include "explore/application/application_process.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "entities/check/task_ends.hpp"
#include "entities/trace.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::explore {
namespace {

/// The choices of one handler that would exceed this many combinations are sampled.
constexpr std::uint64_t kHandlerCombinationsMax = 64;
constexpr std::size_t kFailedHandlerBytesMax = 200;

const char* verb_for(const entities::TaskResult& result) {
  using End = entities::TaskResult::End;
  if (result.end == End::Unstorable) return "returns what cannot be stored:";
  if (!result.ends_task()) return "fails:";
  return result.end == End::Returned ? "returns" : "is refused:";
}

/// Returns what is wrong if the task ends in this way; empty if nothing is.
std::string objection_to(const entities::TaskResult& result, const ApplicationProcess::Item& task,
                         bool gives_up) {
  using End = entities::TaskResult::End;
  if (!result.is_final()) return "never ends, because its fake fails: " + result.text;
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
    process_.handlers_.has_sampled = true;
    sim::SeededRandom random(base::text_hash("sample", process_.seed_ + ++process_.samples_));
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
  return std::move(turn.step);
}

void ApplicationProcess::call(Turn& turn, const agent::Delivery& request) {
  const auto parsed = entities::parse_call(request.contents);
  const auto* valid = std::get_if<entities::Call>(&parsed);
  std::variant<entities::Event, entities::Reply> resolved =
      valid ? entities::event_of(*valid, handlers_.schema())
            : entities::Reply{entities::Status::Invalid, std::get<std::string>(parsed)};
  const auto* event = std::get_if<entities::Event>(&resolved);
  if (event && !valid->idempotency_key.empty()) {
    model_.compares_calls = true;
    for (const auto& earlier : state_.items(entities::ApplicationState::Kind::Call)) {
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
  if (!turn.has_failed())
    turn.step.operations.push_back(
        {cluster::Operation::Kind::Send, request.port.value, text_of(reply)});
}

void ApplicationProcess::take(Turn& turn, const Item& item) {
  using Cause = entities::Event::Cause;
  if (item.kind == entities::ApplicationState::Kind::Task) return end_task(turn, item);
  const Cause cause =
      item.kind == entities::ApplicationState::Kind::Timer ? Cause::Timer : Cause::Send;
  handle(turn,
         {.message = {{cause, item.entity, item.name, item.json}, item.sender, item.sequence}});
}

void ApplicationProcess::end_task(Turn& turn, const Item& task) {
  std::vector<entities::TaskResult> results = handlers_.results_of(task, turn);
  // Giving up comes last, so that a new limit does not change the choices of a saved schedule.
  const std::size_t faked = results.size();
  const entities::Schema::Task* const declared = handlers_.schema().stored_task(task.name);
  if (declared && declared->may_give_up() && (faked == 0 || results.front().is_final()))
    results.push_back(entities::simulated_giving_up(*declared));
  if (results.empty())
    results.push_back({entities::TaskResult::End::Failed, "it always asks for another attempt"});
  const auto count = static_cast<std::uint32_t>(results.size());
  const std::size_t chosen = count > 1 ? turn.chooser.choose(count) : 0;
  const entities::TaskResult& result = results[chosen];
  const bool gives_up = chosen == faked && result.is_final();
  const std::size_t first_event = trace ? trace->size() : 0;
  if (trace)
    trace->push_back({observe::AgentEvent::Kind::Input,
                      handlers_.entity_text(task.entity),
                      {},
                      fmt::format("task {} {} {}", handlers_.invocation_text(task),
                                  gives_up ? "gives up:" : verb_for(result), result.text)});
  if (const std::string objection = objection_to(result, task, gives_up); !objection.empty())
    return turn.fail(fmt::format("the task {} {}", handlers_.name_of(task), objection));
  entities::Message message{.from = task.entity, .sequence = task.sequence};
  state_.apply({entities::Observation::Kind::Ended, message}, handlers_.version);
  if (!result.ends_task()) return;  // Nobody takes the result that cannot be stored.
  auto event =
      entities::event_after(task.entity, {task.name, task.json, task.then, task.otherwise}, result);
  if (!event) return;
  const std::string handler = trace ? handlers_.invocation_text(*event) : "";
  message.event = *std::move(event);
  handle(turn, {.message = std::move(message)});
  if (trace)  // The end of the task and its handler are one step.
    trace->at(first_event + 1) = {observe::AgentEvent::Kind::Note, trace->at(first_event).agent,
                                  "handles", handler};
}

entities::Reply ApplicationProcess::handle(Turn& turn, entities::Observation step) {
  using Cause = entities::Event::Cause;
  using End = entities::Outcome::End;
  const entities::Event& event = step.message.event;
  step.outcome = handlers_.run(event, state_.state_of(event.entity), turn);
  step.first_sequence = next_sequence_;
  step.now = turn.time.elapsed;
  const entities::Outcome& outcome = step.outcome;
  const bool fails = event.has_caller() ? outcome.end == End::Failed : outcome.end != End::Returned;
  const bool is_silent = event.cause == Cause::Query && turn.is_querying && !fails;
  if (trace && !is_silent) trace_handler(step);
  if (fails)
    turn.fail(fmt::format("{} {} {}: {}{}", handlers_.entity_text(event.entity),
                          base::truncated(handlers_.invocation_text(event), kFailedHandlerBytesMax),
                          event.has_caller() ? "fails" : "would be parked",
                          outcome.end == End::Refused ? "refused: " : "", outcome.text));
  next_sequence_ += outcome.sends.size() + outcome.tasks.size() + outcome.timers.size();
  state_.apply(step, handlers_.version);
  model_.coverage.has_refused |= event.cause == Cause::Call && outcome.end == End::Refused;
  model_.coverage.has_returned |= event.cause == Cause::Call && outcome.end == End::Returned;
  if (event.cause != Cause::Query && outcome.end == End::Returned) run_queries(turn, &event.entity);
  return entities::reply_after(outcome);
}

void ApplicationProcess::run_queries(Turn& turn, const entities::EntityId* entity) {
  turn.is_querying = true;
  for (const entities::Event& query : handlers_.default_queries)
    if (!turn.has_failed() && (!entity || query.entity == *entity))
      handle(turn, {.message = {query}});
}

void ApplicationProcess::trace_handler(const entities::Observation& step) const {
  const Item* const before = state_.state_of(step.message.event.entity);
  std::ranges::move(
      entities::trace_handler(handlers_.schema(), step, before ? before->json : std::string(), {}),
      std::back_inserter(*trace));
}

std::vector<const ApplicationProcess::Item*> ApplicationProcess::moves() const {
  std::vector<const Item*> found;
  for (const auto& each : state_.items()) {
    if (each->kind >= entities::ApplicationState::Kind::Fake) break;
    if (each->kind != entities::ApplicationState::Kind::Entity &&
        (found.empty() || !share_queue(*found.back(), *each)))
      found.push_back(each.get());
  }
  return found;
}

std::string ApplicationProcess::comparable_state(bool with_deadlines) const {
  std::string bytes = fmt::format("{}", samples_);
  for (const auto& each : state_.items()) {
    if (each->kind == entities::ApplicationState::Kind::Call && !model_.compares_calls) break;
    fmt::format_to(std::back_inserter(bytes), " {:x}", handlers_.number_of(*each));
    if (with_deadlines && each->kind == entities::ApplicationState::Kind::Timer)
      fmt::format_to(std::back_inserter(bytes), "@{}", each->due.count());
  }
  return bytes;
}

}  // namespace ovid::explore
