#include "app/commands/new/library_copy.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <sstream>

#include <fmt/format.h>

#include "app/commands/new/embedded_files.hpp"
#include "core/base/text_hash.hpp"
#include "core/base/words.hpp"

namespace ovid::app {
namespace {

constexpr const char* kLibraryManifest = ".ovid-library";

/// The hash of each file as Ovid wrote it, by its path from the manifest.
using LibraryHashes = std::map<std::string, std::uint64_t>;
/// The current text of each file, by its path from the manifest.
using LibraryFiles = std::map<std::string, std::string_view>;

// The projects of 0.5.0 have no manifest, so these stand in for it.
constexpr std::string_view kFirstGoManifest =
    "5e92ae13b6850bfd ovid/app.go\n"
    "ace8fba64d2a5195 ovid/check.go\n"
    "59825f1f4d267ba3 ovid/codec.go\n"
    "710ef3578430b51a ovid/sandbox.go\n"
    "a756d032ada5bcbb ovid/step.go\n"
    "b317386470f3cf3a ovid/task.go\n"
    "fd60dc699b952ece ovid/worker.go\n";
constexpr std::string_view kFirstJavaScriptManifest =
    "d007c39e287f71fb ovid.d.mts\n"
    "aaefd56be8803a9b ovid.mjs\n";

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

LibraryHashes read_library_manifest(const std::filesystem::path& directory) {
  const std::filesystem::path file = directory / kLibraryManifest;
  return parse_library_manifest(file, contents_if_present(file).value_or(""));
}

std::string library_manifest(const LibraryFiles& files) {
  std::string text = "# `ovid new --update` renews these files. Commit this list with them.\n";
  for (const auto& [path, contents] : files)
    text += fmt::format("{:016x} {}\n", base::fnv1a(contents), path);
  return text;
}

void plan_files(const std::filesystem::path& directory, const LibraryHashes& written,
                const LibraryFiles& wanted, UpdatePlan& plan) {
  std::map<std::string, std::optional<std::string>> goal(wanted.begin(), wanted.end());
  for (const auto& [name, hash] : written) goal.try_emplace(name);
  const std::filesystem::path real = weakly_canonical(absolute(directory / "."));
  for (const auto& [name, text] : goal) {
    const std::filesystem::path path = directory / name;
    const std::optional<std::string> present = contents_if_present(path);
    if (present == text) continue;
    if (is_symlink(path) || weakly_canonical(absolute(path)) != real / name) refuse_link(path);
    const auto hash = written.find(name);
    if (present && hash == written.end())
      refuse_update(path, "is not from Ovid, but the library now needs that name; rename it");
    plan.changes.push_back(
        {path, text, present.has_value(), present && base::fnv1a(*present) != hash->second});
  }
  // The manifest comes last, so that an interrupted update can be repeated.
  plan.write(directory / kLibraryManifest, library_manifest(wanted));
  plan.has_library = true;
}

}  // namespace

bool is_module_copy(const std::filesystem::path& directory) {
  return read_library_manifest(directory).contains("go.mod");
}

void plan_module_copy(const std::filesystem::path& directory, UpdatePlan& plan) {
  LibraryFiles wanted;
  for (const auto& [path, text] : go_module_files()) wanted.emplace(path, text);
  plan_files(directory, read_library_manifest(directory), wanted, plan);
}

void plan_inline_copy(const std::filesystem::path& project, UpdatePlan& plan) {
  LibraryHashes written = read_library_manifest(project);
  const auto adopt = [&](std::string_view first_manifest) {
    LibraryHashes first = parse_library_manifest({}, first_manifest);
    const bool is_present = std::ranges::any_of(first, [&](const auto& entry) {
      std::error_code ignored;
      return written.contains(entry.first) || exists(project / entry.first, ignored);
    });
    if (is_present && !exists(project / kLibraryManifest)) written.merge(first);
    return is_present;
  };
  LibraryFiles wanted;
  if (!is_module_copy(project / "ovid") && adopt(kFirstGoManifest))
    for (const auto& [path, text] : go_module_files())
      if (path.ends_with(".go")) wanted.emplace(fmt::format("ovid/{}", path), text);
  if (adopt(kFirstJavaScriptManifest))
    for (const auto& [path, text] : npm_package_files())
      if (path.starts_with("ovid")) wanted.emplace(path, text);
  if (!wanted.empty()) plan_files(project, written, wanted, plan);
}

}  // namespace ovid::app
