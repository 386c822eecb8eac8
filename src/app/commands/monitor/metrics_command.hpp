#pragma once
// `ovid metrics`: serves what running nodes tell to Prometheus.

#include "app/commands/monitor/feed_choice.hpp"

namespace ovid::app {

struct MetricsOptions {
  FeedChoice feeds;
  int port = 9600;  ///< of 127.0.0.1
};

void declare_metrics(CLI::App& metrics, MetricsOptions& options);

/// Until a signal ends the process. Throws CannotStart, also if this program was built without
/// prometheus-cpp.
int run_metrics(const MetricsOptions& options);

}  // namespace ovid::app
