#pragma once
// What agents do, in their authors' terms. The simulator, real boxes and the explorer produce these
// events; traces, recordings (core/record/agent_events.hpp) and sequence diagrams
// (analysis/view/sequence.hpp) are made from them.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/base/time.hpp"

namespace ovid::observe {

/// A step is one event that begins it, followed by its consequences at the same agent. All strings
/// may contain any bytes; whoever shows them escapes them.
struct AgentEvent {
  /// Recordings store these numbers, so new kinds come last.
  enum class Kind : std::uint8_t {
    // These begin a step.
    Start,    ///< any but the agent's first is a restart; `peer` may list its boxes
    Deliver,  ///< `text` arrives from `peer`; a second delivery of one `id` is a repetition
    Call,     ///< the request `text` arrives from the caller `peer`
    Timer,    ///< the timer named `text` fires
    Input,    ///< anything else, such as "reaches 0 of node2"
    // Consequences.
    Send,    ///< `text` leaves for `peer`; one event for each receiver
    Reply,   ///< `text` answers the call `id` of `peer`
    Change,  ///< the field `peer` now has the value `text`
    Note,    ///< a line of the agent's log, or what it does if `peer` has a verb
    // Outside of steps.
    Crash,      ///< the agent has failed or lost its box; `text` may say why
    Lose,       ///< the message `id` from `peer` to `agent` will never arrive
    Fault,      ///< such as "node1 is isolated"; `agent` is empty; `peer` may be a heading
    Violation,  ///< the check that failed; `agent` may be empty
    // As the caller `peer` sees a call of `agent`; optional. Histories are made of these.
    Invoke,   ///< it makes the request `text`
    Return,   ///< it gets the reply `text`
    Refuse,   ///< it learns that the call had no effect, for the reason `text`
    Abandon,  ///< it gives up; the call may have an effect
  };

  Kind kind = Kind::Note;
  std::string agent{};  ///< one lifeline, whatever its replicas: "node1", "kv/shard2"
  std::string peer{};
  std::string text{};
  /// Pairs a Send with its Deliver or Lose, and a Call with its Reply. Sends with equal ids are
  /// paired in order, so a hash of sender, receiver and contents will do.
  std::uint64_t id = 0;
  std::optional<base::Duration> at{};  ///< since the run began; none in a run without time
  /// If not 0: the same in the events of one step, whichever replica reports them.
  std::uint64_t step = 0;

  bool begins_step() const { return kind <= Kind::Input; }
  bool is_consequence() const { return kind >= Kind::Send && kind <= Kind::Note; }
  bool operator==(const AgentEvent&) const = default;
};

/// "start", "deliver" ...; "?" for a number that is no kind.
std::string_view text_of(AgentEvent::Kind kind);

/// Turns the events of one run into printable lines: "node1 -> node2 Prepare(ballot=(3, 1))". Lines
/// begin with the time, or else with the number of the step.
class AgentTrace {
 public:
  /// For whole steps, in order.
  std::vector<std::string> lines_of(std::span<const AgentEvent> events);

 private:
  std::string describe(const AgentEvent& event);

  std::uint64_t steps_ = 0;
  std::set<std::string> started_;
  std::map<std::uint64_t, std::uint64_t> undelivered_;  // sends, by id
};

std::vector<std::string> trace_of(std::span<const AgentEvent> events);

}  // namespace ovid::observe
