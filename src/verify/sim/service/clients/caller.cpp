#include "verify/sim/service/clients/caller.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "agents/entities/observation.hpp"
#include "agents/entities/workload.hpp"
#include "agents/kinds/service_spec.hpp"
#include "agents/kvs/store_operation.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "replication/config/topology.hpp"
#include "runtime/gateways/protocol/zmq_sessions.hpp"
#include "verify/sim/service/checkers/entity_checker.hpp"
#include "verify/sim/service/clients/checked_calls.hpp"
#include "verify/sim/service/clients/http_client.hpp"
#include "verify/sim/service/faults/late_handlers.hpp"

namespace ovid::service_sim {
namespace {

constexpr base::Duration kSlotLatenessMax = std::chrono::milliseconds(500);
constexpr int kCallRetriesMax = 3;
/// The calls of a story that remain after the planned slots have slots from this one on.
constexpr std::size_t kFirstLateSlot = 100'000'000;

/// The many later calls of a default workload would repair most states that fail a final check, so
/// every fourth seed makes only 2 to 8.
std::uint64_t calls_max_of(const ServiceRun& run, config::PhysicalId agent,
                           const app::TerminalWorkload& workload) {
  const auto* checks = dynamic_cast<const entities::Observer*>(run.invariants_of(agent).get());
  const bool is_short = run.seed % 4 == 3 && workload.next.target<entities::DefaultCalls>() &&
                        checks && checks->checks_short_runs();
  return is_short ? 2 + run.seed / 4 % 7 : std::numeric_limits<std::uint64_t>::max();
}

bool has_callers(const Run& run, config::PhysicalId agent) {
  return app::has_callers(run.grid, agent, run.kind_of(agent));
}

}  // namespace

bool is_checked_store(const Run& run, config::PhysicalId agent) {
  return run.kind_of(agent).type.protocol == config::kStoreProtocol && has_callers(run, agent);
}

class Callers::Caller final : public Client {
 public:
  /// `planned` is null for a store, which is called at the ticks of the box.
  Caller(Callers& all, SimulatedBox& box, config::PhysicalId id, Planned* planned)
      : all_(all),
        run_(all.run_),
        box_(box),
        own_context_(planned ? std::nullopt : std::optional(run_.new_context(id))),
        context_(planned ? *planned->context : *own_context_),
        agent_(run_.grid.agents.at(id).name),
        is_store_(is_checked_store(run_, id)),
        planned_(planned),
        workload_(planned ? planned->workload : own_workload_),
        calls_(run_, box, [this] { read_replies(); }),
        gateway_(calls_, agent_, [this](const std::string& warning) { run_.fail(warning); }) {
    const app::AgentKind& kind = run_.kind_of(id);
    if (!workload_)
      workload_ = kind.calls ? kind.calls(context_) : app::TerminalWorkload{context_.unique};
    calls_max_ = calls_max_of(run_, id, *workload_);
    if (const auto* const calls = workload_->next.target<entities::StoryCalls>())
      story_ = &all_.stories_.try_emplace(agent_, SharedStory{calls->story}).first->second;
    if (story_) note_story();
    if (run_.find<HttpChecker>()->covers(agent_))
      http_.emplace(run_, box, calls_, agent_,
                    [this](const cluster::Result& result) { complete(result); });
  }
  Caller(const Caller&) = delete;
  ~Caller() override {
    calls_.detach();
    for (const Open& each : open_) retry_later(each);
    if (story_ && !open_.empty()) story_->is_waiting = false;
  }

  void tick() override {
    if (story_ && run_.world().idle() && is_free()) continue_story(std::nullopt);
    if (story_) return;
    if (auto& due = all_.retries_[agent_]; !due.empty() && is_free() && !run_.world().idle()) {
      const Retry retry = std::move(due.front());
      due.pop_front();
      ++run_.coverage.states["call repeated with its idempotency key"];
      return call_alone(retry.request, retry.further);
    }
    if (!is_free() || (planned_ && !run_.world().idle())) return;
    gateway_.run();  // ends the session
    failed_ = false;
    began_ = all_.moment;
    if (run_.world().idle()) {
      idle_since_ = std::min(idle_since_, run_.world().now());
      if (run_.world().now() < idle_since_ + workload_->final_delay) return;
      for (std::string& read : std::exchange(all_.final_reads_[agent_], {}))
        workload_->final_lines.push_back(std::move(read));
      for (const std::string& request : workload_->final_lines) call(request);
      workload_->next = nullptr;
    } else if (is_store_ && context_.random(6) == 0) {
      pipeline();
    } else if (const auto request = workload_->next ? workload_->next() : std::nullopt) {
      call(*request);
    }
    gateway_.run();
    read_replies();  // refusals
  }

  bool intercept(const agent::Event& event, agent::Effects& /*effects*/) override {
    const auto* timer = std::get_if<agent::Timer>(&event);
    if (!timer || timer->id != agent::kTurnEnd) return false;
    if (planned_) follow_plan();
    if (http_) http_->send();
    return false;
  }

  void turn_ended() override {
    if (http_) http_->receive();
  }

  std::optional<std::string> pending() const override {
    if (auto what = http_ ? http_->pending() : std::nullopt) return what;
    if (const auto next =
            story_ && box_.serves(agent_) ? next_of_story(std::nullopt) : std::nullopt)
      return fmt::format("{} does not answer \"{}\"", agent_, base::shown(next->request));
    if (workload_->final_lines.empty() || !box_.serves(agent_)) return std::nullopt;
    return fmt::format("{} does not answer \"{}\"", agent_,
                       base::shown(workload_->final_lines.front()));
  }

 private:
  struct Open {
    std::string request;
    std::string expected;                    // if no earlier call of the pipeline has failed
    std::optional<std::size_t> operation{};  // in the history
    int retries = 0;
  };

  bool is_free() const { return open_.empty() && box_.serves(agent_); }

  /// Wakes the box also for the slots that a reduction leaves out, so that its timing stays.
  void follow_plan() {
    if (!workload_->next || run_.world().idle()) return;
    const base::Duration now = run_.world().now().time_since_epoch();
    for (std::size_t& next = planned_->passed; next < planned_->slots.size(); ++next) {
      const CallSlot& slot = planned_->slots[next];
      if (slot.at > now) return run_.world().wake_at({box_.number}, base::Time(slot.at));
      if (now <= slot.at + kSlotLatenessMax && is_free()) use_slot(slot.number);
    }
  }

  std::size_t late_slot(std::size_t position) const {
    return kFirstLateSlot + (position << 16 | context_.agent.value);
  }

  /// Returns the story's call for a planned slot, or for the time after those. A reduction may
  /// leave calls out.
  std::optional<entities::Story::Next> next_of_story(std::optional<std::size_t> slot) const {
    const auto& kept = run_.scenario.reduction.calls;
    if (!kept) return story_->story->next(story_->progress);
    for (const sim::CallId& id : *kept) {
      if (id.request < story_->progress.position || id.slot != slot.value_or(late_slot(id.request)))
        continue;
      auto next = story_->story->next({id.request, story_->progress.results});
      if (next && next->position == id.request) return next;
    }
    return std::nullopt;
  }

  /// A call is repeated, at any box, until it has a reply.
  void continue_story(std::optional<std::size_t> slot) {
    auto next = story_->is_waiting ? std::nullopt : next_of_story(slot);
    if (!next) return;
    story_->is_waiting = true;
    story_->progress.position = next->position;
    add_idempotency_key(next->request, next->position);
    const sim::CallId id{slot.value_or(late_slot(next->position)), next->position};
    if (std::ranges::none_of(run_.coverage.usage.calls,
                             [&](const auto& each) { return each.id.slot == id.slot; }))
      note_call(id, next->request);
    call_alone(next->request, 0);
  }

  void complete_in_story(const cluster::Result& result) {
    story_->is_waiting = false;
    if (result.outcome != cluster::Outcome::Replied) return;
    entities::StoryCoverage& covered = run_.find<EntityChecker>()->story_coverage(agent_);
    covered.note_reply(*story_->story, story_->progress.position, result.text);
    story_->progress =
        story_->story->after(story_->progress, story_->progress.position, result.text);
    covered.note_skipped(*story_->story, story_->progress);
    run_.world().note_progress();
    note_story();
  }

  void note_story() const {
    run_.find<EntityChecker>()->note_story(agent_, next_of_story(std::nullopt).has_value());
  }

  void note_call(const sim::CallId& id, const std::string& request) {
    run_.coverage.usage.calls.push_back({id, run_.world().now().time_since_epoch(),
                                         fmt::format("call {}: {}", agent_, base::shown(request))});
  }

  void use_slot(std::size_t slot) {
    if (story_) return continue_story(slot);
    if (all_.calls_made_[agent_] >= calls_max_) {
      run_.has_few_calls = true;
      return;
    }
    sim::CallId id{slot, planned_->requests};
    if (const auto& kept = run_.scenario.reduction.calls) {
      const auto found = std::ranges::lower_bound(*kept, slot, {}, &sim::CallId::slot);
      if (found == kept->end() || found->slot != slot) return;
      id = *found;
    }
    auto* const invented = workload_->next.target<entities::DefaultCalls>();
    if (invented) invented->renews_entities = run_.find<EntityChecker>()->starts_workflows(agent_);
    std::optional<std::string> request;
    for (; planned_->requests <= id.request; ++planned_->requests)
      if (!(request = workload_->next())) return;
    if (!request) return;
    if (invented) run_.find<EntityChecker>()->note_invented(agent_, *request);
    ++all_.calls_made_[agent_];
    const bool has_key = add_idempotency_key(*request, slot);
    note_call(id, *request);
    call_alone(*request, has_key ? kCallRetriesMax : 0);
  }

  /// Returns whether the request has a key afterwards. That does not depend on the faults.
  bool add_idempotency_key(std::string& request, std::size_t slot) const {
    if (!run_.kind_of(run_.id_of(agent_)).application) return false;
    auto parsed = entities::parse_call(request);
    auto* const call = std::get_if<entities::Call>(&parsed);
    if (!call) return false;
    if (!call->idempotency_key.empty()) return true;
    if (!story_ && base::text_hash("idempotency", run_.seed + slot) % 4 == 0) return false;
    call->idempotency_key = fmt::format("{}{}", story_ ? "ovidStory" : "k", slot);
    request = text_of(*call);
    return true;
  }

  void call_alone(const std::string& request, int retries) {
    gateway_.run();  // ends the session
    call(request);
    open_.back().retries = retries;
    gateway_.run();
    read_replies();
  }

  void retry_later(const Open& done) {
    if (done.retries > 0) all_.retries_[agent_].push_back({done.request, done.retries - 1});
  }

  void report_unanswered(const std::string& request) {
    if (run_.world().has_had_fault() || !run_.coverage.usage.message_faults.empty() ||
        has_had_worker_fault(run_) || run_.scenario.specs.size() > 1)
      return;
    if (run_.scenario.requires_replies)
      return run_.fail(fmt::format("{} left \"{}\" unanswered, although there was no fault", agent_,
                                   base::shown(request)));
    const std::string text = agent_ +
                             " left calls unanswered for 3 s, although there was no fault; "
                             "--require-replies makes that a failure";
    run_.coverage.warnings[base::warning("unanswered-calls", text)] = 1;
  }

  /// Checks a client's order on a key, and spreads data over all slots.
  void pipeline() {
    const std::string key = context_.unique();
    call("get " + key, agents::text_for_people("none"));
    call("put " + key + " first");
    call("put " + key + " second");
    call("get " + key, "second");
    all_.final_reads_[agent_].push_back("get " + key);
  }

  void call(const std::string& request, std::string expected = {}) {
    open_.push_back({request, std::move(expected)});
    if (auto operation =
            is_store_ ? operation_of(agents::read_typed_request(request)) : std::nullopt) {
      operation->key += " of " + agent_;
      operation->client = box_.number;
      operation->invoked = ++all_.moment;
      open_.back().operation = all_.history.invoke(*std::move(operation));
    }
    http_ ? http_->call(request) : gateway_.receive("dealer", {request});
  }

  void read_replies() {
    using Gateway = gateways::ZmqSessions;
    gateway_.flush([this](const std::string& /*client*/, const Gateway::Frames& reply) {
      const auto outcome = reply.size() == 1       ? cluster::Outcome::Replied
                           : reply[1] == "unknown" ? cluster::Outcome::Unknown
                                                   : cluster::Outcome::NotExecuted;
      complete({outcome, std::string(reply.back())});
      return Gateway::Sent::Yes;
    });
    if (gateway_.can_run()) gateway_.run();
  }

  void complete(const cluster::Result& result) {
    const Open done = std::move(open_.front());
    open_.pop_front();
    const bool replied = result.outcome == cluster::Outcome::Replied;
    const bool succeeded = replied && !result.text.starts_with("the store is full");
    if (done.operation && succeeded) {
      const bool found = result.text != agents::text_for_people("none");
      all_.history.complete(*done.operation, ++all_.moment,
                            found ? history::Value(result.text) : std::nullopt,
                            result.text == agents::text_for_people("ok"));
    } else if (done.operation && result.outcome != cluster::Outcome::Unknown) {
      all_.history.fail(*done.operation);
    }
    failed_ |= !succeeded || all_.restored_at > began_;
    if (!failed_ && !done.expected.empty() && result.text != done.expected)
      run_.fail(fmt::format("{} reordered pipelined calls: \"{}\" returned \"{}\"", agent_,
                            done.request, result.text));
    if (replied) ++run_.coverage.operations;
    if (story_) complete_in_story(result);
    if (done.retries > 0 && (!replied || run_.random(8) == 0)) retry_later(done);
    if (planned_ && result.outcome == cluster::Outcome::Unknown) report_unanswered(done.request);
    if (!workload_->next && (replied || !workload_->awaits_replies))
      std::erase(workload_->final_lines, done.request);
  }

  Callers& all_;
  ServiceRun& run_;
  SimulatedBox& box_;
  const std::optional<app::WorkloadContext> own_context_;
  const app::WorkloadContext& context_;
  const std::string agent_;
  const bool is_store_;
  Planned* const planned_;
  std::optional<app::TerminalWorkload> own_workload_;
  std::optional<app::TerminalWorkload>& workload_;
  SharedStory* story_ = nullptr;
  CheckedCalls calls_;
  gateways::ZmqSessions gateway_;
  std::optional<HttpClient> http_;  // If it is set, gateway_ gets no requests.
  std::deque<Open> open_;
  std::uint64_t calls_max_ = 0;  // of all callers of the agent together
  base::Time idle_since_ = base::kNever;
  bool failed_ = false;     // since the last tick
  std::int64_t began_ = 0;  // the moment of that tick
};

Callers::Callers(ServiceRun& run) : run_(run) {
  for (const auto& [id, plan] : run.grid.agents)
    if (has_callers(run, id) && !is_checked_store(run, id))
      for (const auto& [name, box] : run.scenario.boxes)
        planned_[{box, id}].context.emplace(run.new_context(id));
  auto slots = plan_calls(run.scenario, planned_.size(), run.seed);
  std::size_t next = 0;
  for (auto& [key, caller] : planned_) caller.slots = std::move(slots[next++]);
}

void Callers::started(SimulatedBox& box) {
  for (const auto& [id, plan] : run_.grid.agents) {
    if (!has_callers(run_, id)) continue;
    Planned* const planned = is_checked_store(run_, id) ? nullptr : &planned_.at({box.number, id});
    box.add(std::make_unique<Caller>(*this, box, id, planned));
  }
}

std::string Callers::describe() const {
  return run_.scenario.requires_replies ? "checked: without faults, every call is answered\n" : "";
}

void Callers::finish() {
  if (auto what = history.violation()) run_.fail(*std::move(what));
}

}  // namespace ovid::service_sim
