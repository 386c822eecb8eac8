// Loaded into a node (LD_PRELOAD), it keeps a second copy of the node's store, with only what was
// synced: what would be left if the whole machine had stopped, and not the process alone. In
// $UNSYNCED_COPY are
//
//   <inode>   the bytes of a file, as of its last sync
//   names     the names and inodes of the files in $UNSYNCED_FOLDER, as of the folder's last sync
//
// A process that is killed during a sync leaves a part of it here, as on a disk.

#include <cstdarg>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace {

struct Write {
  std::string bytes;
  off_t offset;
};

/// Since the last sync of the file with this inode.
std::map<ino_t, std::vector<Write>>& unsynced() {
  static std::map<ino_t, std::vector<Write>> writes;
  return writes;
}

template <typename Function>
Function original(Function, const char* name) {
  return reinterpret_cast<Function>(dlsym(RTLD_NEXT, name));
}

std::string folder_of_copy() {
  return std::string(std::getenv("UNSYNCED_COPY")) + "/";
}

ino_t inode_of(int descriptor) {
  struct stat status {};
  fstat(descriptor, &status);
  return status.st_ino;
}

void copy_names() {
  std::string names;
  DIR* const listing = opendir(std::getenv("UNSYNCED_FOLDER"));
  while (const dirent* each = readdir(listing))
    if (each->d_name[0] != '.')
      names.append(each->d_name).append(" ").append(std::to_string(each->d_ino)).append("\n");
  closedir(listing);
  const std::string name = folder_of_copy() + "names";
  std::FILE* const file = std::fopen((name + ".new").c_str(), "w");
  std::fputs(names.c_str(), file);
  std::fclose(file);
  std::rename((name + ".new").c_str(), name.c_str());
}

}  // namespace

extern "C" {

/// A new file may get the inode of one that was removed.
int openat64(int folder, const char* name, int flags, ...) {
  std::va_list more;
  va_start(more, flags);
  const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(more, mode_t) : 0;
  va_end(more);
  const int descriptor = original(openat64, "openat64")(folder, name, flags, mode);
  if (descriptor >= 0 && (flags & O_TRUNC) != 0) {
    unsynced().erase(inode_of(descriptor));
    unlink((folder_of_copy() + std::to_string(inode_of(descriptor))).c_str());
  }
  return descriptor;
}

ssize_t pwrite64(int descriptor, const void* bytes, size_t count, off_t offset) {
  const ssize_t written = original(pwrite64, "pwrite64")(descriptor, bytes, count, offset);
  if (written > 0)
    unsynced()[inode_of(descriptor)].push_back(
        {{static_cast<const char*>(bytes), static_cast<std::size_t>(written)}, offset});
  return written;
}

int fdatasync(int descriptor) {
  const ino_t inode = inode_of(descriptor);
  const std::string name = folder_of_copy() + std::to_string(inode);
  const int copy = open(name.c_str(), O_WRONLY | O_CREAT, 0600);
  for (const Write& each : unsynced()[inode])
    original(pwrite64, "pwrite64")(copy, each.bytes.data(), each.bytes.size(), each.offset);
  close(copy);
  unsynced().erase(inode);
  return 0;  // the disk itself is not needed
}

int fsync(int descriptor) {
  struct stat folder {};
  stat(std::getenv("UNSYNCED_FOLDER"), &folder);
  if (inode_of(descriptor) == folder.st_ino) copy_names();
  return 0;
}
}
