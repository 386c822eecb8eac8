#pragma once

// The releases of a deployed service. `install.sh` puts the code of each in a directory of its own,
// so that a running box keeps its files when the next release is installed.

#include <filesystem>

#include "platform/disk/descriptor.hpp"

namespace ovid::app {

/// This directory, beside the service file, contains the releases.
inline constexpr const char* kReleasesDirectory = "ovid-releases";
/// This symbolic link, among the releases, names the one that a starting box runs.
inline constexpr const char* kCurrentRelease = "current";

/// Returns the absolute directory from which a process that starts now loads the code of this
/// service file: that of the current release if there is one, and otherwise that of the file.
std::filesystem::path code_directory(const std::filesystem::path& service_file);

/// The directory from which a loader takes its code. If that is a release, `install.sh` does not
/// prune it while this object lives.
class HeldCode {
 public:
  HeldCode() = default;
  explicit HeldCode(const std::filesystem::path& service_file);

  const std::filesystem::path& directory() const { return directory_; }
  /// This differs from directory() only if that is a release.
  const std::filesystem::path& service_directory() const { return service_directory_; }

 private:
  std::filesystem::path service_directory_;
  std::filesystem::path directory_;
  disk::Descriptor lock_;
};

}  // namespace ovid::app
