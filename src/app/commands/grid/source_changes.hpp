#pragma once
// Finds the files that have changed, for `ovid grid --watch`. It polls, because that also works on
// shared folders and network file systems, however an editor saves.

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "platform/os/file_stamp.hpp"

namespace ovid::app {

/// The hashes of files' contents (base::text_hash), by absolute path.
using FileHashes = std::map<std::string, std::uint64_t>;

/// Watches the source files below a directory and in its workspace, and the files of the program
/// wherever they are.
class SourceChanges {
 public:
  struct Change {
    enum class Kind : std::uint8_t { Added, Modified, Touched };  // A removal is a modification.
    std::string path;
    Kind kind;
    bool operator==(const Change&) const = default;
  };

  /// Both paths are absolute and normal. Nothing below `data` is a source file.
  SourceChanges(std::filesystem::path root, std::filesystem::path data);

  /// Replaces the files of the program. Those that were not watched yet start from these hashes, or
  /// from their present contents if they have none.
  void set_program(std::set<std::string> paths, const FileHashes& loaded);
  bool is_in_program(const std::string& path) const { return program_.contains(path); }

  /// Returns the new changes. It holds back a file of the program that is open for writing, and if
  /// `debounces`, any file that has changed since the previous call.
  std::vector<Change> poll(bool debounces);
  /// Returns whether the last poll has held back a file of the program.
  bool is_program_changing() const { return is_program_changing_; }

 private:
  using Stamps = std::map<std::string, std::optional<FileStamp>>;
  struct Known {
    std::optional<FileStamp> stamp{};
    std::optional<std::uint64_t> hash{};  // nullopt: the file is missing
  };

  Stamps scan() const;

  const std::filesystem::path root_;
  const std::filesystem::path data_;
  std::set<std::string> program_;
  std::map<std::string, Known> known_;
  Stamps previous_;
  bool is_program_changing_ = false;
};

}  // namespace ovid::app
