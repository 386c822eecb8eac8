#include "platform/disk/reserve_file.hpp"

#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "platform/disk/open_file.hpp"

namespace ovid::disk {
namespace {

/// The dot hides it from Folder::names(), also in earlier releases.
constexpr const char* kReserveName = ".reserve";

bool resize_reserve(const std::string& path, off_t size) {
  const Descriptor file = open_file(AT_FDCWD, path, O_RDWR | O_CREAT | O_NOFOLLOW);
  struct stat status {};
  if (!file || fstat(file.number(), &status) != 0) return false;
  if (size <= status.st_size) return ftruncate(file.number(), size) == 0;
  return posix_fallocate(file.number(), status.st_size, size - status.st_size) == 0;
}

}  // namespace

ReserveFile::ReserveFile(const std::string& folder) : path_(folder + "/" + kReserveName) {}

ReserveFile::~ReserveFile() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    ends_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

std::uint64_t ReserveFile::bytes() const {
  struct stat status {};
  return lstat(path_.c_str(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
}

void ReserveFile::resize(std::uint64_t size) {
  {
    const std::lock_guard lock(mutex_);
    wanted_ = size;
  }
  if (!thread_.joinable()) thread_ = std::thread([this] { run(); });
  changed_.notify_one();
}

void ReserveFile::run() {
  for (std::unique_lock lock(mutex_);; lock.lock()) {
    changed_.wait(lock, [this] { return ends_ || wanted_; });
    const std::optional<std::uint64_t> size = std::exchange(wanted_, std::nullopt);
    if (!size) return;
    lock.unlock();
    resize_reserve(path_, static_cast<off_t>(*size));
  }
}

bool remove_reserve(const Folder& folder) {
  const int before = errno;
  const bool is_removed = unlinkat(folder.descriptor(), kReserveName, 0) == 0;
  errno = before;
  return is_removed;
}

}  // namespace ovid::disk
