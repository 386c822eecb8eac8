#include "app/commands/operate/backup_salvage.hpp"

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "cluster/layout/codec.hpp"
#include "cluster/layout/level.hpp"
#include "drivers/disk/folder.hpp"
#include "operator/image_chunks.hpp"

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

class ImageSalvager {
 public:
  ImageSalvager(Remainder remainder, SalvagedBackup& result)
      : remainder_(remainder), result_(result) {}

  void add(const ImageChunk& chunk, bool after_gap) {
    if (image_ && image_->slots != chunk.slots) finish(false);
    const bool begins = !image_;
    if (begins)
      image_ = {
          chunk.slots,   chunk.has_checkpoint, {}, chunk.level, {}, chunk.time, chunk.uses_time,
          chunk.version, chunk.scripts_off};
    // Chunks of version 1 are not numbered, so there a gap may belong to this image.
    const std::uint64_t expected = begins ? 0 : index_ + 1;
    if (chunk.position ? chunk.position->index != expected : after_gap) {
      has_loss_ = drops_value_ = true;  // the next value may have begun in the gap
      if (image_->values.empty()) image_->has_checkpoint = false;
    }
    index_ = chunk.position ? chunk.position->index : 0;
    if (!has_loss_ || remainder_ == Remainder::AnyValues)
      for (const ValueFragment& fragment : chunk.fragments) {
        partial_ += fragment.bytes;
        if (!fragment.ends_value) continue;
        std::string value = std::exchange(partial_, {});
        if (!std::exchange(drops_value_, false))
          image_->values.push_back(base::Bytes::of(std::move(value)));
      }
    image_->ports = chunk.ports;
    if (chunk.ends_image) finish(true);
  }

  void finish(bool has_end) {
    if (!image_) return;
    const bool is_whole = has_end && !has_loss_;
    const bool is_usable =
        is_whole || (remainder_ != Remainder::Nothing && !image_->values.empty());
    if (!is_whole)
      result_.losses.push_back(fmt::format(
          "a shard of {} hash slots is incomplete; {}", cluster::count_of(image_->slots),
          !is_usable                        ? "it cannot be used"
          : remainder_ == Remainder::Prefix ? "all writes after the damage are missing"
                                            : "the keys in its damaged parts are missing"));
    if (is_usable) result_.backup.images.push_back(*std::move(image_));
    image_.reset();
    partial_.clear();
    has_loss_ = drops_value_ = false;
  }

 private:
  const Remainder remainder_;
  SalvagedBackup& result_;
  std::optional<cluster::Image> image_;
  std::uint64_t index_ = 0;  // of its last chunk
  std::string partial_;
  bool has_loss_ = false;
  bool drops_value_ = false;
};

}  // namespace

SalvagedBackup salvage_backup(const std::string& path, Remainder remainder) {
  const std::filesystem::path absolute = std::filesystem::absolute(path);
  const disk::FileBytes bytes =
      disk::Folder(absolute.parent_path()).read(absolute.filename(), disk::Unreadable::Zeros);
  const std::string_view file = bytes.view();
  SalvagedBackup result{{.is_salvaged = true}};
  ImageSalvager images(remainder, result);
  std::size_t end = file.find('\n') + 1;  // of the last intact record
  if (const auto record = record_at(file, end))
    if (const auto header = cluster::decode<BackupHeader>(*record)) {
      result.backup.header = *header;
      end += kBackupPrefixBytes + record->size();
    }
  for (std::size_t at = end; at < file.size();) {
    const auto record = record_at(file, at);
    const auto chunk = record ? decode_chunk(*record) : std::nullopt;
    if (!chunk) {
      ++at;
      continue;
    }
    cluster::require_level(path, chunk->level);
    images.add(*chunk, at != end);
    end = at += kBackupPrefixBytes + record->size();
  }
  images.finish(false);
  return result;
}

}  // namespace ovid::app
