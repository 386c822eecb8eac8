#include "runtime/operator/image_chunks.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>

#include "core/store/codec.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kFragmentOverheadBytes = 16;

struct SealedChunk {
  std::uint32_t checksum = 0;
  std::string_view chunk{};
};

}  // namespace

std::optional<ImageChunk> decode_chunk(std::string_view bytes) {
  const auto sealed = cluster::decode<SealedChunk>(bytes);
  if (!sealed || sealed->checksum != store::checksum_of(sealed->chunk)) return std::nullopt;
  auto chunk = cluster::decode<ImageChunk>(sealed->chunk);
  if (chunk) chunk->checksum = sealed->checksum;
  return chunk;
}

ImageSplitter::ImageSplitter(cluster::Image image, std::size_t chunk_bytes)
    : image_(std::move(image)),
      unread_(std::exchange(image_.values, {})),
      chunk_bytes_(chunk_bytes) {
  unread_.append(std::exchange(image_.rest, {}));
  position_.image_bytes = unread_.bytes();
}

std::string ImageSplitter::next() {
  if (finished_) return {};
  ImageChunk chunk{.slots = image_.slots,
                   .has_checkpoint = image_.has_checkpoint,
                   .level = image_.level,
                   .time = image_.time,
                   .uses_time = image_.uses_time,
                   .version = image_.version,
                   .scripts_off = image_.scripts_off,
                   .begins_value = image_.level >= agent::kLabeledLevel && remainder_.size() == 0};
  base::Rope consumed;  // owns the fragments until they are encoded
  const auto has_more = [this] { return remainder_.size() > 0 || !unread_.empty(); };
  for (std::size_t used = 0; used < chunk_bytes_ && has_more();) {
    const base::Bytes& value = consumed.emplace_back(
        remainder_.size() > 0 ? std::exchange(remainder_, {}) : unread_.take());
    const std::string_view part = value.view().substr(0, chunk_bytes_ - used);
    chunk.fragments.push_back({part, part.size() == value.size()});
    used += part.size() + kFragmentOverheadBytes;
    if (part.size() < value.size()) remainder_ = value.without_first(part.size());
  }
  chunk.ends_image = finished_ = !has_more();
  if (finished_) chunk.ports = image_.ports;
  chunk.position = position_;
  const std::string bytes = cluster::encode(chunk);
  ++position_.index;
  position_.previous = store::checksum_of(bytes);
  return cluster::encode(SealedChunk{position_.previous, bytes});
}

std::optional<ImageChunk> ChunkVerifier::add(std::string_view bytes) {
  auto chunk = decode_chunk(bytes);
  if (!chunk) return std::nullopt;
  for (const ValueFragment& fragment : chunk->fragments) received_ += fragment.bytes.size();
  if (const auto& position = chunk->position) {
    if (!is_inside_image()) expected_.image_bytes = position->image_bytes;
    if (*position != expected_ || (chunk->ends_image && received_ != expected_.image_bytes))
      return std::nullopt;
  }
  ++expected_.index;
  expected_.previous = chunk->checksum;
  if (chunk->ends_image) *this = {};
  return chunk;
}

bool ImageAssembler::add(std::string_view chunk) {
  const auto contents = verifier_.add(chunk);
  if (!contents) return false;
  // Values that share one block are much faster to copy and to free, which a box does in one turn.
  // The first and the last value may span chunks, and get their own.
  const std::vector<ValueFragment>& parts = contents->fragments;
  std::size_t inner_bytes = 0;
  for (std::size_t i = 1; i + 1 < parts.size(); ++i) inner_bytes += parts[i].bytes.size();
  const auto block = std::make_shared<std::string>();
  block->reserve(inner_bytes);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const auto& [bytes, ends_value] = parts[i];
    if (i > 0 && i + 1 < parts.size() && ends_value && partial_value_.empty()) {
      *block += bytes;
      values_.emplace_back(block, std::string_view(*block).substr(block->size() - bytes.size()));
    } else {
      partial_value_ += bytes;
      if (ends_value) values_.push_back(base::Bytes::of(std::exchange(partial_value_, {})));
    }
  }
  if (!contents->ends_image) return true;
  if (!partial_value_.empty() || (contents->has_checkpoint && values_.empty())) return false;
  images_.push_back({contents->slots, contents->has_checkpoint, std::exchange(values_, {}),
                     contents->level, contents->ports, contents->time, contents->uses_time,
                     contents->version, contents->scripts_off});
  return true;
}

base::PieceStream ImageAssembler::abandon() {
  base::PieceStream all(std::exchange(values_, {}));
  for (cluster::Image& image : std::exchange(images_, {})) all.append(std::move(image.values));
  return all;
}

bool partition_all_slots(const std::vector<cluster::Image>& images) {
  std::vector<agent::SlotRange> ranges;
  for (const cluster::Image& image : images)
    ranges.insert(ranges.end(), image.slots.begin(), image.slots.end());
  std::ranges::sort(ranges, {}, &agent::SlotRange::first);
  std::uint16_t next = 0;
  for (const agent::SlotRange range : ranges) {
    if (range.first != next || range.end <= next) return false;
    next = range.end;
  }
  return next == agent::kHashSlots;
}

}  // namespace ovid::app
