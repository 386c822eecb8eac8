#include "platform/disk/folder.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "platform/disk/open_file.hpp"

namespace ovid::disk {
namespace {

constexpr const char* kLockName = "lock";
constexpr mode_t kFolderMode = 0777;  // less the umask
constexpr mode_t kLockMode = 0666;

Descriptor open_folder(const std::string& path) {
  Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.number() < 0) fail("open the directory " + path);
  return folder;
}

std::string parent_of(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

/// Its name is on the disk before anything relies on it. Looks first, because mkdir(2) waits while
/// a file system is frozen, even if the folder exists.
void make_folder(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0) return;
  const std::string parent = parent_of(path);
  if (mkdir(path.c_str(), kFolderMode) != 0) {
    if (errno == EEXIST) return;
    // The parent may be on a disk that is not mounted, so no further levels are created.
    if (errno == ENOENT)
      fail(fmt::format("create the directory {} (first mount or create {})", path, parent));
    fail("create the directory " + path);
  }
  if (fsync(open_folder(parent).number()) != 0) fail("sync the directory " + parent);
}

/// `name` is relative to the folder, and `path` is for people.
FileBytes read_in(int folder, const std::string& name, const std::string& path,
                  Unreadable unreadable = Unreadable::Throws) {
  constexpr std::size_t kPageBytes = 4096;
  const Descriptor from = open_file(folder, name, O_RDONLY);
  struct stat status {};
  if (from.number() < 0 || fstat(from.number(), &status) != 0) fail("open " + path);
  FileBytes read{name, nullptr, static_cast<std::size_t>(status.st_size), status.st_mtime};
  read.bytes = std::make_unique_for_overwrite<char[]>(read.size);
  for (std::size_t at = 0; at < read.size;) {
    const ssize_t got = ::read(from.number(), read.bytes.get() + at, read.size - at);
    if (got < 0 && errno == EIO && unreadable == Unreadable::Zeros) {
      const std::size_t lost = std::min(kPageBytes - at % kPageBytes, read.size - at);
      std::fill_n(read.bytes.get() + at, lost, '\0');
      at += lost;
      if (lseek(from.number(), static_cast<off_t>(at), SEEK_SET) < 0) fail("seek in " + path);
      continue;
    }
    if (got < 0) fail(fmt::format("read {} at byte {}", path, at));
    if (got == 0) read.size = at;  // somebody has made it shorter
    at += static_cast<std::size_t>(got);
  }
  return read;
}

struct CloseFolder {
  void operator()(DIR* folder) const { closedir(folder); }
};

/// Such as lost+found on a mount point. Leaves errno as it was.
bool is_subdirectory(int folder, const char* name) {
  const int before = errno;
  struct stat status {};
  const bool found = fstatat(folder, name, &status, 0) == 0 && S_ISDIR(status.st_mode);
  errno = before;
  return found && !std::string_view(name).ends_with(".log");  // that one is an unreadable segment
}

}  // namespace

void fail(const std::string& what) {
  throw std::system_error(errno, std::generic_category(), "cannot " + what);
}

Folder::Folder(std::string path) : path_(std::move(path)), folder_(open_folder(path_)) {}

Folder Folder::make(const std::string& path) {
  make_folder(parent_of(path));
  make_folder(path);
  return Folder(path);
}

bool Folder::is_in_memory() const {
  struct statfs status {};
  return fstatfs(folder_.number(), &status) == 0 && status.f_type == TMPFS_MAGIC;
}

std::optional<pid_t> Folder::lock(Access access) {
  const bool writes = access == Access::Write;
  const auto open_lock = [&](int flags) {
    lock_ = Descriptor(openat(folder_.number(), kLockName, flags | O_CLOEXEC, kLockMode));
  };
  if (lock_.number() < 0) open_lock(writes ? O_RDWR : O_RDONLY);
  if (lock_.number() < 0 && writes && errno == ENOENT) open_lock(O_RDWR | O_CREAT);
  if (lock_.number() < 0) {
    // Nobody has ever written here, or this is a copy that leaves it out.
    if (!writes && errno == ENOENT) return std::nullopt;
    fail(fmt::format("open {}/{}", path_, kLockName));
  }
  struct flock wanted {};
  wanted.l_type = writes ? F_WRLCK : F_RDLCK;
  wanted.l_whence = SEEK_SET;
  if (fcntl(lock_.number(), F_SETLK, &wanted) == 0) return std::nullopt;
  if (errno != EACCES && errno != EAGAIN) fail(fmt::format("lock {}/{}", path_, kLockName));
  if (fcntl(lock_.number(), F_GETLK, &wanted) != 0)
    fail(fmt::format("query the lock on {}/{}", path_, kLockName));
  if (wanted.l_type == F_UNLCK) return lock(access);  // it has just ended
  return std::max(wanted.l_pid, 0);
}

std::vector<std::string> Folder::names() const {
  std::vector<std::string> names;
  const std::unique_ptr<DIR, CloseFolder> folder(opendir(path_.c_str()));
  if (!folder) fail("read the directory " + path_);
  for (errno = 0; const dirent* each = readdir(folder.get()); errno = 0)
    if (each->d_name != std::string_view(kLockName) && each->d_name[0] != '.' &&
        !is_subdirectory(folder_.number(), each->d_name))
      names.emplace_back(each->d_name);
  if (errno != 0) fail("read the directory " + path_);
  std::sort(names.begin(), names.end());
  return names;
}

std::vector<FileBytes> Folder::read_all() const {
  std::vector<FileBytes> files;
  for (const std::string& name : names()) files.push_back(read(name));
  return files;
}

FileBytes Folder::read(const std::string& name, Unreadable unreadable) const {
  return read_in(folder_.number(), name, path_ + "/" + name, unreadable);
}

FileBytes read_file(const std::string& path) {
  return read_in(AT_FDCWD, path, path);
}

std::string in_use(const std::string& path, pid_t process) {
  return process > 0 ? fmt::format("{} is in use by process {}", path, process)
                     : fmt::format("{} is in use by a process of another container", path);
}

}  // namespace ovid::disk
