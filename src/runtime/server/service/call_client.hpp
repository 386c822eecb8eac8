#pragma once

// Calls the agents of a running service through any of its boxes, for `ovid call` and for Python.

#include <memory>
#include <string>
#include <variant>

#include "replication/cluster/layout/calls.hpp"

namespace ovid::app {

class GridClient;

/// Keeps its connections between calls. Used by one thread at a time.
class CallClient {
 public:
  /// Does not connect yet. Throws base::CannotStart if the file, the key or the box is invalid.
  explicit CallClient(const std::string& service_file, const std::string& key_file = "",
                      std::string only_box = "");
  ~CallClient();

  /// Executes the request at most once. Fails within 3 s if the agent is unavailable; `timeout`
  /// limits how long an available agent may take to reply.
  cluster::Result call(const std::string& agent, const std::string& request,
                       base::Duration timeout = cluster::Calls::kReplyTimeout);
  /// Returns whether the agent is an application, or why no box can say. It asks a box only about
  /// types of a language binding.
  std::variant<bool, std::string> is_application(const std::string& agent);
  /// Lends out the connections, for other requests between two calls.
  GridClient& grid() { return *grid_; }

 private:
  std::string choose_box(const std::string& agent, base::Time deadline);
  /// Removes the `traceparent` of a call to an application, unless the grid's level allows it.
  std::string fit_to_level(const std::string& agent, const std::string& request);
  cluster::Result call_box(const std::string& agent, const std::string& request,
                           base::Duration timeout);

  const std::unique_ptr<GridClient> grid_;
  const std::string only_box_;
  std::string box_;
  bool has_tracing_ = false;      // A level never falls.
  base::Time box_valid_until_{};  // later calls choose again
};

}  // namespace ovid::app
