#include "app/commands/operate/backup_salvage.hpp"

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <vector>

#include "platform/disk/folder.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/level.hpp"
#include "runtime/operator/image_chunks.hpp"

namespace ovid::app {
namespace {

/// The bytes of the record whose prefix seems to begin here.
std::optional<std::string_view> record_at(std::string_view file, std::size_t at) {
  const std::string_view prefix = file.substr(at, kBackupPrefixBytes);
  if (prefix.size() < kBackupPrefixBytes || prefix[8] != ' ' || prefix.back() != '\n')
    return std::nullopt;
  std::size_t length = 0;
  if (std::from_chars(prefix.data(), prefix.data() + 8, length, 16).ptr != prefix.data() + 8)
    return std::nullopt;
  return file.substr(at + kBackupPrefixBytes, length);
}

/// The running checksum after the record here.
std::uint32_t checksum_at(std::string_view file, std::size_t at) {
  std::uint32_t checksum = 0;
  std::from_chars(&file[at + 9], &file[at + kBackupPrefixBytes - 1], checksum, 16);
  return checksum;
}

}  // namespace

Backup salvage_backup(const std::string& path, salvage::Remainder remainder) {
  const std::filesystem::path absolute = std::filesystem::absolute(path);
  const disk::FileBytes bytes =
      disk::Folder(absolute.parent_path()).read(absolute.filename(), disk::Unreadable::Zeros);
  const std::string_view file = bytes.view();
  Backup backup{.is_salvaged = true};
  std::size_t at = file.find('\n') + 1;
  std::uint32_t checksum = 0;
  if (const auto record = record_at(file, at);
      record && file.substr(at).starts_with(backup_prefix(*record, checksum))) {
    backup.header = cluster::decode<BackupHeader>(*record).value_or(BackupHeader());
    at += kBackupPrefixBytes + record->size();
  }
  std::vector<salvage::FoundChunk> chunks;
  while (at < file.size()) {
    const auto record = record_at(file, at);
    const auto chunk = record ? decode_chunk(*record) : std::nullopt;
    const std::size_t end = at + kBackupPrefixBytes + record.value_or("").size();
    if (chunk) {
      cluster::require_level(path, chunk->level);
      chunks.push_back({*chunk, !file.substr(at).starts_with(backup_prefix(*record, checksum))});
      checksum = checksum_at(file, at);
    }
    // A damaged record is not searched if its length is right: a key may hold another backup.
    at = chunk || (record && end < file.size() && record_at(file, end)) ? end : at + 1;
  }
  backup.images = salvage::salvage_images(chunks, remainder, backup.report);
  return backup;
}

}  // namespace ovid::app
