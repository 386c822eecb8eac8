#include "operator/image_chunks.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <tuple>

#include "cluster/layout/codec.hpp"
#include "core/store/codec.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kImageChunkBytes = std::size_t{1} << 20;
constexpr std::size_t kFragmentOverheadBytes = 16;

struct ValueFragment {
  std::string_view bytes{};
  bool ends_value = false;
};

/// Backup files depend on these fields.
struct ImageChunk {
  std::vector<ValueFragment> fragments{};
  bool ends_image = false;
  cluster::SlotSet slots{};
  bool has_checkpoint = false;
  cluster::Level level = cluster::kFirstLevel;
  std::set<std::uint16_t> ports{};  ///< only in the last chunk

  static auto fields(auto& self) {
    return std::tie(self.fragments, self.ends_image, self.slots, self.has_checkpoint);
  }
  static auto added(auto& self) { return std::tie(self.level, self.ports); }
};

struct SealedChunk {
  std::uint32_t checksum = 0;
  std::string_view chunk{};
};

std::optional<ImageChunk> unseal(std::string_view bytes) {
  const auto sealed = cluster::decode<SealedChunk>(bytes);
  if (!sealed || sealed->checksum != store::checksum_of(sealed->chunk)) return std::nullopt;
  return cluster::decode<ImageChunk>(sealed->chunk);
}

}  // namespace

std::string ImageSplitter::next() {
  if (finished_) return {};
  ImageChunk chunk{
      .slots = image_.slots, .has_checkpoint = image_.has_checkpoint, .level = image_.level};
  base::Rope consumed;  // owns the fragments until they are encoded
  for (std::size_t used = 0; used < kImageChunkBytes && value_ < image_.values.size();) {
    base::Bytes& value = image_.values[value_];
    const std::string_view part = value.view().substr(0, kImageChunkBytes - used);
    chunk.fragments.push_back({part, part.size() == value.size()});
    used += part.size() + kFragmentOverheadBytes;
    if (part.size() == value.size()) {
      consumed.push_back(std::move(value));
      ++value_;
    } else {
      value = value.without_first(part.size());
    }
  }
  chunk.ends_image = finished_ = value_ == image_.values.size();
  if (finished_) chunk.ports = image_.ports;
  const std::string bytes = cluster::encode(chunk);
  return cluster::encode(SealedChunk{store::checksum_of(bytes), bytes});
}

bool ImageAssembler::add(std::string_view chunk) {
  const auto contents = unseal(chunk);
  if (!contents) return false;
  for (const ValueFragment& fragment : contents->fragments) {
    partial_value_ += fragment.bytes;
    if (fragment.ends_value) values_.push_back(base::Bytes::of(std::exchange(partial_value_, {})));
  }
  if (!contents->ends_image) return true;
  if (!partial_value_.empty() || (contents->has_checkpoint && values_.empty())) return false;
  images_.push_back({contents->slots, contents->has_checkpoint, std::exchange(values_, {}),
                     contents->level, contents->ports});
  return true;
}

bool is_intact_chunk(std::string_view chunk) {
  return unseal(chunk).has_value();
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
