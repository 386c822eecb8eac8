#pragma once

// What is wrong with a grid, in a form that can be compared between two surveys. The text of a
// problem may change from one second or release to the next, but its identity does not.

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::app {

enum class ProblemKind : std::uint8_t {
  Unfounded,
  Unreachable,   ///< A box does not reply.
  Box,           ///< A box reports a problem of its own, such as a gateway that cannot listen.
  Worker,        ///< A box cannot start a worker.
  Disconnected,  ///< A box replies, but lacks its grid or some of its peers.
  Disk,
  Outage,     ///< A group does not serve.
  NotVoting,  ///< A replica has no vote yet, or lacks data.
  Replica,    ///< A replica reports a problem of its own.
  Version,    ///< Code has failed its trial start, or a group is switching.
  Paused,
  Capacity,
  Agent,  ///< An agent runs, but keeps failing.
  Method,
  Parked,
  Task,  ///< The attempts of a task function fail. Only a rollout looks for this.
};
/// These stand for the kinds in `ovid status --json`.
inline constexpr std::array<std::string_view, 16> kProblemKindNames{
    "unfounded", "unreachable", "box",     "worker",  "disconnected", "disk",
    "outage",    "not_voting",  "replica", "version", "paused",       "capacity",
    "agent",     "method",      "parked",  "task"};

/// The members that do not apply to the kind are empty.
struct ProblemId {
  ProblemKind kind = ProblemKind::Unfounded;
  std::string box{};
  std::string agent{};
  std::string part{};  ///< a shard, a method, a task function, a capacity, a worker or a gateway

  auto operator<=>(const ProblemId&) const = default;
};

struct Problem {
  ProblemId id{};
  std::string text{};
  std::string remedy{};     ///< if the text does not have it
  bool is_warning = false;  ///< It leaves the service healthy, but a rollout must not cause it.
  std::uint64_t count = 1;  ///< Problems with one identity add up, and more of them is worse.
};
using Problems = std::vector<Problem>;

}  // namespace ovid::app
