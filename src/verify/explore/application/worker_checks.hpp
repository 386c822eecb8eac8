#pragma once

// Gives the applications of type "worker:PROGRAM" what `ovid sim` and `ovid explore` need: the
// checks and the workload that the program declares (docs/internals/worker-protocol.md), and a test
// of its handlers' determinism.

#include <cstdint>
#include <memory>
#include <string>

#include "agents/entities/application.hpp"
#include "agents/entities/story.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::workers {
class WorkerApplication;
}

namespace ovid::explore {

/// The command's report, which implements the functions of ApplicationChecks with these names.
struct FailureReport {
  void (*give_up)(const std::string& problem);  ///< It does not return.
  void (*set_traceback)(const std::string& text);
};

/// Returns the number that tells this caller from the others of its run.
std::uint64_t caller_number(const app::WorkloadContext& context);
/// The result is empty unless the program declares a workload. Throws base::CannotStart.
decltype(app::AgentKind::calls) workload_of(std::shared_ptr<workers::WorkerApplication> code,
                                            FailureReport report);

/// Returns the kind whose loader provides all "worker:" types. If there is an `obstacle`, each load
/// fails with it.
app::AgentKind checked_worker_kinds(FailureReport report, std::string obstacle = {});

/// Reads the JSON of a reply to `story`. Throws nlohmann::json::exception if it is malformed.
std::shared_ptr<const entities::Story> read_story(const std::string& reply,
                                                  const entities::Schema& schema);

}  // namespace ovid::explore
