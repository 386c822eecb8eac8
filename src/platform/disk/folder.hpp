#pragma once
// The folder with the files of one node's store, and the lock that keeps other processes out.
// Every failed call of the system is a std::system_error whose text names the file. Only a write
// that lacks space is tried again: after any other failed write or sync, nobody knows what is on
// the disk (A. Rebello et al., "Can Applications Recover from fsync Failures?", ATC'20).

#include <cstddef>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "platform/disk/descriptor.hpp"

namespace ovid::disk {

/// A file's contents, in memory: a sector that cannot be read is an error here, while a mapping of
/// the file would end the process.
struct FileBytes {
  std::string name;
  std::unique_ptr<char[]> bytes;
  std::size_t size = 0;
  std::time_t changed = 0;  ///< when it was written last
  bool is_written = false;  ///< a recording whose process runs

  std::string_view view() const { return {bytes.get(), size}; }
};

enum class Access { Read, Write };
/// What becomes of a sector that cannot be read.
enum class Unreadable { Throws, Zeros };

/// An open folder. Used by one thread at a time.
class Folder {
 public:
  /// Opens a folder that exists.
  explicit Folder(std::string path);
  /// Makes the folder, and the one that it is in, if they do not exist.
  static Folder make(const std::string& path);

  const std::string& path() const { return path_; }
  int descriptor() const { return folder_.number(); }
  /// Whether its files are in memory only (tmpfs(5)), so that nothing waits for a disk.
  bool is_in_memory() const;

  /// Keeps other processes out until this one ends: all of them, or with Access::Read only those
  /// that want to write. If there is one already, returns its process id, or 0 if the system does
  /// not tell (a process in another container). To be called until it returns nothing.
  std::optional<pid_t> lock(Access access);

  /// The names of all files in it, in order.
  std::vector<std::string> names() const;
  /// All files in it, read from beginning to end, in order of their names.
  std::vector<FileBytes> read_all() const;
  FileBytes read(const std::string& name, Unreadable unreadable = Unreadable::Throws) const;

 private:
  std::string path_;
  Descriptor folder_;
  Descriptor lock_;
};

/// Any file.
FileBytes read_file(const std::string& path);

/// "<path> is in use by process 1234".
std::string in_use(const std::string& path, pid_t process);
/// Throws the std::system_error for errno: "cannot <what>: <reason>".
[[noreturn]] void fail(const std::string& what);

}  // namespace ovid::disk
