#include "app/commands/new/library_copy.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "app/commands/new/examples_command.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "core/base/words.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

/// The hash of each file as Ovid wrote it, by its path in a project.
using LibraryHashes = std::map<std::string, std::uint64_t>;

struct CopiedLibrary {
  std::string_view example;          ///< the directory of a project that has the current files
  std::string_view former_manifest;  ///< for the projects of 0.5.0, which have none
};

constexpr CopiedLibrary kCopiedLibraries[]{
    {"starter/go/",
     "5e92ae13b6850bfd ovid/app.go\n"
     "ace8fba64d2a5195 ovid/check.go\n"
     "59825f1f4d267ba3 ovid/codec.go\n"
     "710ef3578430b51a ovid/sandbox.go\n"
     "a756d032ada5bcbb ovid/step.go\n"
     "b317386470f3cf3a ovid/task.go\n"
     "fd60dc699b952ece ovid/worker.go\n"},
    {"starter/js/",
     "d007c39e287f71fb ovid.d.mts\n"
     "aaefd56be8803a9b ovid.mjs\n"},
};

[[noreturn]] void refuse_update(const std::filesystem::path& path, std::string_view why) {
  throw base::CannotStart(base::on_one_line(fmt::format("{} {}", path.string(), why)));
}

/// Returns nullopt if there is no such file.
std::optional<std::string> contents_if_present(const std::filesystem::path& path) {
  if (std::error_code error; !exists(path, error) && !error) return std::nullopt;
  std::string bytes;
  if (const std::string error = read_file(path, bytes); !error.empty())
    refuse_update(path, "cannot be read: " + error);
  return bytes;
}

LibraryHashes parse_library_manifest(const std::filesystem::path& file, std::string_view text) {
  LibraryHashes hashes;
  std::istringstream lines(std::string{text});
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (line.ends_with('\r')) line.pop_back();
    if (line.empty() || line.starts_with('#')) continue;
    const auto [digits, name] = base::halves_of(line, ' ');
    const std::filesystem::path path = std::filesystem::path(name).lexically_normal();
    std::uint64_t hash = 0;
    const char* const last = digits.data() + digits.size();
    const auto [end, error] = std::from_chars(digits.data(), last, hash, 16);
    if (error != std::errc() || end != last || path.empty() || path.is_absolute() ||
        *path.begin() == "..")
      refuse_update(file, fmt::format("is damaged in line {}; restore or delete it", number));
    hashes[path] = hash;
  }
  return hashes;
}

/// What a project has of the libraries, and what it should have.
struct LibraryCopy {
  LibraryHashes written;
  LibraryFiles wanted;
};

LibraryCopy library_copy_in(const std::filesystem::path& project) {
  const std::filesystem::path file = project / kLibraryManifest;
  const std::optional<std::string> manifest = contents_if_present(file);
  LibraryCopy copy{parse_library_manifest(file, manifest.value_or("")), {}};
  for (const CopiedLibrary& library : kCopiedLibraries) {
    LibraryHashes former = parse_library_manifest(file, library.former_manifest);
    const auto is_present = [&](const auto& entry) {
      std::error_code ignored;
      return copy.written.contains(entry.first) || exists(project / entry.first, ignored);
    };
    if (std::ranges::none_of(former, is_present)) continue;
    if (!manifest) copy.written.merge(former);
    for (const ExampleFile& each : example_files())
      if (each.is_library && each.path.starts_with(library.example))
        copy.wanted.emplace(each.path.substr(library.example.size()), each.text);
  }
  return copy;
}

struct LibraryChange {
  std::filesystem::path path;
  std::optional<std::string_view> text;  ///< nullopt: the library no longer has this file
  bool is_present;
  bool is_edited;
};

std::vector<LibraryChange> library_changes(const std::filesystem::path& project,
                                           const LibraryCopy& copy) {
  std::map<std::string, std::optional<std::string_view>> goal(copy.wanted.begin(),
                                                              copy.wanted.end());
  for (const auto& [name, hash] : copy.written) goal.try_emplace(name);
  std::vector<LibraryChange> changes;
  for (const auto& [name, text] : goal) {
    const std::filesystem::path path = project / name;
    const std::optional<std::string> present = contents_if_present(path);
    if (present == text) continue;
    if (is_symlink(path) || weakly_canonical(absolute(path)) != canonical(project / ".") / name)
      refuse_update(path, "is reached through a symbolic link; update the project that owns it");
    const auto written = copy.written.find(name);
    if (present && written == copy.written.end())
      refuse_update(path, "is not from Ovid, but the library now needs that name; rename it");
    changes.push_back(
        {path, text, present.has_value(), present && base::fnv1a(*present) != written->second});
  }
  return changes;
}

/// Returns an unused name beside the file, which no compiler takes for source code.
std::filesystem::path unused_name_beside(const std::filesystem::path& file, const char* suffix) {
  std::filesystem::path name = file.string() + suffix;
  for (int number = 2; exists(symlink_status(name)); ++number)
    name = fmt::format("{}{}.{}", file.string(), suffix, number);
  return name;
}

/// A failure leaves the former contents.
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

void apply_library_change(const LibraryChange& change) {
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
  print_result(base::on_one_line(line) + "\n");
}

}  // namespace

std::string library_manifest(const LibraryFiles& files) {
  std::string text = "# `ovid new --update` renews these files. Commit this list with them.\n";
  for (const auto& [path, contents] : files)
    text += fmt::format("{:016x} {}\n", base::fnv1a(contents), path);
  return text;
}

void update_library(const std::filesystem::path& project) {
  if (std::error_code ignored; !is_directory(project / ".", ignored))
    refuse_update(project, "is not a directory; expected that of a project");
  const LibraryCopy copy = library_copy_in(project);
  if (copy.wanted.empty())
    refuse_update(project.empty() ? "this directory" : project,
                  "has no copy of the Go or JavaScript library; expected a directory with "
                  "ovid/app.go or ovid.mjs (projects in Python and C++ use the installed Ovid)");
  std::vector<LibraryChange> changes = library_changes(project, copy);
  // The manifest comes last, so that an interrupted update can be repeated.
  const std::string manifest = library_manifest(copy.wanted);
  const std::filesystem::path file = project / kLibraryManifest;
  if (const auto present = contents_if_present(file); present != manifest)
    changes.push_back({file, manifest, present.has_value(), false});
  for (const LibraryChange& change : changes) apply_library_change(change);
  print_result(changes.empty() ? "the library is up to date\n"
                               : "the library is now up to date; build and test the project\n");
}

}  // namespace ovid::app
