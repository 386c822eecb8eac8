#pragma once

// What a box has counted of the calls that it took from clients, since its process started. It is
// part of the box's status, and no replica or probe depends on it.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "ovid/base/time.hpp"

namespace ovid::entities {

/// How a call has ended for its client. Figures are indexed by it, so values are only appended.
enum class CallOutcome : std::uint8_t {
  Ok,
  Refused,
  NotYet,
  Invalid,
  NotFound,
  Conflict,
  NotExecuted,
  Failed,
  Unknown,
};
inline constexpr std::array<std::string_view, 9> kCallOutcomeNames{
    "ok",       "refused",      "not_yet", "invalid", "not_found",
    "conflict", "not_executed", "failed",  "unknown"};

/// The upper bounds of the buckets of latency. A last bucket has no bound.
inline constexpr std::array<std::int64_t, 15> kLatencyBoundsUs{
    500,     1'000,   2'500,     5'000,     10'000,    25'000,     50'000,    100'000,
    250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000, 30'000'000};

/// This name stands for all types and methods that the box's code does not offer to clients.
inline constexpr std::string_view kUnknownMethod = "(unknown)";

struct CallCounts {
  std::vector<std::uint64_t> outcomes = std::vector<std::uint64_t>(kCallOutcomeNames.size());
  /// Each call is in one bucket.
  std::vector<std::uint64_t> buckets = std::vector<std::uint64_t>(kLatencyBoundsUs.size() + 1);
  base::Duration latency{};  ///< the sum over all calls

  /// A box of another release may send lists of other lengths.
  void decoded() {
    outcomes.resize(kCallOutcomeNames.size());
    buckets.resize(kLatencyBoundsUs.size() + 1);
  }
  static auto fields(auto& self) { return std::tie(self.outcomes, self.buckets, self.latency); }
  bool operator==(const CallCounts&) const = default;
};

/// Whether a method is failing is judged by this many of its latest runs.
inline constexpr std::size_t kJudgedRuns = 10;
/// Only this many of them may be failures of one entity, so that repeating a call proves nothing.
inline constexpr std::size_t kJudgedFailuresPerEntity = 2;

/// A call whose handler has returned, refused or failed.
struct HandlerRun {
  base::Duration age{};
  std::uint16_t entity = 0;  ///< a hash of the key, which is too short to reveal it
  bool has_failed = false;
  std::uint64_t code = 0;  ///< identifies the code that has failed; 0 if that is unknown

  static auto fields(auto& self) {
    return std::tie(self.age, self.entity, self.has_failed, self.code);
  }
};

struct MethodFigures {
  CallCounts counts{};
  std::vector<HandlerRun> runs{};  ///< the latest, within the two limits above
  std::uint64_t streak = 0;        ///< the failures since the handler last worked
  std::string error{};             ///< of the latest failure, shortened
  base::Duration error_age{};
  bool is_hanging = false;  ///< It has exceeded its deadline so often that it was suspended.

  static auto fields(auto& self) {
    return std::tie(self.counts, self.runs, self.streak, self.error, self.error_age);
  }
  static auto added(auto& self) { return std::tie(self.is_hanging); }
};

struct ApplicationFigures {
  std::uint32_t version = 0;         ///< of the box's code
  std::vector<std::string> types{};  ///< of the entities in that code
  /// The methods that have been called, by names such as "Order.place".
  std::map<std::string, MethodFigures> methods{};
  std::string time_zone{};  ///< of the handlers, such as "+01:00/+02:00" for January and July

  static auto fields(auto& self) { return std::tie(self.version, self.types, self.methods); }
  static auto added(auto& self) { return std::tie(self.time_zone); }
};

/// The replies of an HTTP gateway, by status.
using ReplyCounts = std::map<int, std::uint64_t>;

struct Traffic {
  std::map<std::string, ApplicationFigures> applications{};  ///< by agent
  std::map<std::string, ReplyCounts> gateways{};

  static auto fields(auto& self) { return std::tie(self.applications, self.gateways); }
};

}  // namespace ovid::entities
