#pragma once

// An application as its checks see it: the states of its entities, their pending work, and the
// calls so far. It has no shards, lanes or relays. The explorer steps one, and a checker of a
// simulation rebuilds one from observations. The simulator also compares one with the real host
// (verify/sim/service/checkers/explorer_model.hpp).

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "agents/entities/check/timer_order.hpp"
#include "agents/entities/observation.hpp"

namespace ovid::entities {

/// A value. Copies share their items, which never change.
class ApplicationState {
 public:
  /// The items are sorted in this order.
  enum class Kind : std::uint8_t {
    Entity,
    Message,
    Task,
    Timer,
    Fake,  ///< the state of the fake of an outside service, whose name is the type of `entity`
    // Only the explorer has the next three, and checks do not see them.
    LateAttempt,  ///< a task that has ended or was cancelled, and of which an attempt may still
                  ///< come
    Counter,
    Order,  ///< what is known of the order of an entity's timers
    Call,
  };

  /// Keeps the runs of a workflow apart, as the host does with names (workflow_runs.hpp). A run
  /// takes the least number that no unanswered call has, so that a loop has a finite number of
  /// states.
  struct Runs {
    std::uint32_t own =
        0;  ///< of a workflow's open run, or of the run that a call or a reply is for
    std::uint32_t parent = 0;
    std::vector<std::uint32_t> unanswered{};  ///< counts the calls by run, without trailing zeros

    void restart();
    void count_call();
    void count_reply(std::uint32_t run);
    static auto fields(auto& self) { return std::tie(self.own, self.parent, self.unanswered); }
    auto operator<=>(const Runs&) const = default;
  };

  /// A part of an attempt, after which the explorer has let other steps run.
  struct Stretch {
    FakeStates fakes{};        ///< when it began
    std::uint32_t calls = 0;   ///< of the attempt, when it ended
    std::uint64_t digest = 0;  ///< of the replies to those calls

    static auto fields(auto& self) { return std::tie(self.fakes, self.calls, self.digest); }
    auto operator<=>(const Stretch&) const = default;
  };

  /// All names are stored names.
  struct Item {
    Kind kind = Kind::Entity;
    EntityId entity{};   ///< the receiver or the owner
    std::string name{};  ///< of the method or the task
    std::string json{};  ///< the arguments, or the state of an entity
    EntityId sender{};   ///< of a message
    /// A task loses both of these when its entity is deleted. A workflow's call has the first.
    std::optional<Continuation> then{};
    std::optional<Continuation> otherwise{};
    std::string reply{};  ///< to a call, as text_of() writes it
    std::string idempotency_key{};
    std::uint32_t version = 0;   ///< of an entity's state
    std::uint64_t revision = 0;  ///< stands for `tables`; see StoredState
    Tables tables{};
    /// The value of a counter, or the attempts that a task has made against fakes.
    std::uint32_t count = 0;
    /// What tells the ids of equal tasks apart. It is 0 until an attempt has depended on the id.
    std::uint32_t ordinal = 0;
    bool lacks_room = false;  ///< This signal waits for the next step of its workflow.
    bool has_waited = false;  ///< It has lacked room before, and so is no longer in flight.
    Runs runs{};
    std::vector<Stretch> stretches{};  ///< of a task's or a late attempt that has begun
    TimerOrder order{};

    // The remaining members depend on the schedule, and are not compared.
    std::uint64_t sequence = 0;
    base::Duration due{};  ///< of a timer, or the end of a finished workflow's retention
    /// Handlers::number_of() and Handlers::name_of() keep their results here.
    mutable std::uint32_t number = 0;
    mutable std::string move_name{};
    mutable std::uint64_t hash = 0;  ///< digest() keeps its result here.

    static Item of(EntityId entity, StoredState state);
    /// Returns the event of a message or a timer.
    Event event() const;
    /// Returns a hash of the compared members.
    std::uint64_t digest() const;
    StoredState stored_state() const { return {version, json, revision, tables}; }
    static auto fields(auto& self) {
      return std::tie(self.kind, self.entity, self.name, self.json, self.sender, self.then,
                      self.otherwise, self.reply, self.idempotency_key, self.version, self.revision,
                      self.count, self.ordinal, self.lacks_room, self.has_waited, self.runs,
                      self.stretches, self.order);
    }
  };
  using Items = std::span<const std::shared_ptr<const Item>>;

  ApplicationState() = default;
  /// The messages of each pair of entities must be oldest first.
  explicit ApplicationState(std::vector<Item> items);
  /// The same, but it shares the items.
  static ApplicationState sharing(std::vector<std::shared_ptr<const Item>> items);

  /// Performs an observed step. A handler that has not returned changes nothing, except that the
  /// refusal of a call is recorded. Timers get the sequence numbers after those of the tasks.
  void apply(const Observation& observation, std::uint32_t version);
  /// Gives each fake the state that the last of these calls to it has left.
  void apply(std::span<const OutsideCall> calls);
  /// Updates the order of the entity's timers, after apply(). See TimerOrder::follow().
  void order_timers(const Observation& handled, std::optional<base::Duration> now);
  /// Empties a finished workflow, just before apply() starts its key again.
  void forget(const EntityId& workflow);
  void add(Item item);
  /// Lets one of the messages wait, in its place, until its receiver's state changes.
  void hold(const Item& signal);
  /// Removes one of items().
  void remove(const Item& item);

  /// The order is by kind and entity. The messages of one pair of entities, and the calls of one
  /// entity, are oldest first. Nothing else in the order depends on the schedule.
  Items items() const { return items_; }
  Items items(Kind kind) const;
  /// Returns null if the entity has no state.
  const Item* state_of(const EntityId& entity) const;
  /// Returns the messages, tasks, timers and late attempts that can be next, in an order that equal
  /// states share. It includes the timers for which may_fire() is false.
  std::vector<const Item*> moves() const;
  bool may_fire(const Item& timer) const;
  /// Returns whether this is a workflow's timeout, and a signal that has waited could end the wait.
  bool is_held_back(const Item& timer) const;
  /// Returns the state that the event's handler gets. `message` is the event's item, if it has one.
  std::optional<StoredState> state_for(const Event& event, const Item* message) const;
  /// Returns the outcome of one of the messages, if a host would not run its handler. That is so
  /// for a reply to another run, and for a signal that must not pass a waiting one of its sender.
  std::optional<Outcome> outcome_without_handler(const Item& message, const Schema& schema) const;
  /// If the event would start a finished workflow whose class sets a retention, this returns when
  /// that ends.
  std::optional<base::Duration> end_of_retention(const Event& event, const Schema& schema) const;
  std::size_t backlog() const { return items(Kind::Message).size() + items(Kind::Task).size(); }
  /// Returns a hash of the entities, their pending work and the fakes, without any deadline.
  std::uint64_t digest() const;
  FakeStates fake_states() const;
  /// Returns the most messages that one entity has in flight to another.
  std::uint32_t longest_queue() const;

 private:
  const Item* find(Kind kind, const EntityId& entity) const;
  /// Returns StoredState::pending.
  std::vector<std::string> waiting_signals(const EntityId& workflow, const Item* except) const;
  void remove_first(const auto& matches);
  void remove_timer(const EntityId& entity, const std::string& method,
                    const std::string& arguments);
  /// `named` is the run that the step's message is for.
  void add_effects(const Observation& handled, Runs& runs, std::uint32_t named);
  /// Gives the entity its state after a handler that has returned.
  void store(const Observation& handled, Runs runs, std::uint32_t version);
  static void mark(std::shared_ptr<const Item>& signal, bool lacks_room);
  void remove_entity(const EntityId& entity);

  std::vector<std::shared_ptr<const Item>> items_;
};

/// A part of a state that a check has read. An empty `type` or `method` stands for all. No
/// check sees the messages and timers of a workflow's hidden handlers.
struct Reading {
  ApplicationState::Kind kind = ApplicationState::Kind::Entity;
  std::string type{};
  std::string method{};
  std::optional<bool> is_refused{};  ///< of calls

  bool covers(const ApplicationState::Item& item) const;
  auto operator<=>(const Reading&) const = default;
};

/// Returns whether both items are messages, from one entity to one other.
bool share_queue(const ApplicationState::Item& one, const ApplicationState::Item& other);

}  // namespace ovid::entities
