#include "app/commands/operate/backup_file.hpp"

#include <cerrno>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "app/commands/operate/progress.hpp"
#include "core/base/cannot_start.hpp"
#include "core/store/codec.hpp"
#include "platform/disk/folder.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "runtime/operator/image_chunks.hpp"

namespace ovid::app {
namespace {

constexpr std::string_view kBackupMagic = "ovid-backup ";
constexpr std::string_view kBackupVersion = "2\n";
constexpr std::string_view kFirstBackupVersion = "1\n";
constexpr std::size_t kBackupRecordBytesMax = std::size_t{8} << 20;

/// Shorter at the end of the file.
std::string read_up_to(std::ifstream& file, std::size_t count) {
  std::string bytes(count, '\0');
  file.read(bytes.data(), std::ssize(bytes));
  if (file.bad()) disk::fail("read the backup");
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

}  // namespace

std::string backup_prefix(std::string_view record, std::uint32_t& checksum) {
  checksum = store::checksum_of(fmt::format("{} {}", checksum, store::checksum_of(record)));
  return fmt::format("{:08x} {:08x}\n", record.size(), checksum);
}

BackupWriter::BackupWriter(std::string path)
    : path_(std::move(path)), partial_path_(path_ + ".partial") {
  const auto existing = std::filesystem::symlink_status(path_);
  if (path_.empty() || (exists(existing) && !is_regular_file(existing)))
    throw base::CannotStart(fmt::format("cannot write {}: not a regular file", path_));
  if (exists(existing)) {
    std::ifstream old(path_, std::ios::binary);
    if (!old) disk::fail("read " + path_);
    if (const std::string start = read_up_to(old, kBackupMagic.size());
        !start.empty() && start != kBackupMagic)
      throw base::CannotStart(fmt::format("refusing to overwrite {}: not an Ovid backup", path_));
  }
  // A file that a killed backup has left may have any owner and mode, so it is not reused.
  disk::Descriptor leftover(
      open(partial_path_.c_str(), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
  if (leftover) {
    claim(leftover);
    if (unlink(partial_path_.c_str()) != 0) disk::fail("write " + path_);
  }
  disk::Descriptor created(
      open(partial_path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!created) disk::fail(errno == EEXIST ? "replace " + partial_path_ : "write " + path_);
  claim(created);
  file_ = std::move(created);
}

/// Locks the file, which another backup may have renamed or deleted since it was opened.
void BackupWriter::claim(const disk::Descriptor& file) const {
  struct stat opened {};
  struct stat named {};
  if ((flock(file.number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) ||
      fstat(file.number(), &opened) != 0 || lstat(partial_path_.c_str(), &named) != 0 ||
      opened.st_ino != named.st_ino)
    throw base::CannotStart("another backup is being written to " + path_);
}

BackupWriter::~BackupWriter() {
  if (file_) unlink(partial_path_.c_str());
}

void BackupWriter::begin(const BackupHeader& header) {
  if (ftruncate(file_.number(), 0) != 0) disk::fail("write " + path_);
  checksum_ = 0;
  write(kBackupMagic);
  write(kBackupVersion);
  append(cluster::encode(header));
}

void BackupWriter::append(std::string_view record) {
  write(backup_prefix(record, checksum_));
  write(record);
  // Otherwise the final sync has so much to write that it delays a box on the same disk.
  sync_file_range(file_.number(), 0, 0, SYNC_FILE_RANGE_WRITE);
}

void BackupWriter::commit() {
  append("");
  if (fsync(file_.number()) != 0 || std::rename(partial_path_.c_str(), path_.c_str()) != 0)
    disk::fail("write " + path_);
  file_ = {};
  const disk::Folder directory(std::filesystem::absolute(path_).parent_path());
  if (fsync(directory.descriptor()) != 0) disk::fail("sync " + directory.path());
}

void BackupWriter::write(std::string_view bytes) {
  if (!disk::write_all(file_, bytes)) disk::fail("write " + path_);
}

Backup read_backup(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) disk::fail("read " + path);
  if (read_up_to(file, kBackupMagic.size()) != kBackupMagic)
    throw base::CannotStart(path + " is not an Ovid backup");
  if (const std::string version = read_up_to(file, kBackupVersion.size());
      version != kBackupVersion && version != kFirstBackupVersion && file)
    throw base::CannotStart(path + " has a newer backup format; upgrade Ovid");
  std::uint64_t offset = kBackupMagic.size() + kBackupVersion.size();
  std::uint32_t checksum = 0;
  const auto require = [&](bool condition) {
    if (!condition)
      throw base::CannotStart(
          fmt::format("{} is {} after byte {}; --salvage restores its intact parts", path,
                      file ? "damaged" : "truncated", offset));
  };
  const auto next_record = [&] {
    const std::string prefix = read_up_to(file, kBackupPrefixBytes);
    std::size_t length = 0;
    std::from_chars(prefix.data(), prefix.data() + prefix.size(), length, 16);
    require(length <= kBackupRecordBytesMax);
    std::string record = read_up_to(file, length);
    require(prefix == backup_prefix(record, checksum));
    offset += prefix.size() + length;
    return record;
  };
  const auto header = cluster::decode<BackupHeader>(next_record());
  std::error_code is_pipe;
  const std::uint64_t size = std::filesystem::file_size(path, is_pipe);
  ImageAssembler assembler;
  ProgressLog progress;
  for (std::string chunk = next_record(); !chunk.empty(); chunk = next_record()) {
    require(assembler.add(chunk));
    if (!is_pipe) progress.show_bytes("verifying", offset + kBackupPrefixBytes, size);
  }
  require(header && partition_all_slots(assembler.images()) && file.peek() == EOF);
  for (const cluster::Image& image : assembler.images()) cluster::require_level(path, image.level);
  return {*header, assembler.images()};
}

}  // namespace ovid::app
