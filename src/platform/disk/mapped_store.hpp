#pragma once
// The files of a store during recovery, which must not need memory for the whole log. Agents get
// views of all their values at once, so the segments are mapped, and a thread keeps unmapping the
// pages that were read. A page that is read again comes from the page cache or the disk.

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "core/store/contents.hpp"
#include "platform/disk/folder.hpp"

namespace ovid::disk {

class MappedStore {
 public:
  /// The folder must be locked. Reads each segment once, so that an unreadable sector throws
  /// std::system_error here instead of raising SIGBUS later.
  explicit MappedStore(const Folder& folder);
  ~MappedStore();
  MappedStore(const MappedStore&) = delete;
  MappedStore& operator=(const MappedStore&) = delete;

  /// Only the segments and the mark have bytes. They outlive removal and replacement of the file.
  const std::vector<store::File>& files() const { return files_; }

 private:
  struct Unmap {
    std::size_t size;
    void operator()(char* address) const;
  };
  using Mapping = std::unique_ptr<char, Unmap>;

  static Mapping map(const Folder& folder, const std::string& name);
  void release_pages();

  std::vector<Mapping> mappings_;
  FileBytes mark_;
  std::vector<store::File> files_;
  std::mutex mutex_;
  std::condition_variable ended_;
  bool ends_ = false;
  std::thread thread_;  // only for a large store
};

}  // namespace ovid::disk
