#include "app/commands/operate/backup_file.hpp"

#include <cerrno>
#include <charconv>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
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
#include "runtime/operator/restore.hpp"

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

/// Keeps the file open, so a later backup may take its name meanwhile.
class BackupReader {
 public:
  explicit BackupReader(const std::string& path) : path_(path), file_(path, std::ios::binary) {
    if (!file_) disk::fail("read " + path);
    if (read_up_to(file_, kBackupMagic.size()) != kBackupMagic)
      throw base::CannotStart(path + " is not an Ovid backup");
    if (const std::string version = read_up_to(file_, kBackupVersion.size());
        version != kBackupVersion && version != kFirstBackupVersion && file_)
      throw base::CannotStart(path + " has a newer backup format; upgrade Ovid");
  }

  Backup verify(bool keeps_values) {
    const auto header = cluster::decode<BackupHeader>(next_record());
    std::error_code is_pipe;
    const std::uint64_t size = std::filesystem::file_size(path_, is_pipe);
    ProgressLog progress;
    const auto show = [&] {
      if (!is_pipe) progress.show_bytes("verifying", at_.offset + kBackupPrefixBytes, size);
    };
    std::vector<cluster::Image> images;
    while (true) {
      const Position begin = at_;
      std::optional<cluster::Image> image = next_image(show);
      if (!image) break;
      for (const agent::SlotRange range : image->slots) extents_[range.first] = {begin, at_};
      bytes_ += base::size_of(image->values);
      if (!keeps_values) image->values = base::Rope();
      images.push_back(*std::move(image));
    }
    require(header && partition_all_slots(images) && file_.peek() == EOF);
    for (const cluster::Image& image : images) cluster::require_level(path_, image.level);
    return {*header, std::move(images)};
  }

  base::Rope read_again(const cluster::SlotSet& slots, const std::function<void()>& on_progress) {
    const auto [begin, end] = extents_.at(slots.front().first);
    at_ = begin;
    file_.clear();
    file_.seekg(static_cast<std::streamoff>(at_.offset));
    std::optional<cluster::Image> image = next_image(on_progress);
    if (!image || at_ != end) throw base::CannotStart(path_ + " has changed since it was verified");
    return std::move(image->values);
  }

  std::uint64_t bytes() const { return bytes_; }

 private:
  struct Position {
    std::uint64_t offset = kBackupMagic.size() + kBackupVersion.size();
    std::uint32_t checksum = 0;  // The checksum of all records before the offset.
    bool operator==(const Position&) const = default;
  };
  struct Extent {
    Position begin;
    Position end;
  };

  void require(bool condition) const {
    if (!condition)
      throw base::CannotStart(
          fmt::format("{} is {} after byte {}; --salvage restores its intact parts", path_,
                      file_ ? "damaged" : "truncated", at_.offset));
  }

  std::string next_record() {
    const std::string prefix = read_up_to(file_, kBackupPrefixBytes);
    std::size_t length = 0;
    std::from_chars(prefix.data(), prefix.data() + prefix.size(), length, 16);
    require(length <= kBackupRecordBytesMax);
    std::string record = read_up_to(file_, length);
    require(prefix == backup_prefix(record, at_.checksum));
    at_.offset += prefix.size() + length;
    return record;
  }

  /// Returns nullopt at the end record.
  std::optional<cluster::Image> next_image(const std::function<void()>& on_progress) {
    ImageAssembler assembler;
    while (assembler.images().empty()) {
      const std::string chunk = next_record();
      if (chunk.empty()) return std::nullopt;
      require(assembler.add(chunk));
      if (on_progress) on_progress();
    }
    return assembler.images().front();
  }

  const std::string path_;
  std::ifstream file_;
  Position at_;
  std::map<std::uint16_t, Extent> extents_;  // of the images, by the first slot of each range
  std::uint64_t bytes_ = 0;
};

cluster::Image Backup::load(cluster::Image image, const std::function<void()>& on_progress) const {
  if (reader) image.values = reader->read_again(image.slots, on_progress);
  return image;
}

std::uint64_t Backup::bytes() const {
  return reader ? reader->bytes() : bytes_in(images);
}

Backup read_backup(const std::string& path, bool streams) {
  auto reader = std::make_shared<BackupReader>(path);
  const bool keeps_values = !streams || !std::filesystem::is_regular_file(path);
  Backup backup = reader->verify(keeps_values);
  if (!keeps_values) backup.reader = std::move(reader);
  return backup;
}

}  // namespace ovid::app
