#pragma once

// What a Process runs in the place of an application's agent. Its steps are those of the entities:
// a call, the oldest message from one entity to another, a timer, or an attempt of a task. Entities
// cannot observe restarts or duplicates, so those are no steps. A failed attempt is one only if the
// task uses fakes of outside services, which can observe it.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/entities/call.hpp"
#include "agents/entities/check/settle.hpp"
#include "core/observe/agent_event.hpp"
#include "replication/cluster/machine/instance.hpp"
#include "verify/explore/application/attempt_ends.hpp"
#include "verify/explore/application/handlers.hpp"
#include "verify/explore/model.hpp"

namespace ovid::explore {

/// A value, which borrows its model.
class ApplicationProcess {
 public:
  using Item = entities::ApplicationState::Item;

  /// The code path of a step, as far as its effects show it.
  struct Branch {
    entities::EntityId entity{};
    /// This covers the method or task, its end, its next await, and the names of its effects.
    std::uint64_t hash = 0;
    std::uint64_t attempt = 0;  ///< a hash of how an attempt has gone
  };

  ApplicationProcess(const Model& model, Index agent, std::uint64_t seed)
      : model_(model),
        actor_(model.agents[agent]),
        seed_(seed),
        is_old_(actor_.previous != nullptr) {}

  /// Takes a start, the delivery of a call, or a timer whose id is the sequence number of one of
  /// the state's moves. The step fails if a handler throws, or if its event would be parked. Before
  /// the upgrade it then only has no effect, because the new code may be the repair.
  cluster::Step run(const agent::Event& event, agent::StepTime time, cluster::Chooser& chooser);
  /// Switches to the current code. The step fails if that cannot read the state of an entity.
  cluster::Step upgrade(agent::StepTime time, cluster::Chooser& chooser);
  /// Replaces the state by one whose items have sequence numbers below kFirstLoadedSequence.
  void load(entities::ApplicationState state, bool is_old);
  static constexpr std::uint64_t kFirstLoadedSequence = std::uint64_t{1} << 31;

  const entities::ApplicationState& state() const { return state_; }
  /// Describes the last step. Its `has_chosen` leaves out what the step's chooser has decided.
  const entities::Settleable::Taken& taken() const { return taken_; }
  /// Returns the branch of the last step.
  const Branch& branch() const { return branch_; }
  enum class Effect : std::uint8_t { None, OnlyReturns, ChangesState, StartsWork, Fails };
  struct DryRun {
    Effect effect = Effect::None;
    std::optional<std::string> refusal{};  ///< as in entities::refusal_in()
    std::string result{};                  ///< empty unless the handler has returned
  };
  /// Runs the handler of a public method or a query, and discards its outcome.
  DryRun try_call(const entities::Call& call, base::Duration now) const;
  /// The calls so far count only if checks read them, and deadlines only `with_deadlines`.
  std::string comparable_state(bool with_deadlines) const;

  /// If set, it gets the events of all steps. Those of a call do not name its caller.
  std::vector<observe::AgentEvent>* trace = nullptr;

 private:
  class Turn;

  void call(Turn& turn, const agent::Delivery& request);
  /// Fires a workflow's timeout that is overdue, as a box does before any other event for it.
  bool fire_expired_timeout(Turn& turn, const entities::EntityId& entity);
  void take(Turn& turn, const Item& item);
  /// `task` is an open task or a late attempt.
  void attempt(Turn& turn, const Item& task);
  AttemptPosition position_of(const Item& task);
  /// Fails the turn if the attempt cannot be tested, and warns if it can only fail.
  void check_attempt(Turn& turn, const Item& task, const std::vector<entities::AttemptRun>& runs,
                     bool has_ends);
  /// Replaces the task by `begun`, whose attempt has made the calls of `end`.
  void preempt(Item begun, const AttemptEnd& end, entities::FakeStates fakes);
  void end_task(Turn& turn, const Item& task, const entities::TaskResult& result, bool gives_up);
  /// Keeps a task that is no longer open as a late attempt, if it has an attempt left.
  void allow_late_attempt(const Item& task);
  /// Returns the value of a counter, and adds `increment` to it.
  std::uint32_t count(const Item& counted, std::uint32_t increment);
  /// Returns whether the event starts the key of a finished workflow again.
  bool forgets(Turn& turn, const entities::Event& event);
  /// Runs a handler and applies its outcome, or fails the turn. `message` is the item of a send.
  entities::Reply handle(Turn& turn, const entities::Observation& step,
                         const Item* message = nullptr);
  entities::Reply apply(Turn& turn, entities::Observation step, entities::Outcome given,
                        const Item* message);
  /// Runs the default queries of this entity, or of all if it is null.
  /// `is_open` says that the entity is an open workflow, whose result needs no query.
  void run_queries(Turn& turn, const entities::EntityId* entity, bool is_open = false);
  void trace_handler(const entities::Observation& step) const;
  void trace_attempt(const Item& task, const AttemptEnd& end,
                     const entities::TaskResult& result) const;
  Handlers& code() const { return *actor_.code(is_old_); }
  /// The current code names and numbers all items.
  Handlers& names() const { return *actor_.handlers; }

  const Model& model_;
  const Actor& actor_;
  const std::uint64_t seed_;
  bool is_old_;
  entities::ApplicationState state_;
  std::uint64_t next_sequence_ = 1;
  entities::Settleable::Taken taken_;
  Branch branch_;
  base::Duration unix_time_at_start_{};
};

}  // namespace ovid::explore
