#include "server/node/box_directory.hpp"

#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "server/node/stored_agents.hpp"

namespace ovid::app {
namespace {

constexpr std::string_view kAppliedFileName = "applied.toml";
constexpr std::string_view kAppliedFilePrefix = "# version ";

std::filesystem::path box_directory_of(const NodeOptions& options) {
  return std::filesystem::path(options.data) / options.box.name();
}

}  // namespace

bool is_box_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(std::filesystem::path(path) / kAppliedFileName, ignored) ||
         is_service_store(peek_identity(path));
}

void publish_applied_file(const NodeOptions& options, std::uint64_t version,
                          const std::string& text) {
  const auto draft = box_directory_of(options) / ".applied.new";
  std::ofstream file(draft);
  file << kAppliedFilePrefix << version << '\n' << text;
  file.close();
  std::error_code ignored;
  if (file) std::filesystem::rename(draft, box_directory_of(options) / kAppliedFileName, ignored);
}

std::string newest_applied_file(const std::string& service_directory) {
  std::pair<std::uint64_t, std::string> newest;
  std::error_code ignored;
  for (const auto& box : std::filesystem::directory_iterator(service_directory, ignored)) {
    const std::string path = box.path() / kAppliedFileName;
    std::uint64_t version = 0;
    std::ifstream(path).ignore(kAppliedFilePrefix.size()) >> version;
    if (version > newest.first) newest = {version, path};
  }
  return newest.second;
}

std::string retire_box_directory(const NodeOptions& options) {
  const auto directory = box_directory_of(options);
  std::filesystem::remove(directory / kAppliedFileName);
  for (int number = 1;; ++number) {
    std::string retired = fmt::format("{}.removed-{}", directory.string(), number);
    if (std::filesystem::exists(retired)) continue;
    std::filesystem::rename(directory, retired);
    return retired;
  }
}

}  // namespace ovid::app
