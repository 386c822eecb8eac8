#include "platform/disk/recordings.hpp"

#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/record/format.hpp"

namespace ovid::disk {
namespace {

constexpr mode_t kRecordingMode = 0666;  // less the umask

/// -1 if there is a file of this name. Locked for as long as this process may write to it; the
/// system also ends that for processes that are killed.
int make(const std::string& path) {
  const int file = open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, kRecordingMode);
  if (file < 0 && errno != EEXIST) fail("create the recording " + path);
  // Waits at most for somebody who is trying it out. Without it, a living process looks crashed.
  while (file >= 0 && flock(file, LOCK_EX) != 0 && errno == EINTR) continue;
  return file;
}

bool is_locked(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return flock(file.number(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

FileBytes read_recording(const std::string& path) {
  const bool is_written = is_locked(path);  // who ends later may be read up to the end
  FileBytes read = read_file(path);
  read.is_written = is_written;
  return read;
}

/// 0 if there is nothing.
mode_t type_of(const std::string& path) {
  struct stat status {};
  return stat(path.c_str(), &status) == 0 ? status.st_mode & S_IFMT : 0;
}

}  // namespace

Recording make_recording(const std::string& path) {
  const mode_t type = type_of(path);
  if (type != 0 && type != S_IFREG) {
    errno = type == S_IFDIR ? EISDIR : EINVAL;
    fail("create the recording " + path);
  }
  // The old file is not made empty, because another node may have mapped it.
  for (;;) {
    if (unlink(path.c_str()) != 0 && errno != ENOENT) fail("replace the recording " + path);
    if (const int file = make(path); file >= 0) return {path, Descriptor(file)};
  }
}

Recording make_next_recording(const std::string& folder, const std::string& name) {
  Folder::make(folder);
  for (int number = 1;; ++number) {
    std::string path = fmt::format("{}/{}-{}{}", folder, name, number, record::kFileEnding);
    if (const int file = make(path); file >= 0) return {std::move(path), Descriptor(file)};
  }
}

void append(const Recording& recording, std::string_view bytes) {
  if (!write_all(recording.file, bytes)) fail("write the recording " + recording.path);
}

std::vector<FileBytes> read_recordings(const std::vector<std::string>& paths) {
  std::vector<FileBytes> all;
  for (const std::string& path : paths) {
    if (type_of(path) != S_IFDIR) {
      all.push_back(read_recording(path));
      continue;
    }
    for (const std::string& name : Folder(path).names())
      if (name.ends_with(record::kFileEnding)) all.push_back(read_recording(path + "/" + name));
  }
  return all;
}

}  // namespace ovid::disk
