#include "app/commands/sim/sim_recording.hpp"

#include <csignal>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>
#include <unistd.h>

#include "app/commands/sim/report.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {

SimRecording::SimRecording(const std::string& path, std::uint64_t seed,
                           const record::Inputs& inputs)
    : is_kept_(!path.empty()) {
  std::signal(SIGXFSZ, SIG_IGN);  // a file that may not grow any more is a failure like others
  try {
    file_ = is_kept_ ? disk::make_recording(path)
                     : disk::make_next_recording(std::filesystem::temp_directory_path(),
                                                 fmt::format("ovid-seed-{}", seed));
  } catch (const std::system_error& error) {
    failure_ = error.what();
  }
  record::Writer writer(record::kNobody, 0, output());
  writer.write_inputs(inputs);
  writer.finish();
}

SimRecording::~SimRecording() {
  if (file_ && !is_kept_) unlink(file_->path.c_str());
}

void SimRecording::append(std::string_view piece) {
  if (!failure_.empty()) return;
  try {
    disk::append(*file_, piece);
  } catch (const std::system_error& error) {
    failure_ = error.what();
  }
}

std::string SimRecording::tell(RunReport& report) {
  if (!failure_.empty()) return fmt::format("  no recording: {}\n", failure_);
  is_kept_ = true;
  return recording_lines(file_->path, report);
}

std::string recording_lines(const std::string& path, RunReport& report) {
  const std::string draw = fmt::format("{} draw {} -o run.html", own_program(), shell_word(path));
  report.fields.update({{"recording", path}, {"picture", draw}});
  return fmt::format("  recording: {}\n  picture: {}\n", path, draw);
}

}  // namespace ovid::app
