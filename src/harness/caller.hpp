#pragma once

// A simulated client of one agent, at one box.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "compat/json/kvs/store_history.hpp"
#include "harness/checkers.hpp"
#include "harness/group_checker.hpp"

namespace ovid::app {

/// What the callers of a run share.
struct CallLog {
  GroupChecker& checker;
  sim::Coverage& coverage;
  StoreHistory history{};  ///< of calls to key-value stores
  std::int64_t moment = 0;
  std::map<std::string, std::vector<std::string>> unread{};  ///< by store: reads of all other keys
};

/// Lives as long as the process of its box. Borrows `calls` and `log`.
class Caller {
 public:
  Caller(cluster::Calls& calls, CallLog& log, const AgentKind& kind,
         const WorkloadContext& context);
  Caller(const Caller&) = delete;

  /// Makes the next calls unless some are open; if `resting`, only the final ones.
  void act(bool resting);
  /// A final call that still needs a reply.
  std::optional<std::string> unanswered() const;

 private:
  struct Open {
    std::string request;
    std::int64_t id;
    std::string expected{};  // if no earlier call of the burst has failed
  };

  void call(const std::string& request, std::string expected = {});
  void pipeline();
  void complete(const cluster::Result& result);

  cluster::Calls& calls_;
  CallLog& log_;
  const WorkloadContext context_;
  const std::string agent_;
  const bool is_store_;
  TerminalWorkload workload_;
  base::ClientId client_;
  std::deque<Open> open_;
  bool failed_ = false;  // since the last act()
};

/// Whether the simulator calls this agent from outside.
bool has_callers(const config::Configuration& service, config::PhysicalId agent,
                 const AgentKind& kind);

}  // namespace ovid::app
