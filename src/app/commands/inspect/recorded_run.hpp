#pragma once
// The recordings that a command line names, read as one run.

#include <string>
#include <variant>
#include <vector>

#include "core/record/reader.hpp"
#include "platform/disk/recordings.hpp"

namespace ovid::app {

class RecordedRun {
 public:
  /// Files, and folders with files *.ovr. If one of them cannot be read or is no recording, throws
  /// base::CannotStart or std::system_error with its name.
  explicit RecordedRun(const std::vector<std::string>& paths);
  RecordedRun(const RecordedRun&) = delete;
  RecordedRun& operator=(const RecordedRun&) = delete;

  const record::Run& operator*() const { return std::get<record::Run>(run_); }
  const record::Run* operator->() const { return &**this; }

 private:
  const std::vector<disk::FileBytes> contents_;  // what the run refers to
  const std::variant<record::Run, std::string> run_;
};

/// "0.001234 node 0 peer 2 records_sent: sent record 7, 12 bytes"; seconds since `beginning`.
std::string line_of(base::NodeId node, const record::Entry& entry, observe::WallTime beginning,
                    const observe::Names& names = {});

/// When the first process began. Times are counted from there.
observe::WallTime beginning_of(const record::Run& run);

}  // namespace ovid::app
