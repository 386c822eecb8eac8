#include "runtime/server/node/box_directory.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/store/mark.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/disk/loaded_store.hpp"

namespace ovid::app {
namespace {

constexpr std::string_view kAppliedFileName = "applied.toml";
constexpr std::string_view kAppliedFilePrefix = "# version ";

}  // namespace

std::filesystem::path box_directory_of(const NodeOptions& options) {
  return std::filesystem::path(options.data) / options.box.name();
}

bool is_service_store(const store::Identity& identity) {
  return identity.agents == std::string("chatroom,") + kSupervisorName;
}

std::vector<std::string> stores_in(const std::string& data) {
  const auto rank = [](const std::string& name) {
    return std::pair(base::read_integer(name, 0, base::kNodesMax - 1).value_or(base::kNodesMax),
                     name);
  };
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(data, error)) {
    std::string name = each.path().filename().string();
    if (!each.is_directory(error)) continue;
    for (const auto& box : std::filesystem::directory_iterator(each.path(), error))
      if (box.is_directory(error) && is_box_directory(box.path()))
        names.push_back(name + "/" + box.path().filename().string());
    if (rank(name).first == base::kNodesMax && name.find(':') == std::string::npos &&
        !is_box_directory(each.path()))
      continue;
    if (disk::last_segment_in(each.path(), error) > 0 || error ||
        std::filesystem::exists(each.path() / store::kMarkFile, error) ||
        is_box_directory(each.path()))
      names.push_back(std::move(name));
  }
  std::ranges::sort(names, {}, rank);
  return names;
}

bool is_box_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(std::filesystem::path(path) / kAppliedFileName, ignored) ||
         is_service_store(disk::peek_identity(path));
}

void require_log(const std::string& path) {
  std::error_code error;
  if (std::filesystem::exists(std::filesystem::path(path) / kAppliedFileName, error) &&
      disk::last_segment_in(path, error) == 0 && !error)
    throw disk::DamagedStore(path + ": the log is missing");
}

void publish_applied_file(const NodeOptions& options, std::uint64_t version,
                          const std::string& text) {
  const auto draft = box_directory_of(options) / ".applied.new";
  std::error_code ignored;
  std::filesystem::remove(draft, ignored);  // a leftover would keep its mode
  std::ofstream file(draft);
  file << kAppliedFilePrefix << version << '\n' << text;
  file.close();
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
  const auto unused = [](const std::string& stem) {
    for (int number = 1;; ++number)
      if (std::string path = stem + std::to_string(number); !std::filesystem::exists(path))
        return path;
  };
  std::string retired = unused(directory.string() + ".removed-");
  std::error_code error;
  if (!std::filesystem::is_symlink(directory)) {
    std::filesystem::rename(directory, retired, error);
    if (!error) return retired;
  }
  // A mount point cannot be renamed, and a link must stay for the box's successor.
  const std::vector<std::filesystem::directory_entry> entries(
      std::filesystem::directory_iterator(directory), {});
  retired = unused((directory / "removed-").string());
  std::filesystem::create_directory(retired);
  for (const std::filesystem::directory_entry& each : entries)
    if (each.is_regular_file()) std::filesystem::rename(each, retired / each.path().filename());
  return retired;
}

std::string retired_box_directory(const NodeOptions& options) {
  const auto directory = box_directory_of(options);
  const std::filesystem::path beside = directory.string() + ".removed-";
  std::error_code error;
  for (const std::filesystem::path& stem : {beside, directory / "removed-"})
    for (const auto& each : std::filesystem::directory_iterator(stem.parent_path(), error))
      if (each.path().filename().string().starts_with(stem.filename().string())) return each.path();
  return {};
}

std::uint64_t free_space_of_box(const NodeOptions& options) {
  std::error_code error;
  const std::filesystem::space_info space =
      std::filesystem::space(box_directory_of(options), error);
  // Some file systems report no size at all.
  return space.capacity == 0 ? std::numeric_limits<std::uint64_t>::max() : space.available;
}

}  // namespace ovid::app
