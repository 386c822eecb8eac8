#pragma once

// `ovid restore` replays logged calls in its own process, so one that has killed or hung a box does
// the same to it. This names the call when a signal ends the process.

#include <csignal>
#include <map>
#include <memory>

#include "replication/cluster/layout/settings.hpp"

namespace ovid::app {

/// One at a time. Handles the signals until it is destroyed.
class FatalCallReporter {
 public:
  FatalCallReporter();
  ~FatalCallReporter();
  FatalCallReporter(const FatalCallReporter&) = delete;
  FatalCallReporter& operator=(const FatalCallReporter&) = delete;

  /// The replay must keep it up to date.
  static std::shared_ptr<cluster::DeathRecord> record();

 private:
  std::map<int, struct sigaction> replaced_;
};

}  // namespace ovid::app
