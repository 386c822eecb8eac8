#pragma once

// Counts the calls of an application on the box that takes them from clients. Only there are their
// whole latency and their unknown outcomes seen. The memory is bounded by the schema, whatever
// clients send.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/entities/call_figures.hpp"
#include "replication/cluster/layout/calls.hpp"

namespace ovid::entities {

struct Event;
struct Schema;

/// A box has one for each application, and uses it on the loop's thread.
class CallMeter {
 public:
  struct Settings {
    const Schema& schema;
    std::uint32_t version;
    std::function<base::Time()> now;
    /// Returns a value for HandlerRun::code. It is called only after a failure.
    std::function<std::uint64_t()> running_code;
  };

  explicit CallMeter(Settings settings);

  /// `hanging` has the stored type and name of each method that the breakers report as hanging.
  ApplicationFigures figures(
      const std::vector<std::pair<std::string, std::string>>& hanging = {}) const;
  /// Records a handler on this box that has exceeded its deadline, because its caller has probably
  /// given up by then. This counts as a failed run, but not as a call. An event without a caller is
  /// recorded only if its method `is_suspended` for all entities.
  void record_timeout(const Event& event, std::string_view error, bool is_suspended = false);

 private:
  friend class MeteredCall;

  struct Run {
    base::Time at{};
    HandlerRun run{};  // without its age
  };
  struct Method {
    std::string name{};
    bool is_query = false;
    bool is_called = false;
    CallCounts counts{};
    std::vector<Run> runs{};  // oldest first
    std::uint64_t streak = 0;
    std::string error{};
    base::Time failed_at{};

    void add(const Run& latest);
  };

  /// Only the public methods and the queries are known, unless it `includes_internal`.
  Method& method_named(std::string_view type, std::string_view method,
                       bool includes_internal = false);
  void record_failure(Method& method, std::uint16_t entity, std::string_view error) const;

  const Settings settings_;
  std::vector<std::vector<Method>> methods_;  // in the order of the schema
  Method unknown_{std::string(kUnknownMethod)};
};

/// One call, from its start until it is counted. It borrows its meter, and does nothing without
/// one.
class MeteredCall {
 public:
  MeteredCall() = default;
  /// `text` is a call (call.hpp), or any other bytes.
  MeteredCall(CallMeter* meter, std::string_view text);

  /// These stop the clock. A call that is then replaced by its repetition is never counted.
  void end(const cluster::Result& result);
  void end(CallOutcome outcome, std::string_view error = {});
  /// Counts the call, unless that has happened. If it has not ended, its outcome is unknown.
  void count();

 private:
  CallMeter* meter_ = nullptr;  // null once the call is counted
  CallMeter::Method* method_ = nullptr;
  std::uint16_t entity_ = 0;
  bool has_ended_ = false;
  CallOutcome outcome_ = CallOutcome::Unknown;
  base::Time began_at_{};
  base::Duration latency_{};
};

}  // namespace ovid::entities
