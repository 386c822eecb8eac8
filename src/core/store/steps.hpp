#pragma once
// What a store does to the files of its folder, as values. The store itself never sees a file: a
// driver carries out the steps (on real files, or on the simulator's virtual disk).

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace ovid::store {

/// Makes an empty file, or empties the one that has this name.
struct CreateFile {
  std::string name;
  bool operator==(const CreateFile&) const = default;
};

/// Writes the bytes at this offset, and after them as many zeros. Offset is at most the file's
/// size.
struct WriteBytes {
  std::string name;
  std::uint64_t offset = 0;
  std::string bytes;
  std::size_t zeros = 0;
  bool operator==(const WriteBytes&) const = default;
};

/// Waits until the file's contents and size are on the disk (fdatasync).
struct SyncFile {
  std::string name;
  bool operator==(const SyncFile&) const = default;
};

/// Waits until the names of all files are on the disk (fsync of the folder).
struct SyncFolder {
  bool operator==(const SyncFolder&) const = default;
};

/// Replaces the file that is called `to`, if there is one.
struct RenameFile {
  std::string from;
  std::string to;
  bool operator==(const RenameFile&) const = default;
};

struct RemoveFile {
  std::string name;
  bool operator==(const RemoveFile&) const = default;
};

using Step = std::variant<CreateFile, WriteBytes, SyncFile, SyncFolder, RenameFile, RemoveFile>;

/// To be carried out one after the other. If a step fails, the ones behind it must not be carried
/// out, no step may be tried again, and the node has to end: after a failed sync, nobody knows
/// which bytes are on the disk. The next start finds out (recovery.hpp).
using Plan = std::vector<Step>;

/// For people: "write 152 bytes at 4096 of 0000000001.log".
std::string text_of(const Step& step);

}  // namespace ovid::store
