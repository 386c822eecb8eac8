#include "verify/sim/service/checkers/entity_checker.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/entities/check/determinism.hpp"
#include "agents/entities/kind.hpp"
#include "agents/entities/limits.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/trace.hpp"
#include "agents/entities/transaction.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "agents/entities/workload.hpp"
#include "agents/kinds/service_spec.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "ovid/agent/liveness.hpp"
#include "verify/sim/service/checkers/admission_checker.hpp"
#include "verify/sim/service/checkers/history_checker.hpp"
#include "verify/sim/service/faults/fake_tasks.hpp"
#include "verify/sim/service/faults/late_handlers.hpp"
#include "verify/sim/service/faults/wrong_clocks.hpp"

namespace ovid::service_sim {
namespace {

/// The first lookahead comes after so many steps, which then fill the last events of a report.
constexpr std::uint64_t kForwardedUnchecked = 32;

/// Shows the checker each input, and fails the run if a handler is not deterministic.
class SimulatedCode final : public entities::DeterminismCheck {
 public:
  SimulatedCode(ServiceRun& run, std::shared_ptr<entities::Application> code)
      : DeterminismCheck(std::move(code), std::bind_front(&SimulatedCode::fail, this)), run_(run) {}

  entities::Outcome handle(const entities::Event& event, const entities::StoredState* state,
                           entities::Environment& environment) override {
    run_.find<EntityChecker>()->note_input(event, state);
    return DeterminismCheck::handle(event, state, environment);
  }

 private:
  void fail(const entities::Event& event, const entities::Outcome& first,
            const entities::Outcome& second) {
    run_.fail(fmt::format("{} is not deterministic: from the same state, it had {}",
                          step_text(schema(), event), difference_of(first, second)));
  }

  ServiceRun& run_;
};

std::optional<entities::Reply> reply_in(const cluster::Step& step) {
  const auto sent =
      std::ranges::find(step.operations, cluster::Operation::Kind::Send, &cluster::Operation::kind);
  return sent == step.operations.end() ? std::nullopt : entities::parse_reply(sent->text);
}

EntityModel::Step committed_step(const cluster::Machine& machine, const cluster::Step& step) {
  using Kind = cluster::Operation::Kind;
  EntityModel::Step done{.table = machine.table(),
                         .version = machine.state().version,
                         .elapsed = machine.state().timestamp.time.elapsed,
                         .unix_time = machine.state().timestamp.time.unix_time,
                         .before = machine.table(),
                         .level = machine.state().level,
                         .has_fresh_time = follows_round(machine.state().timestamp),
                         .asked_time = step.asked_time};
  for (const cluster::Operation& each : step.operations) {
    if (each.kind == Kind::Reply && each.id == table::kObservers.value)
      done.observations.push_back(cluster::decode_stored<entities::Observation>(each.text));
    if (each.kind == Kind::Put)
      done.written.push_back(std::string_view(each.text).substr(0, each.id));
    if (each.kind == Kind::Erase) done.erased.emplace_back(each.text);
    if (each.kind == Kind::Put || each.kind == Kind::Erase) each.write_to(done.table);
  }
  return done;
}

/// Returns the request of a relay or an operator, if the step has served one.
std::optional<entities::Request> served_request(std::string_view text, const cluster::Step& step) {
  const auto reply = text.starts_with(entities::kRequestMark) ? reply_in(step) : std::nullopt;
  return reply && reply->status == entities::Status::Ok ? entities::parse_request(text)
                                                        : std::nullopt;
}

/// A host reports a termination as a deletion. This adds the state and the timer that must follow.
void complete_terminations(ServiceRun& run, EntityModel::Step& step) {
  const auto* visit = step.request ? std::get_if<entities::Visit>(&*step.request) : nullptr;
  if (!visit || visit->subject != entities::Visit::Subject::Entities) return;
  const bool terminates = visit->action == entities::Visit::Action::Refuse;
  for (const entities::Observation& seen : std::vector(step.observations)) {
    if (!is_by_operator(seen)) continue;
    const entities::EntityId& workflow = seen.message.event.entity;
    const auto state = entities::read_record<entities::StoredState>(
                           step.before, prefix_of(entities::Space::Entity, workflow))
                           .value();
    if (entities::is_open_workflow(state.json) != terminates)
      throw EntityModel::Violation(text_of(workflow) + (terminates ? " was terminated after its end"
                                                                   : " was forgotten while open"));
    ++run.coverage.states[terminates ? "workflow terminated" : "workflow forgotten by an operator"];
    if (!terminates) continue;
    step.observations.push_back(
        {.message = seen.message,
         .outcome = {
             .state = entities::refused_workflow_state(entities::without_record(state.json),
                                                       entities::refusal(visit->reason).text),
             .timers = {{entities::kForgetMethod, "[]", std::chrono::hours(24)}},
             .awaited = ""}});
  }
}

const char* drop_state(const entities::Observation& dropped, bool is_paused) {
  using Cause = entities::Event::Cause;
  if (is_paused) return "work dropped while paused";
  if (dropped.kind == entities::Observation::Kind::Refused) return "task refused by an operator";
  const Cause cause = dropped.message.event.cause;
  return cause == Cause::Timer ? "timer dropped"
                               : (cause == Cause::Send ? "send dropped" : "task dropped");
}

/// Counts what a request has done to tasks.
void count_task_states(ServiceRun& run, const EntityModel::Step& step) {
  if (!step.request || step.written.size() + step.erased.size() == 0) return;
  const auto* visit = std::get_if<entities::Visit>(&*step.request);
  if (visit && visit->action == entities::Visit::Action::Retry)
    ++run.coverage.states["parked task retried"];
  const auto* finish = std::get_if<entities::Finish>(&*step.request);
  if (finish && !step.observations.empty() &&
      step.observations.front().kind == entities::Observation::Kind::GaveUp)
    ++run.coverage.states[finish->result.end == entities::TaskResult::End::Expired
                              ? "task reached its deadline"
                              : "task used up its attempts"];
}

/// Counts what a step does to tables. The model must not have followed it yet.
void count_table_states(ServiceRun& run, const EntityModel& model, const EntityModel::Step& step) {
  for (const entities::Observation& seen : step.observations) {
    for (const entities::TableChange& change : seen.outcome.table_changes)
      ++run.coverage.states[change.value         ? "table entry written"
                            : change.key.empty() ? "table cleared"
                                                 : "table entry removed"];
    const entities::EntityId& entity = seen.message.event.entity;
    const auto partition = model.partitions().find(entities::partition_of(entity.key));
    if (partition == model.partitions().end() || !partition->second.entries.has_entries(entity))
      continue;
    if (seen.outcome.deletes) ++run.coverage.states["entity deleted with its tables"];
    if (!seen.outcome.table_changes.empty() &&
        seen.outcome.state == partition->second.states.at(entity).json)
      ++run.coverage.states["table changed without the plain state"];
  }
}

/// Warns of each method with a timer that outlasts the run, because no call or fault races with it.
/// That is the normal case for the waits of a workflow.
void note_long_timers(ServiceRun& run, const entities::Schema& schema,
                      const entities::Observation& seen, entities::HandlerCoverage& covered) {
  const entities::EntityId& entity = seen.message.event.entity;
  for (const entities::TimerChange& timer : seen.outcome.timers) {
    if (!timer.delay || *timer.delay <= run.scenario.length) continue;
    covered.has_long_timer |= timer.method != entities::kForgetMethod;
    if (entities::is_hidden(timer.method)) continue;
    const std::string text =
        fmt::format("a timer of {}.{} is too long to fire in a run; `ovid explore` fires it",
                    schema.shown(entity).type, schema.shown_method(entity.type, timer.method));
    run.coverage.warnings[base::warning("long-timer", text)] = 1;
  }
}

}  // namespace

cluster::Kind simulated_kind(ServiceRun& run, const app::AgentKind& kind) {
  cluster::Kind simulated = app::cluster_kind(kind);
  simulated.bypasses_channels = run.scenario.is_unreliable;
  if (kind.application)
    simulated.make =
        app::cluster_kind(entities::kind_of(kind.type.name,
                                            std::make_shared<SimulatedCode>(run, kind.application),
                                            simulated.version, kind.code_hash))
            .make;
  return simulated;
}

base::Finding rejected_call_warning(const std::string& agent, const std::string& reason) {
  return base::warning("rejected-calls",
                       fmt::format("{} rejected a call of the workload: {}", agent, reason));
}

EntityChecker::EntityChecker(ServiceRun& run) : run_(run), tasks_(*run.find<FakeTasks>()) {
  tasks_.on_calls = [this](const std::string& agent, auto calls) { show_calls(agent, calls); };
  tasks_.on_end = [this](const std::string& agent, const std::string& task, const auto& result) {
    applications_.at(agent).coverage.note(task, result);
  };
  tasks_.end_of = [this](const std::string& agent, const std::string& id) {
    return model_of(agent).end_of(id);
  };
  for (const auto& [id, plan] : run.grid.agents)
    if (const auto& application = run.kind_of(id).application)
      applications_.emplace(
          plan.name,
          Checked{{base::Time(run.scenario.length),
                   std::bind_front(&FakeTasks::find, &tasks_, plan.name), application->schema()},
                  application->schema(),
                  run.invariants_of(id)});
}

template <typename Check>
void EntityChecker::guard(const std::string& agent, const Check& check) try {
  const auto found = applications_.find(agent);
  if (found == applications_.end() || run_.groups.violation()) return;
  check(found->second);
  if (const auto& invariants = found->second.invariants; invariants && invariants->violation())
    run_.fail(agent + ": " + *invariants->violation());
} catch (const EntityModel::Violation& violation) {
  run_.fail(agent + ": " + violation.what());
}

void EntityChecker::note_input(const entities::Event& event, const entities::StoredState* state) {
  const std::uint64_t digest = digest_of_input(event, state, state ? sample_of(state->tables) : 0);
  inputs_.insert(digest);
  if (!state) return;
  for (const std::string& member : state->pending) inputs_.insert(base::text_hash(member, digest));
}

std::size_t EntityChecker::bytes_at_end_of_margin(const std::string& agent) const {
  std::size_t most = 0;
  for (const auto& [group, plan] : run_.groups.layout().groups)
    if (plan.agent == agent && groups_.contains(group))
      most = std::max(most, groups_.at(group).bytes_at_end_of_margin);
  return most;
}

void EntityChecker::stepped(SimulatedBox& /*box*/, const cluster::Machine& machine,
                            const cluster::Input& input, const cluster::Step& step, bool is_read) {
  const cluster::Wiring& wiring = machine.wiring();
  guard(wiring.plan.agent, [&](Checked& application) {
    if (step.end != cluster::Step::End::Normal)
      throw EntityModel::Violation("a step of the host has failed: " + step.failure);
    std::uint64_t& seen = groups_[wiring.group].steps;
    if (is_read) {
      const auto& call = std::get<agent::Delivery>(std::get<agent::Event>(input));
      check_call(application, wiring, call.contents, step, nullptr);
    } else if (machine.state().steps > seen) {
      seen = machine.state().steps;
      if (std::holds_alternative<agent::Event>(input)) follow(application, machine, input, step);
    }
  });
}

void EntityChecker::follow(Checked& application, const cluster::Machine& machine,
                           const cluster::Input& input, const cluster::Step& step) {
  const cluster::Wiring& wiring = machine.wiring();
  EntityModel::Step done = committed_step(machine, step);
  done.now = run_.world().now();
  done.called = earliest_time(run_, wiring.plan.agent, input);
  done.tolerance = deadline_tolerance(run_, wiring.plan.agent);
  done.is_paused = application.is_paused || wiring.plan.restored;
  const auto* call = std::get_if<agent::Delivery>(&std::get<agent::Event>(input));
  if (call) done.request = served_request(call->contents, step);
  done.inputs = &inputs_;
  done.offers = check_limits(application, wiring, call, step, done);
  complete_terminations(run_, done);
  check_histories(done, wiring.served_slots, entities::Limits(wiring.agent.attributes).histories);
  count_task_states(run_, done);
  count_table_states(run_, application.model, done);
  for (const entities::Observation& seen : done.observations)
    if (seen.kind == entities::Observation::Kind::Dropped ||
        seen.kind == entities::Observation::Kind::Refused)
      ++run_.coverage.states[drop_state(seen, done.is_paused)];
    else if (done.is_paused && !is_by_operator(seen))
      throw EntityModel::Violation("a handler runs after a restore, before `ovid resume`");
  application.model.follow(done);
  if (application.model.progressed() == done.now) run_.world().note_progress();
  application.explorer.follow(done, application.model);
  if (call) check_call(application, wiring, call->contents, step, &done);
  for (const entities::Observation& seen : done.observations) {
    note_long_timers(run_, application.schema, seen, application.coverage);
    show_step(application, wiring.plan.agent, seen, done.version);
  }
  check_loops(application, wiring.plan.agent);
}

std::vector<EntityModel::Offer> EntityChecker::check_limits(const Checked& application,
                                                            const cluster::Wiring& wiring,
                                                            const agent::Delivery* call,
                                                            const cluster::Step& step,
                                                            const EntityModel::Step& done) {
  const entities::Limits limits(wiring.agent.attributes);
  Frontier& shard = groups_[wiring.group];
  const bool is_at_end = is_at_end_of_margin(done.table, limits);
  if (is_at_end && shard.bytes_at_end_of_margin == 0)
    ++run_.coverage.states["shard at the end of its margin"];
  shard.bytes_at_end_of_margin = is_at_end ? counted_bytes(done.table, limits) : 0;
  AdmissionChecker checker(done, application.schema, limits, shard.frozen_until);
  std::vector<EntityModel::Offer> offers;
  if (const auto reply = call ? reply_in(step) : std::nullopt) {
    offers = checker.check_request(call->contents, *reply);
    if (reply->text.find(kSuspensionMark) != std::string::npos &&
        std::ranges::any_of(offers, &EntityModel::Offer::is_turned_away))
      ++run_.coverage.states["signal turned away by a suspension"];
  }
  checker.check_growth();
  return offers;
}

void EntityChecker::show_step(Checked& application, const std::string& agent,
                              const entities::Observation& seen, std::uint32_t version) {
  const entities::Event& event = seen.message.event;
  if (seen.outcome.end != entities::Outcome::End::Returned && !event.has_caller()) {
    if (!seen.outcome.text.ends_with(kExpectedException))
      throw EntityModel::Violation(
          fmt::format("{} would be parked: {}", step_text(application.schema, event),
                      entities::failure_text(application.schema, event, seen.outcome)));
    ++run_.coverage.states["event parked"];
  }
  if (seen.kind == entities::Observation::Kind::Handled && !is_by_operator(seen))
    application.coverage.note(application.schema, event, seen.outcome);
  if (const auto* const sender = application.schema.stored_type(event.entity.type);
      sender && !sender->is_workflow)
    for (const entities::Send& send : seen.outcome.sends)
      if (const auto* const method = application.schema.stored_method(send.to.type, send.method))
        application.starts_workflows |= method->starts_workflow;
  auto* const observer = dynamic_cast<entities::Observer*>(application.invariants.get());
  if (!observer || application.invariants->violation()) return;
  application.invariants->turn_of(run_.id_of(agent).value);
  observer->observed(seen, version);
}

void EntityChecker::check_loops(Checked& application, const std::string& agent) {
  using End = entities::Settled::End;
  for (const std::uint64_t origin : application.model.forwarded()) {
    Forwarding& forwarding = application.forwarding[origin];
    if (++forwarding.count < std::max(forwarding.looks_ahead_at, kForwardedUnchecked)) continue;
    const auto look = [&](std::uint64_t factor) {
      return settle(application, agent, entities::Timers::Never, {}, factor * run_.scenario.fuel);
    };
    // The run could not simulate more work than this, so it needs a verdict.
    LookaheadResult ahead = look(1);
    if (ahead.settled.end == End::Unjudged) ahead = look(entities::kDemandFactorMax);
    if (ahead.settled.end == End::Unjudged)
      throw EntityModel::Violation(ahead.settled.endless_text(ahead.last_work));
    // That has covered the messages of all origins.
    for (auto& [other, each] : application.forwarding)
      each.looks_ahead_at = 2 * (each.count + ahead.settled.steps);
  }
}

LookaheadResult EntityChecker::settle(Checked& application, const std::string& agent,
                                      entities::Timers timers, const LookaheadWatcher& watcher,
                                      std::uint64_t fuel) {
  constexpr std::uint64_t kCostOfStep = 4;
  LookaheadResult ahead =
      look_ahead({*run_.kind_of(run_.id_of(agent)).application, application.model,
                  application.explorer.state(), tasks_.fakes_of(agent), run_.world().now(),
                  run_.seed, application.largest_invented.value_or(0), fuel},
                 timers, watcher);
  run_.coverage.usage.steps += kCostOfStep * ahead.settled.steps;
  if (ahead.settled.end == entities::Settled::End::Endless)
    throw EntityModel::Violation(ahead.settled.endless_text(ahead.last_work));
  return ahead;
}

void EntityChecker::note_invented(const std::string& agent, std::string_view request) {
  std::optional<double>& largest = applications_.at(agent).largest_invented;
  largest = std::max(largest.value_or(0),
                     entities::largest_number_in(request, applications_.at(agent).schema));
}

void EntityChecker::show_calls(const std::string& agent,
                               std::span<const entities::OutsideCall> calls) {
  guard(agent, [&](Checked& application) {
    auto* const observer = dynamic_cast<entities::Observer*>(application.invariants.get());
    if (!observer) return;
    application.invariants->turn_of(run_.id_of(agent).value);
    observer->called_fakes(calls);
  });
}

/// `logged` is null for a read.
void EntityChecker::check_call(Checked& application, const cluster::Wiring& wiring,
                               std::string_view request, const cluster::Step& step,
                               const EntityModel::Step* logged) {
  using entities::Status;
  if (request.starts_with(entities::kRequestMark)) return;
  const auto reply = reply_in(step);
  if (!reply) throw EntityModel::Violation("a call got no reply: " + base::shown(request));
  // Whatever has parked a timeout was reported when it failed.
  const bool is_held_back =
      logged && !logged->observations.empty() &&
      logged->observations.back().outcome.obstacle == entities::Outcome::Obstacle::Timeout;
  if (reply->status == Status::Failed && !is_held_back &&
      !reply->text.ends_with(kExpectedException))
    throw EntityModel::Violation(
        fmt::format("the call {} failed: {}", base::shown(request), reply->text));
  const bool is_rejected = reply->status == Status::Invalid || reply->status == Status::NotFound;
  if (is_rejected) {
    run_.coverage.warnings[rejected_call_warning(wiring.plan.agent, reply->text)] = 1;
    if (!application.largest_invented) return;
  }
  const auto call = std::get<entities::Call>(entities::parse_call(request));
  const auto resolved = event_of(call, application.schema);
  const auto* const event = std::get_if<entities::Event>(&resolved);
  if (is_rejected && event) application.coverage.note_rejection(*event, reply->text);
  if (is_rejected) return;
  if (event && event->cause == entities::Event::Cause::Query &&
      reply->status != Status::Unavailable) {
    using End = entities::Outcome::End;
    application.coverage.note(
        application.schema, *event,
        {reply->status == Status::Refused ? End::Refused : End::Returned, reply->text});
  }
  if (!logged) return;
  has_refused_ |= reply->status == Status::Refused;
  has_returned_ |= reply->status == Status::Ok;
  if (event && event->cause == entities::Event::Cause::Call)
    application.model.check_reply(*logged, *event, call.idempotency_key, *reply,
                                  entities::Limits(wiring.agent.attributes).reply_lifetime);
}

/// A shard that gains or loses slots, or is resumed, must have all that the model has.
void EntityChecker::applied(const cluster::Machine& machine) {
  const cluster::Wiring& wiring = machine.wiring();
  if (!machine.is_keyed()) return;
  Frontier& frontier = groups_[wiring.group];
  if (machine.state().steps < frontier.steps || wiring.layout.version <= frontier.layout) return;
  frontier.layout = wiring.layout.version;
  if (machine.state().phase == cluster::Phase::New || wiring.plan.fenced || wiring.plan.paused ||
      wiring.plan.restored)
    return;
  guard(wiring.plan.agent, [&](Checked& application) {
    if (application.model.check_table(machine.table(), wiring.served_slots))
      ++run_.coverage.states["tables compared after a change of the layout"];
  });
}

void EntityChecker::backed_up(const std::string& agent, const EntityModel::Images& images,
                              base::Time began) {
  guard(agent, [&](const Checked& application) {
    application.model.check_backup(images, began);
    if (check_salvage_of_tables(images, run_.seed + inputs_.size()))
      ++run_.coverage.states["tables backed up and salvaged"];
  });
}

/// A wrong clock may make the time late, and so does a box of an earlier release.
void EntityChecker::restoring(const std::string& /*agent*/, std::uint64_t token) {
  if (!has_wrong_clock(run_) && run_.groups.layout().level == cluster::kLevels.max)
    exact_restores_.try_emplace(token, run_.world().now());
}

void EntityChecker::restored(const std::string& agent, std::uint64_t token,
                             const EntityModel::Images& images) {
  guard(agent, [&](Checked& application) {
    application.is_paused = true;
    const auto exact = exact_restores_.find(token);
    application.model.restore(
        images, run_.world().now(),
        exact == exact_restores_.end() ? std::nullopt : std::optional(exact->second));
    application.explorer.restore(application.model);
    if (std::ranges::any_of(application.model.partitions(),
                            [](const auto& each) { return !each.second.entries.empty(); }))
      ++run_.coverage.states["tables restored"];
    if (run_.world().traces_agents()) {
      observe::AgentEvent event{.kind = observe::AgentEvent::Kind::Fault,
                                .text = agent + " is restored from a backup"};
      run_.world().trace_agents({&event, 1});
    }
    if (auto* observer = dynamic_cast<entities::Observer*>(application.invariants.get())) {
      application.invariants->turn_of(run_.id_of(agent).value);
      observer->restored(application.model.states());
    }
  });
}

std::optional<std::string> EntityChecker::pending_in(const std::string& agent) const {
  if (!run_.groups.layout().spec.agents.contains(agent)) return std::nullopt;
  if (tasks_.has_late_attempt(agent)) return "a late attempt of a task has not run";
  return model_of(agent).pending();
}

std::optional<std::string> EntityChecker::pending() const {
  for (const auto& [agent, application] : applications_)
    if (const auto what = pending_in(agent)) return agent + ": " + *what;
  return std::nullopt;
}

bool EntityChecker::has_remaining_timers(const std::string& type) const {
  for (const auto& [agent, application] : applications_) {
    const auto* observer = dynamic_cast<const entities::Observer*>(application.invariants.get());
    if (!observer || !observer->wants_remaining_timers() || application.is_unjudged ||
        run_.grid.agents.at(run_.id_of(agent)).type != type)
      continue;
    for (const auto& [number, partition] : application.model.partitions())
      for (const auto& [event, timer] : partition.timers)
        if (event.method != entities::kForgetMethod) return true;
  }
  return false;
}

void EntityChecker::prepare_final_checks() {
  for (const auto& each : applications_) {
    const std::string& agent = each.first;
    auto* const observer = dynamic_cast<entities::Observer*>(each.second.invariants.get());
    if (!observer) continue;
    if (pending_in(agent) || has_unfinished_story_[agent]) {
      if (const auto names = observer->drop_final_checks(); !names.empty())
        run_.coverage.skipped[fmt::format("{}{}", kUnhealedFault, fmt::join(names, ", "))] = 1;
    } else if (observer->wants_remaining_timers() &&
               run_.groups.layout().spec.agents.contains(agent)) {
      guard(agent, [&](Checked& application) { run_aftermath(application, agent); });
    }
  }
}

LookaheadWatcher EntityChecker::watcher_of(Checked& application, const std::string& agent) {
  using Traced = observe::AgentEvent::Kind;
  const entities::Schema& schema = application.schema;
  agent::Promises& invariants = *application.invariants;
  auto& observer = dynamic_cast<entities::Observer&>(invariants);
  const auto trace = [this](std::vector<observe::AgentEvent> events) {
    if (run_.world().traces_agents()) run_.world().trace_agents(events);
  };
  const auto stop_if_violated = [&invariants] {
    if (invariants.violation()) throw EntityModel::Violation(*invariants.violation());
  };
  LookaheadWatcher watcher;
  watcher.on_timer = [&invariants, trace](base::Duration passed) {
    // A liveness check counts as met if it holds at any time.
    if (auto* liveness = dynamic_cast<agent::Liveness*>(&invariants)) liveness->eventually();
    trace({{Traced::Fault, "", "after the run",
            fmt::format("{:.3f} s have passed", std::chrono::duration<double>(passed).count())}});
  };
  watcher.on_step = [&, trace, stop_if_violated](const entities::Observation& seen,
                                                 std::string_view before) {
    if (seen.kind == entities::Observation::Kind::Handled && run_.world().traces_agents())
      trace(trace_handler(schema, seen, before, {}));
    show_step(application, agent, seen, application.model.version());
    stop_if_violated();
  };
  watcher.on_attempt = [&, trace, stop_if_violated](const entities::TaskAttempt& attempt,
                                                    const entities::AttemptRun& done,
                                                    const entities::FakeStates& before) {
    if (done.mistake.empty()) application.coverage.note(attempt.name, done.result);
    if (done.calls.empty()) return;
    trace(trace_attempt(schema, attempt, done.calls, before));
    invariants.turn_of(run_.id_of(agent).value);
    observer.called_fakes(done.calls);
    stop_if_violated();
  };
  watcher.passes_final_checks = [&observer] { return !observer.failing_final_check(); };
  return watcher;
}

void EntityChecker::run_aftermath(Checked& application, const std::string& agent) {
  using End = entities::Settled::End;
  auto& observer = dynamic_cast<entities::Observer&>(*application.invariants);
  const LookaheadResult ahead = settle(application, agent, entities::Timers::All,
                                       watcher_of(application, agent), run_.scenario.fuel);
  if (ahead.settled.end == End::Recurring) {
    run_.coverage.skipped[fmt::format("where timers kept recurring: the later states of {}",
                                      application.schema.shown(ahead.last_timer.value()).type)] = 1;
    if (observer.failing_final_check()) recurrence_ = ", " + ahead.settled.recurring_text();
  }
  if (ahead.settled.end != End::Unjudged) return;
  application.is_unjudged = true;
  std::vector<std::string> names = observer.drop_final_checks();
  names.emplace_back("that the work ends");
  run_.coverage
      .skipped[fmt::format("where {}: {}", entities::kUnjudgedWork, fmt::join(names, ", "))] = 1;
}

std::string EntityChecker::describe() const {
  if (applications_.empty()) return {};
  return "checked: handlers are deterministic and do not fail; sends, timers and results of tasks "
         "take effect once\n";
}

void EntityChecker::finish() {
  std::map<std::string, entities::HandlerCoverage> by_type;
  for (const auto& [agent, application] : applications_)
    by_type[run_.grid.agents.at(run_.id_of(agent)).type].add(application.coverage);
  for (const auto& [type, coverage] : by_type)
    run_.coverage.handlers[type] = cluster::encode(coverage);
  if (has_refused_ && !has_returned_ && !run_.has_few_calls)
    run_.coverage.warnings[entities::refused_calls_warning()] = 1;
}

}  // namespace ovid::service_sim
