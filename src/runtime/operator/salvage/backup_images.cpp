#include "runtime/operator/salvage/backup_images.hpp"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/salvage.hpp"
#include "runtime/operator/salvage/snapshots.hpp"

namespace ovid::salvage {
namespace {

/// Equal for the chunks of one image, and for no others of this or another backup.
auto identity_of(const app::ImageChunk& chunk) {
  return std::tuple(chunk.slots, chunk.time.unix_time, chunk.time.elapsed,
                    chunk.position.value_or(app::ChunkPosition()).image_bytes);
}

class ImageChunks {
 public:
  explicit ImageChunks(const app::ImageChunk& first) : last_(&first) {}

  bool owns(const app::ImageChunk& chunk) const {
    return identity_of(chunk) == identity_of(*last_);
  }

  void add(const app::ImageChunk& chunk, bool follows_gap) {
    if (const auto& at = chunk.position) {
      if (at->index < next_index_) return;  // a copy
      follows_gap = at->index != next_index_ || (at->index > 0 && at->previous != last_->checksum);
      next_index_ = at->index + 1;
    }
    if (follows_gap) values_.skip_gap(chunk.begins_value);
    for (const app::ValueFragment& each : chunk.fragments) values_.add(each.bytes, each.ends_value);
    last_ = &chunk;
  }

  std::optional<cluster::Image> finish(Remainder remainder, Report& report) {
    if (!last_->ends_image) values_.skip_gap(false);
    const Runs& runs = values_.runs;
    cluster::Image image{last_->slots,
                         last_->has_checkpoint && !runs[0].empty(),
                         {},
                         last_->level,
                         last_->ports,
                         last_->time,
                         last_->uses_time,
                         last_->version,
                         last_->scripts_off};
    const std::string what =
        fmt::format("a shard of {} hash slots is incomplete", cluster::count_of(image.slots));
    if (runs.size() > 1 && remainder == Remainder::Keys) {
      const agents::MendedPieces mended = agents::mend_pieces(runs);
      report.drop_keys(what, mended.dropped, mended.is_dropped_exact);
      image.values = owned(mended.pieces);
      return image;
    }
    if (runs.size() > 1 && remainder == Remainder::Pages) {
      report.drop_keys(what, 0, false);
      image.values = joined(runs);
      return image;
    }
    if (runs.size() > 1 && (remainder == Remainder::Nothing || runs[0].empty())) {
      report.warnings.push_back(what + ", and cannot be used");
      return std::nullopt;
    }
    if (runs.size() > 1)
      report.drop_keys(what + "; all writes after the damage are missing", 0, false);
    image.values = owned(runs[0]);
    return image;
  }

 private:
  const app::ImageChunk* last_;
  RunCollector values_;
  std::uint64_t next_index_ = 0;
};

}  // namespace

std::vector<cluster::Image> salvage_images(std::span<const FoundChunk> chunks, Remainder remainder,
                                           Report& report) {
  std::vector<ImageChunks> found;
  for (const FoundChunk& each : chunks) {
    const auto known =
        std::ranges::find_if(found, [&](const auto& image) { return image.owns(each.chunk); });
    (known != found.end() ? *known : found.emplace_back(each.chunk))
        .add(each.chunk, each.follows_gap);
  }
  std::vector<cluster::Image> images;
  for (ImageChunks& each : found)
    if (auto image = each.finish(remainder, report)) images.push_back(*std::move(image));
  return images;
}

}  // namespace ovid::salvage
