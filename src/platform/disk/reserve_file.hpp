#pragma once
// A file without contents that holds space in a store's folder, for the time when the disk is full.

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "platform/disk/folder.hpp"

namespace ovid::disk {

/// Used by one thread, which never waits for the disk before the destructor. The file outlives it.
class ReserveFile {
 public:
  /// The folder need not exist yet. It must be locked before the first resize().
  explicit ReserveFile(const std::string& folder);
  ~ReserveFile();
  ReserveFile(const ReserveFile&) = delete;
  ReserveFile& operator=(const ReserveFile&) = delete;

  std::uint64_t bytes() const;
  /// Begins to give the file this size. A failure shows only in bytes().
  void resize(std::uint64_t size);

 private:
  void run();

  const std::string path_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<std::uint64_t> wanted_;
  bool ends_ = false;
  std::thread thread_;  // The resizing thread, from the first resize() on.
};

/// Returns whether the folder had a reserve. Leaves errno as it was.
bool remove_reserve(const Folder& folder);

}  // namespace ovid::disk
