#pragma once
// The file with the recording of a simulated run.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/record/writer.hpp"
#include "platform/disk/recordings.hpp"

namespace ovid::app {

class RunReport;

/// A failure ends the recording and not the run.
class SimRecording {
 public:
  /// If the path is empty, the file is one of the temporary files, and is removed again unless it
  /// was told to somebody. The recording begins with the inputs of the run.
  SimRecording(const std::string& path, std::uint64_t seed, const record::Inputs& inputs);
  ~SimRecording();
  SimRecording(const SimRecording&) = delete;
  SimRecording& operator=(const SimRecording&) = delete;

  /// For the simulator; refers to this object.
  record::Writer::Output output() {
    return [this](std::string_view piece) { append(piece); };
  }
  /// Indented lines for people: where it is and the command that draws it, or why there is none.
  std::string tell(RunReport& report);

 private:
  void append(std::string_view piece);

  bool is_kept_;
  std::optional<disk::Recording> file_;
  std::string failure_;
};

/// Indented lines with the path of a recording, and the command that draws it.
std::string recording_lines(const std::string& path, RunReport& report);

}  // namespace ovid::app
