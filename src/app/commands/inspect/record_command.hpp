#pragma once
// `ovid record`: makes a recording of what running nodes publish. A node that records itself
// (node_recording.hpp) loses less, but has to be started that way.

#include <string>

#include "app/commands/monitor/feed_choice.hpp"

namespace ovid::app {

struct RecordOptions {
  FeedChoice feeds;
  std::string output = "run.ovr";
  double seconds = 0;  ///< 0: until a signal
};

void declare_record(CLI::App& record, RecordOptions& options);

/// Records until SIGINT or SIGTERM, or for so long. Standard error says what the recording cannot
/// contain. Exit status 0, or 1 if there was nothing to listen to.
int run_record(const RecordOptions& options);

}  // namespace ovid::app
