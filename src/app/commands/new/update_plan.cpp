#include "app/commands/new/update_plan.hpp"

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

/// Returns an unused name beside the file, which no compiler takes for source code.
std::filesystem::path unused_name_beside(const std::filesystem::path& file, const char* suffix) {
  std::filesystem::path name = file.string() + suffix;
  for (int number = 2; exists(symlink_status(name)); ++number)
    name = fmt::format("{}{}.{}", file.string(), suffix, number);
  return name;
}

void replace_library_file(const std::filesystem::path& path, std::string_view text) {
  if (path.has_parent_path()) create_directories(path.parent_path());
  const std::filesystem::path temporary = unused_name_beside(path, ".new");
  try {
    write_file(temporary, text);
  } catch (const base::CannotStart&) {
    std::error_code ignored;
    std::filesystem::remove(temporary, ignored);
    throw;
  }
  std::filesystem::rename(temporary, path);
}

}  // namespace

bool UpdatePlan::write(const std::filesystem::path& path, std::string_view text) {
  const std::optional<std::string> present = contents_if_present(path);
  if (present == text) return false;
  if (is_symlink(path)) refuse_link(path);
  changes.push_back({path, std::string(text), present.has_value()});
  return true;
}

std::string apply_change(const FileChange& change) {
  const char* const verb = change.is_present ? "updated" : "created";
  std::string line = fmt::format("{} {}", change.text ? verb : "removed", change.path.string());
  if (change.is_edited) {
    const std::filesystem::path kept = unused_name_beside(change.path, ".orig");
    copy_file(change.path, kept);
    line += fmt::format(", which may have had edits; its former text is in {}", kept.string());
  }
  if (change.text)
    replace_library_file(change.path, *change.text);
  else
    std::filesystem::remove(change.path);
  return base::on_one_line(line) + "\n";
}

void refuse_update(const std::filesystem::path& path, std::string_view why) {
  throw base::CannotStart(base::on_one_line(fmt::format("{} {}", path.string(), why)));
}

std::optional<std::string> contents_if_present(const std::filesystem::path& path) {
  if (std::error_code error; !exists(path, error) && !error) return std::nullopt;
  std::string bytes;
  if (const std::string error = read_file(path, bytes); !error.empty())
    refuse_update(path, "cannot be read: " + error);
  return bytes;
}

void refuse_link(const std::filesystem::path& path) {
  refuse_update(path, "is reached through a symbolic link; update the project that owns it");
}

}  // namespace ovid::app
