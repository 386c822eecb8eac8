#pragma once

// Reads or compacts a store that is not open.

#include <cstdint>
#include <string>
#include <system_error>
#include <vector>

#include "core/store/contents.hpp"
#include "platform/disk/folder.hpp"

namespace ovid::disk {

struct LoadedStore {
  std::string path;
  std::vector<FileBytes> files;
  store::Contents contents{};  ///< views into `files`; empty if there is no store
};

/// Throws base::CannotStart if another process has locked the folder.
Folder locked(Folder folder, Access access = Access::Write);
/// Reads the mark first, so that it is not ahead of the log of a running node.
std::vector<FileBytes> read_store_files(const Folder& folder, Unreadable unreadable);
/// Throws like refuse() (durable_log.hpp).
LoadedStore load_store(const Folder& folder);
/// Rewrites the live values until no obsolete one is left. The folder must be locked, and `salt` is
/// a new random number.
void compact_store(const Folder& folder, const LoadedStore& found, std::uint64_t salt);
/// Reads only the last header and needs no lock. Empty if there is no readable store.
store::Identity peek_identity(const std::string& path);
/// 0 if there is none.
std::uint64_t last_segment_in(const std::string& path, std::error_code& error);

}  // namespace ovid::disk
