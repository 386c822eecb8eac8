#pragma once

// The changes that bring a project's library up to date. All are planned before the first is
// applied, so an update that is refused changes nothing. These functions throw base::CannotStart.

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::app {

struct FileChange {
  std::filesystem::path path;
  std::optional<std::string> text;  ///< Without a text, the file is removed.
  bool is_present = false;
  bool is_edited = false;  ///< The user's version is then kept under another name.
};

struct UpdatePlan {
  bool has_library = false;  ///< The project has a library that Ovid renews.
  std::vector<FileChange> changes;
  std::vector<std::string> advice;  ///< The steps that are left to the user.

  /// Adds a change, unless the file already has this text. Returns whether it has added one.
  bool write(const std::filesystem::path& path, std::string_view text);
};

/// Returns a line that describes the change. A failure leaves the file's former contents.
std::string apply_change(const FileChange& change);

/// Returns nullopt if there is no such file.
std::optional<std::string> contents_if_present(const std::filesystem::path& path);

[[noreturn]] void refuse_update(const std::filesystem::path& path, std::string_view why);
[[noreturn]] void refuse_link(const std::filesystem::path& path);

}  // namespace ovid::app
