#pragma once

// What Ovid needs from an application's code, in any language. A handler is a function from an
// entity's state and an event to its new state and effects. States, arguments and results are JSON,
// which only the handlers read.

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "agents/entities/tables.hpp"
#include "agents/entities/traceparent.hpp"
#include "ovid/agent/effects.hpp"
#include "ovid/base/severity.hpp"
#include "ovid/base/time.hpp"

namespace ovid::entities {

inline constexpr std::size_t kKeyBytesMax = 1024;
/// The limit for the names of types, methods and tasks.
inline constexpr std::size_t kNameBytesMax = 128;
/// The limit for each state, list of arguments and result.
inline constexpr std::size_t kJsonBytesMax = std::size_t{1} << 20;
/// The arguments of a timer are part of its identity, and so have a lower limit.
inline constexpr std::size_t kTimerArgumentsBytesMax = std::size_t{64} << 10;
/// The limit for the sum of one handler's sends, timers and tasks.
inline constexpr std::size_t kEffectsBytesMax = std::size_t{8} << 20;
/// The limit for the sum of one handler's changes to tables.
inline constexpr std::size_t kTableChangesBytesMax = std::size_t{8} << 20;
/// Each change counts this much, besides its entity, table, key and value.
inline constexpr std::size_t kTableChangeOverheadBytes = 16;
/// A larger state is slow to decode and to write at each step, and so gets a warning.
inline constexpr std::size_t kLargeStateBytes = std::size_t{64} << 10;
/// A longer reason of a refusal or a failure is shortened.
inline constexpr std::size_t kReasonBytesMax = 4096;
inline constexpr base::Duration kDelayMax = std::chrono::hours(24 * 365 * 100);

/// An open workflow's state may exceed kJsonBytesMax by this much, for small outcomes and entries.
inline constexpr std::size_t kWorkflowReserveBytes = std::size_t{3} << 19;
/// The names of a workflow's hidden handlers begin with this, which no author's method can.
inline constexpr char kHiddenMark = '#';
/// This hidden handler gets the outcome of each task and call that a workflow has started.
inline constexpr const char* kReplyMethod = "#reply";
/// This one deletes a workflow after its retention time. Tests do not wait for its timer.
inline constexpr const char* kForgetMethod = "#forget";

struct EntityId {
  std::string type;
  std::string key;

  static auto fields(auto& self) { return std::tie(self.type, self.key); }
  auto operator<=>(const EntityId&) const = default;
};
/// Words the violation of a limit of size.
std::string oversized(std::string_view what, std::size_t bytes, std::size_t limit);
/// Returns "Order/17", for people.
std::string text_of(const EntityId& entity);
/// Returns why this cannot be the key of an entity; empty if it can.
std::string key_objection(std::string_view key);

/// Types, methods and tasks have two names. Clients use `name`. Everything else uses `stored_name`,
/// which stays the same when the code renames something.
struct Schema {
  enum class Access : std::uint8_t { Internal, Public, Query };
  struct Method {
    std::string name;
    std::string stored_name;
    Access access = Access::Internal;
    /// Unless the method is internal, these are the JSON Schemas of its arguments by name, and of
    /// its result.
    std::string parameters{};
    std::string result{};
    std::string description{};  ///< from the code's documentation, if it has any
    /// The workflow itself replies to a call of this method, when it ends.
    bool starts_workflow = false;
  };
  struct Type {
    std::string name;
    std::string stored_name;
    std::vector<Method> methods{};
    std::string description{};
    bool is_workflow = false;
    std::optional<base::Duration> retention{};  ///< if the class of a workflow sets one

    const Method* method_named(std::string_view wanted) const;
  };
  struct Task {
    std::string name;
    std::string stored_name;
    base::Duration timeout{};       ///< After it, another attempt begins.
    std::uint32_t concurrency = 1;  ///< the most attempts of a shard that have not timed out
    /// The task gives up once this many of its attempts have failed, timed out or crashed.
    std::optional<std::uint32_t> attempts{};
    /// It also gives up this long after the step that has started it.
    std::optional<base::Duration> give_up_after{};
    /// Tests run its own body against fakes of outside services, and not a fake of the task.
    bool uses_fakes = false;
    /// The code states no concurrency, so timeouts may lower it; see adaptive_concurrency.hpp.
    bool is_adaptive = false;

    bool may_give_up() const { return attempts || give_up_after; }
  };
  /// A value that gets past a comparison in the code, such as 501 for `cents > 500`.
  struct Comparison {
    std::string name;          ///< of the variable or the field that is compared; may be empty
    std::string value;         ///< a number or a string, as JSON
    bool is_assigned = false;  ///< The code has this string elsewhere too, as it has a status.
  };

  const Type* type_named(std::string_view wanted) const;
  const Type* stored_type(std::string_view stored) const;
  const Method* stored_method(std::string_view type, std::string_view method) const;
  const Task* stored_task(std::string_view stored) const;
  /// These translate stored names for people, and return unknown ones as they are.
  EntityId shown(EntityId entity) const;
  std::string shown_method(std::string_view type, std::string_view method) const;
  std::string shown_task(std::string_view task) const;

  std::vector<Type> types{};
  std::vector<Task> tasks{};
  /// The numbers that occur in the application's code. Only tests use them, and the next three
  /// members.
  std::vector<double> constants{};
  std::vector<Comparison> comparisons{};
  std::vector<std::string> awaits{};  ///< the places of those in workflows, such as "trip.py:37"
  bool resumes_attempts = false;      ///< The library obeys TaskAttempt::resumptions.
  bool uses_utc = false;  ///< The local time of handlers is UTC, whatever the zone of their box.
};

/// What a shard keeps of an open workflow beside its state. No handler sees it.
struct Wait {
  std::string text;            ///< says what it waits for
  base::Duration unix_time{};  ///< of the step that has begun to wait
  /// The names of its run, and of the one that has started it (workflow_runs.hpp). 0 is no name.
  std::uint64_t run = 0;
  std::uint64_t parent_run = 0;
  TraceParent trace{};  ///< It comes from the start, and outlasts restarts.

  static auto fields(auto& self) { return std::tie(self.text, self.unix_time); }
  static auto added(auto& self) { return std::tie(self.run, self.parent_run, self.trace); }
};

/// Counts are indexed by it, so values are only appended.
enum class WorkflowOutcome : std::uint8_t { Returned, Refused, Cancelled, TimedOut, Terminated };

/// What a shard keeps of a finished workflow beside its state, from level 7 on. No handler sees it.
struct WorkflowEnd {
  static constexpr bool kIsOmittable = true;
  WorkflowOutcome outcome = WorkflowOutcome::Returned;
  base::Duration unix_time{};

  bool empty() const { return unix_time == base::Duration(); }
  static auto fields(auto& self) { return std::tie(self.outcome, self.unix_time); }
};

struct StoredState {
  std::uint32_t version = 0;  ///< of the code that has written it
  std::string json{};
  /// Two states of an entity with the same revision have the same tables, which are empty if it is
  /// 0. A host takes it from the partition's sequence, and state_after() from a hash.
  std::uint64_t revision = 0;
  Tables tables{};  ///< Their entries are records of their own.
  std::optional<Wait> wait{};
  /// The events that have reached a workflow, and have yet to run. They are sorted, and named like
  /// the members of a `first`. A host derives them for each handler (event_order.hpp).
  std::vector<std::string> pending{};
  WorkflowEnd end{};

  static auto fields(auto& self) { return std::tie(self.version, self.json); }
  static auto added(auto& self) { return std::tie(self.revision, self.wait, self.end); }
  bool operator==(const StoredState& other) const {
    return revision == other.revision && pending == other.pending && fields(*this) == fields(other);
  }
};

/// The workflow that awaits the outcome of a send, which is then a *call*.
struct ReplyAddress {
  EntityId entity;
  std::string context;  ///< a JSON array, whose items follow the outcome as arguments

  static auto fields(auto& self) { return std::tie(self.entity, self.context); }
  auto operator<=>(const ReplyAddress&) const = default;
};

/// A request to run one handler.
struct Event {
  enum class Cause : std::uint8_t { Call, Query, Send, Timer, Result };
  Cause cause = Cause::Call;
  EntityId entity{};
  std::string method{};
  /// A JSON array. A call or a query may instead have an object, with the arguments by name.
  std::string arguments{};
  std::optional<ReplyAddress> reply_to{};

  /// Returns whether a client waits for the reply.
  bool has_caller() const { return cause == Cause::Call || cause == Cause::Query; }
  static auto fields(auto& self) {
    return std::tie(self.cause, self.entity, self.method, self.arguments);
  }
  static auto added(auto& self) { return std::tie(self.reply_to); }
  auto operator<=>(const Event&) const = default;
};

struct Send {
  EntityId to;
  std::string method;
  std::string arguments;
  std::string context{};  ///< If this is not empty, it is that of the sender's ReplyAddress.

  /// Returns the event at the receiver.
  Event event(const EntityId& sender) const;
  static auto fields(auto& self) { return std::tie(self.to, self.method, self.arguments); }
  static auto added(auto& self) { return std::tie(self.context); }
  auto operator<=>(const Send&) const = default;
};

/// Replaces the entity's timer with this method and these arguments, compared as bytes.
struct TimerChange {
  std::string method;
  std::string arguments;
  std::optional<base::Duration> delay{};  ///< nullopt cancels it

  static auto fields(auto& self) { return std::tie(self.method, self.arguments, self.delay); }
  auto operator<=>(const TimerChange&) const = default;
};

/// A method that gets the end of a task as its first argument, followed by `context`.
struct Continuation {
  std::string method;
  std::string context;  ///< a JSON array

  static auto fields(auto& self) { return std::tie(self.method, self.context); }
  auto operator<=>(const Continuation&) const = default;
};

struct Task {
  std::string name;
  std::string arguments;
  std::optional<Continuation> then{};       ///< gets the result
  std::optional<Continuation> otherwise{};  ///< gets the reason of a refusal, or for giving up

  static auto fields(auto& self) {
    return std::tie(self.name, self.arguments, self.then, self.otherwise);
  }
  auto operator<=>(const Task&) const = default;
};

/// Removes the entity's tasks with this name and these arguments, compared by sorted_json().
struct TaskCancellation {
  std::string name;
  std::string arguments;
  /// A workflow names its one task by this position in its journal, and not by the arguments.
  std::optional<std::uint32_t> position{};

  bool covers(const std::string& task_name, const std::string& task_arguments,
              const std::optional<Continuation>& then) const;
  /// Returns whether this is the event by which a workflow would get the end of that task.
  bool covers_reply(const Event& event) const;
  static auto fields(auto& self) { return std::tie(self.name, self.arguments); }
  static auto added(auto& self) { return std::tie(self.position); }
  auto operator<=>(const TaskCancellation&) const = default;
};

/// The arguments of pending work, as earlier code has encoded them.
struct StoredArguments {
  /// The arguments of a continuation are its context, which follows the result of its task.
  enum class Use : std::uint8_t { Method, Continuation, Task };
  Use use = Use::Method;
  std::string type{};  ///< of the entity; unused for a task
  std::string name{};  ///< of the method or the task
  std::string json{};
};

struct LogLine {
  base::Severity severity = base::Severity::Info;
  std::string text{};
  bool is_traceback = false;  ///< Only the log needs this, so it is not encoded.

  static auto fields(auto& self) { return std::tie(self.severity, self.text); }
  auto operator<=>(const LogLine&) const = default;
};

/// What a handler has done. Unless it has returned, only `end`, `text`, `log`, `obstacle` and
/// `refusal_class` count.
struct Outcome {
  enum class End : std::uint8_t {
    Returned,
    Refused,  ///< by the application, on purpose
    NotYet,   ///< A query has no answer yet.
    Invalid,  ///< The method is unknown, or the arguments do not fit it.
    Failed,   ///< The handler has thrown, or the state does not decode.
  };
  /// Says why an entity cannot take an event yet. That may end without a change of the code.
  enum class Obstacle : std::uint8_t {
    None,
    FullQueue,
    Timeout,       ///< It follows a parked timeout, or is a timeout that follows another event.
    EarlierEvent,  ///< An earlier event could end the same wait.
    Suspension,    ///< The handler is Suspended (handler_runner.hpp).
    Capacity,      ///< The shard has no room for its effects.
  };
  End end = End::Returned;
  std::string text{};   ///< the result as JSON, or else the reason
  std::string state{};  ///< the new one; ignored after a query and a deletion
  /// After the step, the entity has no state, tables or timers, and gets no earlier task's result.
  bool deletes = false;
  std::vector<Send> sends{};
  std::vector<TimerChange> timers{};  ///< in order
  std::vector<Task> tasks{};
  std::vector<LogLine> log{};
  /// Cancellations for the tasks of earlier steps, which apply before `tasks` start.
  std::vector<TaskCancellation> cancellations{};
  std::vector<TableChange> table_changes{};  ///< in order
  /// A workflow has come to this await, which is a text for people; or to its end, if it is empty.
  std::optional<std::string> awaited{};
  /// The step only answers a workflow's call of a query, or passes on a refusal, which `text` then
  /// has. It neither creates its entity nor stores its state again.
  bool keeps_state = false;
  Obstacle obstacle = Obstacle::None;
  /// If a workflow has restarted, this counts the sends that its earlier runs have made.
  std::optional<std::uint32_t> sends_before_restart{};
  std::string refusal_class{};  ///< as in TaskResult
  bool is_replied = false;      ///< checked_outcome() has dealt with the event's `reply_to`.
  /// If a workflow has ended, this is its record from just before. Older libraries leave it empty.
  std::string final_record{};

  /// Returns whether `text` is the application's answer, which is a result or a refusal.
  bool is_answer() const { return end == End::Returned || end == End::Refused; }
  /// Returns whether a signal that has had this outcome should wait, if nobody gets its refusal.
  bool lacks_room() const { return end == End::Refused && obstacle == Obstacle::FullQueue; }
  static auto fields(auto& self) {
    return std::tie(self.end, self.text, self.state, self.deletes, self.sends, self.timers,
                    self.tasks, self.log);
  }
  static auto added(auto& self) {
    return std::tie(self.cancellations, self.table_changes, self.awaited, self.keeps_state,
                    self.obstacle, self.sends_before_restart, self.refusal_class,
                    self.final_record);
  }
  bool operator==(const Outcome&) const = default;
};

/// What a handler may ask for during its step.
class Environment {
 public:
  virtual ~Environment() = default;
  /// Returns the entity's elapsed time, which moves with it from shard to shard.
  virtual base::Duration now() = 0;
  virtual base::Duration unix_time() = 0;
  /// Returns a number below `count`, which is positive.
  virtual std::uint32_t choose(std::uint32_t count) = 0;
  /// Returns both times, for a handler that may not read them. If it does, call now() as well.
  virtual agent::StepTime peek_time() { return {unix_time(), now()}; }
  /// Returns the level of the shard. A handler must store nothing that a later level has added.
  virtual agent::Level level();
};

/// The states of the fakes of outside services as JSON, by name. An absent one has its defaults.
using FakeStates = std::map<std::string, std::string>;

/// In a search, other steps may run between two calls that an attempt makes to fakes.
struct Resumption {
  std::uint32_t calls = 0;  ///< After so many calls, the fakes have these states.
  FakeStates fakes{};
};

struct TaskAttempt {
  std::string id;  ///< equal in all attempts of a task, and never reused
  EntityId entity;
  std::string name;
  std::string arguments;
  std::uint32_t number = 1;
  base::Duration timeout{};
  bool has_crashed = false;  ///< An earlier attempt has ended a worker that ran nothing else.
  agent::Level level = 1;    ///< The result must have nothing that a later level has added.
  std::vector<Resumption> resumptions{};
  TraceParent trace{};
};

/// How an attempt has ended. A box of 0.5.0 takes each `end` after Failed for Failed.
struct TaskResult {
  enum class End : std::uint8_t {
    Returned,
    Refused,
    Failed,       ///< It has thrown or timed out.
    Unstorable,   ///< It has returned a value that cannot be stored.
    Crashed,      ///< It has ended a worker that ran nothing else.
    Interrupted,  ///< It was cut off, or has to wait, through no known fault of its own.
    Expired,      ///< This ends no attempt: a relay has found that `give_up_after` has passed.
  };
  End end = End::Returned;
  std::string text{};  ///< the result, or the reason of a refusal, as JSON; or else the error
  std::optional<base::Duration> retry_after{};  ///< replaces the back-off before the next attempt
  bool has_given_up = false;    ///< The refusal is Ovid's, and the work may have happened.
  std::string refusal_class{};  ///< Only the library of an awaiting workflow reads this.

  /// Returns whether `text` is the argument of a continuation.
  bool ends_task() const { return end == End::Returned || end == End::Refused; }
  /// Returns whether the task has done its work, and so must not be repeated.
  bool is_final() const { return ends_task() || end == End::Unstorable; }
  static auto fields(auto& self) { return std::tie(self.end, self.text); }
  static auto added(auto& self) {
    return std::tie(self.retry_after, self.has_given_up, self.refusal_class);
  }
  auto operator<=>(const TaskResult&) const = default;
};

/// One call that the body of a task has made to the fake of an outside service.
struct OutsideCall {
  std::string fake;
  std::string request;    ///< for people, such as `charge(450, "a-1")`
  std::string reply;      ///< for people: the result, or what the fake has raised
  std::string state;      ///< of the fake after the call, even if it has raised
  bool overlaps = false;  ///< Another call is still in progress, so no other step can come next.

  bool operator==(const OutsideCall&) const = default;
};

/// A whole attempt against fakes. An attempt that is cut off makes only the first of its calls.
struct AttemptRun {
  TaskResult result{};
  std::vector<OutsideCall> calls{};
  /// If this is not empty, the test fails with it: the body has opened a socket, for example.
  std::string mistake{};

  bool operator==(const AttemptRun&) const = default;
};

/// How a box starts the processes that run an application's handlers and tasks.
struct WorkerProgram {
  std::vector<std::string> command{};
  /// If this is not empty, each worker gets it, and loads its code from it.
  std::string sources{};
  /// The time for a start that keeps a serving box or its calls waiting.
  base::Duration start_timeout = std::chrono::seconds(10);
  base::Duration handler_deadline = std::chrono::seconds(10);  ///< unless an attribute sets it
  /// The worker decodes a client's arguments itself, and all JSON that it writes is well-formed.
  bool checks_json = false;
};

/// The code of one version of an application. A language binding implements it.
class Application {
 public:
  virtual ~Application() = default;
  virtual const Schema& schema() const = 0;
  /// Runs a handler, and waits for it. `state` is null if the entity has none. Call run_handler()
  /// instead. A box does not use this, but a HandlerRunner (handler_runner.hpp).
  virtual Outcome handle(const Event& event, const StoredState* state,
                         Environment& environment) = 0;
  /// Returns why this code cannot read the state or its tables; empty if it can. Call
  /// decoding_error_in_parts() instead.
  virtual std::string decoding_error(const EntityId& entity, const StoredState& state) = 0;
  /// Returns why this code cannot read the arguments; empty if it can, or cannot tell.
  virtual std::string arguments_error(const StoredArguments& /*arguments*/) { return {}; }
  /// Stands in for the task in simulations and searches. It fails if the task has no fake.
  virtual TaskResult fake(const TaskAttempt& attempt, Environment& environment) = 0;
  /// Runs the body of a task that has `uses_fakes`. Only the fakes use the environment.
  virtual AttemptRun run_with_fakes(const TaskAttempt& /*attempt*/, const FakeStates& /*fakes*/,
                                    Environment& /*environment*/) {
    return {.mistake = "the application has no fakes of outside services"};
  }
  /// Returns those of Schema::awaits that this process has reached.
  virtual std::vector<std::string> reached_awaits() { return {}; }
  virtual WorkerProgram worker() const { return {}; }
};

/// Continues a sentence about an entity whose state is larger than kLargeStateBytes.
std::string large_state_warning(std::size_t bytes);
/// Returns the state that a handler leaves which has returned without deleting its entity. It is
/// for models, which keep the tables of each entity apart.
StoredState state_after(StoredState before, const Outcome& outcome, std::uint32_t version);
/// Like Application::decoding_error(), for tables of any size.
std::string decoding_error_in_parts(Application& application, const EntityId& entity,
                                    StoredState state);

/// Applies the limits to what a task has returned or thrown. A result that is too large becomes
/// End::Unstorable, and a reason or an error is shortened.
TaskResult checked_result(TaskResult result);
/// Returns the refusal with this reason, which may be any text.
TaskResult refusal(std::string_view reason, std::string refusal_class = {});
/// Returns the refusal that ends a task which gives up. `error` is empty if no attempt has ended.
TaskResult giving_up(std::uint32_t failures, std::string_view error);

/// Returns the first argument of kReplyMethod.
std::string reply_of(const TaskResult& end);
/// A call gets the same reply as a task with this end.
Send reply_to_caller(const ReplyAddress& caller, const TaskResult& end);
/// These return the position in the journal that the context of a call, or a `#reply`, refers to.
std::optional<std::size_t> position_in(std::string_view context);
std::optional<std::size_t> replied_position(const Event& reply);

/// Returns the event that the end of a task causes, or nullopt if the entity has not asked for one.
std::optional<Event> event_after(const EntityId& entity, const Task& task,
                                 const TaskResult& result);

}  // namespace ovid::entities
