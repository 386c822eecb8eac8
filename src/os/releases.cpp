#include "os/releases.hpp"

#include <system_error>
#include <utility>

namespace ovid::app {

std::filesystem::path code_directory(const std::filesystem::path& service_file) {
  std::filesystem::path directory = std::filesystem::absolute(service_file).parent_path();
  std::error_code error;
  std::filesystem::path release =
      std::filesystem::canonical(directory / kReleasesDirectory / kCurrentRelease, error);
  return error ? std::move(directory) : std::move(release);
}

}  // namespace ovid::app
