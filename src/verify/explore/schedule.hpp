#pragma once

// A sequence of steps, and its form as a file (docs/testing/explore.md). A step names its message
// or timer by contents, so it still means something after other steps or the agents have changed.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "verify/explore/choices.hpp"
#include "verify/explore/model.hpp"

namespace ovid::explore {

enum class Action : std::uint8_t {
  Start,  ///< all agents start, and then reach each other
  StartDisconnected,
  Deliver,
  Lose,
  Call,
  Timer,
  Restart,
  Disconnect,  ///< the sender of a channel is told that it does not reach the receiver
  Connect,
  Crash,        ///< for good
  Receive,      ///< An entity of an application gets a message from another.
  EndTask,      ///< An entity gets the result of a task, or an attempt against fakes fails.
  LateAttempt,  ///< An attempt reaches the fakes after its task has ended.
  Wait,         ///< The clock jumps.
  Upgrade,      ///< The applications switch from their previous code to the current one.
};

inline bool is_message(Action action) {
  return action == Action::Deliver || action == Action::Lose;
}

/// Whether it takes a message or a task of an application. The final checks wait for those.
inline bool is_work(Action action) {
  return action == Action::Receive || action == Action::EndTask;
}

/// Whether it takes one of Process::timers().
inline bool is_pending(Action action) {
  return action == Action::Timer || action == Action::LateAttempt || is_work(action);
}

/// Whether its subject is an agent.
inline bool is_local(Action action) {
  return is_pending(action) || action == Action::Restart || action == Action::Crash;
}

/// Returns whether it has no subject.
inline bool is_global(Action action) {
  return action == Action::Start || action == Action::StartDisconnected || action == Action::Wait ||
         action == Action::Upgrade;
}

struct Step {
  Action action = Action::Start;
  Index subject = 0;   ///< the channel, the caller or the agent
  std::string text{};  ///< the message, raw or as its receiver describes it; the request; the timer
  std::uint16_t port = 0;
  Options choices{};  ///< The choices that the agents make in it.
  // Set by an Execution, for shrinking:
  std::uint32_t id = 0;      ///< with one, a call takes its request from the workload again
  std::uint32_t sender = 0;  ///< the id of the step that has sent the message
  /// Of a parsed line: its text together with what looks like a comment or like padding, longest
  /// first. Files of release 0.3.0 do not escape those.
  std::vector<std::string> readings{};
  /// An application's reply to a call, on one line. A file provides it, and so does an Execution
  /// that is traced or that varies a story.
  std::string reply{};
};

struct Schedule {
  std::uint64_t seed = 1;  ///< of the agents' and the workloads' random numbers
  std::vector<Step> steps{};
  bool settles = false;  ///< then the system runs without faults, and the final checks follow
  /// Or else: the steps from this position on repeat for ever. If there are none, it is stuck.
  std::optional<std::size_t> cycle{};
};

std::string_view text_of(sim::Delivery network);
/// "caller1" ..., over all agents.
std::string caller_name(Index caller);
/// One printable line: "deliver node1 -> node2 Prepare(ballot=(3, 1))". A second has its choices.
std::string text_of(const Model& model, const Step& step);
std::string text_of(const Model& model, const Schedule& schedule);

/// The network that a file names.
sim::Delivery network_of(std::string_view file);
/// Whether a file needs Model::orders_timers.
bool orders_timers(std::string_view file);
/// Returns the Model::attempts that a file needs, if it names a valid number.
std::optional<std::uint32_t> attempts_in(std::string_view file);
/// Returns the Model::preemptions that a file needs. Those of release 0.6.0 name none, and need 0.
std::uint32_t preemptions_in(std::string_view file);
/// The schedule, or an error that names the line.
std::variant<Schedule, std::string> parse_schedule(const Model& model, std::string_view file);

}  // namespace ovid::explore
