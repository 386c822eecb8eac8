#include "platform/os/releases.hpp"

#include <string>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>

#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

std::filesystem::path directory_with(const std::filesystem::path& service_file) {
  std::error_code ignored;
  return std::filesystem::absolute(service_file, ignored).parent_path();
}

/// The install.sh of release 0.5.0 puts the code beside the service file, and leaves the link to
/// the current release as it is. Only that script writes an `environment` without a comment.
bool was_installed_without_releases(const std::filesystem::path& directory) {
  std::string environment;
  read_file(directory / "environment", environment, 1 << 20);
  return environment.starts_with("BOX=") && environment.find('#') == std::string::npos;
}

}  // namespace

std::filesystem::path code_directory(const std::filesystem::path& service_file) {
  std::filesystem::path directory = directory_with(service_file);
  std::error_code error;
  std::filesystem::path release =
      std::filesystem::canonical(directory / kReleasesDirectory / kCurrentRelease, error);
  return error || was_installed_without_releases(directory) ? std::move(directory)
                                                            : std::move(release);
}

HeldCode::HeldCode(const std::filesystem::path& service_file)
    : service_directory_(directory_with(service_file)), directory_(code_directory(service_file)) {
  if (directory_ == service_directory_) return;
  lock_ = disk::Descriptor(open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock_) flock(lock_.number(), LOCK_SH);
}

}  // namespace ovid::app
