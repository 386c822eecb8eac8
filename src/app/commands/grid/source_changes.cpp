#include "app/commands/grid/source_changes.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <deque>
#include <string_view>
#include <system_error>
#include <utility>

#include <fcntl.h>

#include "core/base/text_hash.hpp"
#include "platform/disk/descriptor.hpp"
#include "platform/os/files.hpp"
#include "platform/os/source_files.hpp"
#include "runtime/workers/linked_directories.hpp"

namespace ovid::app {
namespace {

/// A scan visits at most this many entries of directories, those near the root first.
constexpr std::size_t kScannedEntriesMax = 20'000;

bool is_source_name(const std::filesystem::path& name) {
  constexpr std::array<std::string_view, 6> kOtherInputs{".h",     ".jsx", ".mod",
                                                         ".proto", ".sum", ".work"};
  return is_source_file(name.native()) || name == "package.json" || name == "tsconfig.json" ||
         std::ranges::count(kOtherInputs, name.extension().native()) > 0;
}

/// The kernel grants no read lease on a file that any process has open for writing.
bool is_being_written(const std::string& path) {
  const disk::Descriptor file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  return file && fcntl(file.number(), F_SETLEASE, F_RDLCK) != 0 && errno == EAGAIN;
}

std::optional<std::uint64_t> hash_of_file(const std::string& path) {
  std::string bytes;
  if (!stamp_of_file(path) || !read_file(path, bytes).empty()) return std::nullopt;
  return base::text_hash(bytes);
}

}  // namespace

SourceChanges::SourceChanges(std::filesystem::path root, std::filesystem::path data)
    : root_(std::move(root)), data_(std::move(data)) {
  poll(false);
}

void SourceChanges::set_program(std::set<std::string> paths, const FileHashes& loaded) {
  program_ = std::move(paths);
  for (const std::string& path : program_) {
    if (known_.contains(path)) continue;
    const auto given = loaded.find(path);
    known_[path] = given == loaded.end() ? Known{stamp_of_file(path), hash_of_file(path)}
                                         : Known{std::nullopt, given->second};
  }
}

SourceChanges::Stamps SourceChanges::scan() const {
  Stamps stamps;
  for (const std::string& path : program_) stamps[path];
  for (const auto& [path, known] : known_)
    if (is_source_name(std::filesystem::path(path).filename())) stamps[path];
  std::error_code ignored;
  const std::filesystem::path real_root = canonical(root_, ignored);
  std::set<std::filesystem::path> linked = workers::directories_linked_above(real_root);
  std::set<std::filesystem::path> visited;
  std::size_t entries = 0;
  for (std::deque directories{root_}; !directories.empty() || !linked.empty();
       directories.pop_front()) {
    if (directories.empty()) {
      // A file below the root keeps one name, even if the path of the root has a symbolic link.
      const std::filesystem::path next = linked.extract(linked.begin()).value();
      const std::filesystem::path below = next.lexically_relative(real_root);
      directories.push_back(
          below.empty() || below == "." || *below.begin() == ".." ? next : root_ / below);
    }
    if (!visited.insert(directories.front() == real_root ? root_ : directories.front()).second)
      continue;
    std::error_code error;
    for (std::filesystem::directory_iterator each(directories.front(), error), end;
         !error && each != end && ++entries <= kScannedEntriesMax; each.increment(error)) {
      const std::filesystem::path& path = each->path();
      if (path.filename().native().starts_with('.')) continue;
      linked.merge(workers::directories_linked_by(path));
      if (!each->is_directory(ignored)) {
        if (is_source_name(path.filename())) stamps[path];
      } else if (!each->is_symlink(ignored) && path != data_ && !is_foreign_directory(path)) {
        directories.push_back(path);
      }
    }
  }
  for (auto& [path, stamp] : stamps) stamp = stamp_of_file(path);
  return stamps;
}

std::vector<SourceChanges::Change> SourceChanges::poll(bool debounces) {
  const Stamps before = std::exchange(previous_, scan());
  std::vector<Change> changes;
  is_program_changing_ = false;
  for (const auto& [path, stamp] : previous_) {
    Known& known = known_[path];
    if (known.stamp == stamp && (stamp || !known.hash)) continue;
    const auto earlier = before.find(path);
    const bool is_recent = debounces && (earlier == before.end() || earlier->second != stamp);
    if (is_recent || (is_in_program(path) && is_being_written(path))) {
      is_program_changing_ |= is_in_program(path);
      continue;
    }
    const Known old = std::exchange(known, {stamp, hash_of_file(path)});
    if (old.hash != known.hash)
      changes.push_back({path, old.hash ? Change::Kind::Modified : Change::Kind::Added});
    else if (old.stamp)
      changes.push_back({path, Change::Kind::Touched});
  }
  std::erase_if(known_, [this](const auto& each) {
    return !previous_.contains(each.first) || (!each.second.hash && !is_in_program(each.first));
  });
  return changes;
}

}  // namespace ovid::app
