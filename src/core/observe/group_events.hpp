#pragma once
// Events about the replication groups of a service. See link_events.hpp for what each event has.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "ovid/base/severity.hpp"
#include "ovid/base/time.hpp"

namespace ovid::observe {

/// One replica, once a second while there is a subscriber. Counters start with its process.
struct GroupFigures {
  static constexpr std::string_view kName = "figures_of_group";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  /// The upper bounds of `within`, in seconds.
  static constexpr std::array kCommitBounds{0.00025, 0.001, 0.0025, 0.01, 0.025, 0.1, 0.25, 1.0};
  std::string group;  ///< "kv", or "kv/shard2"
  bool leads = false;
  bool has_leader = false;
  bool votes = false;
  std::uint64_t applied = 0;  ///< log slots
  std::uint64_t lag = 0;      ///< log slots behind the most advanced replica that is reachable
  std::uint64_t bytes = 0;    ///< of the agent's durable state
  std::uint64_t leader_changes = 0;
  std::uint64_t commits = 0;
  base::Duration commit_time{};                              ///< of all commits
  std::array<std::uint64_t, kCommitBounds.size()> within{};  ///< commits, cumulative
  std::uint64_t disk = 0;          ///< of its box: 0 healthy, 1 slow, 2 blocked
  bool failing = false;            ///< `ovid status` reports a problem of the agent
  std::uint64_t failed_steps = 0;  ///< while it has led
  std::uint64_t discarded = 0;     ///< counts the messages lost to a limit while it has led
  std::uint64_t time_ahead_s = 0;  ///< of the group's Unix time, against its voters' wall clocks
  bool paused = false;
  bool hosts_entities = false;  ///< It leads a running shard of an application, and has the rest.
  std::uint64_t entities = 0;
  std::uint64_t timers = 0;
  std::uint64_t tasks = 0;
  std::uint64_t parked = 0;
  std::uint64_t backlog_bytes = 0;
  std::uint64_t oldest_task_s = 0;
  std::uint64_t timer_lag_s = 0;
  std::uint64_t limits_reached = 0;
  std::uint64_t backlog_capacity = 0;
  std::uint64_t parked_bytes = 0;
  std::uint64_t parked_capacity = 0;
  std::uint64_t idempotency_bytes = 0;
  std::uint64_t idempotency_capacity = 0;
  std::uint64_t used_bytes = 0;  ///< A replica of a store has this and `capacity` too.
  std::uint64_t capacity = 0;

  std::string_view role() const { return leads ? "leader" : votes ? "follower" : "learner"; }
  template <typename F>
  void fields(F&& f) const {
    f("group", group), f("leads", leads), f("has_leader", has_leader), f("votes", votes);
    f("applied", applied), f("lag", lag), f("bytes", bytes), f("leader_changes", leader_changes);
    f("commits", commits), f("commit_ms", commit_time);
    f("within_250us", within[0]), f("within_1ms", within[1]), f("within_2500us", within[2]);
    f("within_10ms", within[3]), f("within_25ms", within[4]), f("within_100ms", within[5]);
    f("within_250ms", within[6]), f("within_1s", within[7]), f("disk", disk);
    f("failing", failing), f("failed_steps", failed_steps);
    f("time_ahead_s", time_ahead_s), f("paused", paused), f("hosts_entities", hosts_entities);
    f("entities", entities), f("timers", timers), f("tasks", tasks), f("parked", parked);
    f("backlog_bytes", backlog_bytes), f("oldest_task_s", oldest_task_s);
    f("limits_reached", limits_reached);
    f("backlog_capacity", backlog_capacity), f("parked_bytes", parked_bytes);
    f("parked_capacity", parked_capacity), f("idempotency_bytes", idempotency_bytes);
    f("idempotency_capacity", idempotency_capacity);
    f("used_bytes", used_bytes), f("capacity", capacity), f("discarded", discarded);
    f("timer_lag_s", timer_lag_s);
  }
  bool operator==(const GroupFigures&) const = default;
};

}  // namespace ovid::observe
