#pragma once
// `ovid metrics`: serves what running nodes tell to Prometheus.

#include <string>

#include "app/commands/monitor/feed_choice.hpp"

namespace ovid::app {

struct MetricsOptions {
  FeedChoice feeds;
  std::string host = "127.0.0.1";  ///< a name or a numeric address, without brackets
  int port = 9600;
};

void declare_metrics(CLI::App& metrics, MetricsOptions& options);

/// Until a signal ends the process. Throws CannotStart, also if this program was built without
/// prometheus-cpp.
int run_metrics(const MetricsOptions& options);

}  // namespace ovid::app
