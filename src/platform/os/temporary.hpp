#pragma once
// Creates files and directories with unique names, which only their owner can access. Each name is
// the given path prefix followed by six random characters.

#include <string>

#include "platform/disk/descriptor.hpp"

namespace ovid::app {

struct UniqueFile {
  std::string path;
  disk::Descriptor descriptor;  ///< open for writing; invalid on failure, and errno has the cause
};

/// Creates a file that the caller renames, removes or leaves to the user.
UniqueFile create_unique_file(const std::string& prefix);

/// Creates a directory that outlives the program, and returns its path. Throws std::system_error.
std::string create_unique_directory(const std::string& prefix);

/// Owns a new directory, and removes it with all its contents on destruction.
class TemporaryDirectory {
 public:
  /// Throws std::system_error.
  explicit TemporaryDirectory(const std::string& prefix) : path_(create_unique_directory(prefix)) {}
  ~TemporaryDirectory();
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  const std::string path_;
};

}  // namespace ovid::app
