#pragma once

// Splits the images of an agent into checksummed chunks of about 1 MiB, and reassembles them. The
// same chunks travel over the operator channel and are stored in backup files.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "replication/cluster/layout/settings.hpp"

namespace ovid::app {

inline constexpr std::size_t kImageChunkBytes = std::size_t{1} << 20;

struct ValueFragment {
  std::string_view bytes{};
  bool ends_value = false;
};

/// Where a chunk belongs in its image. The checksum of a chunk covers that of the previous one, so
/// the last checksum covers the whole image.
struct ChunkPosition {
  std::uint64_t index = 0;
  std::uint32_t previous = 0;     ///< the checksum of the previous chunk
  std::uint64_t image_bytes = 0;  ///< of all values

  static auto fields(auto& self) { return std::tie(self.index, self.previous, self.image_bytes); }
  bool operator==(const ChunkPosition&) const = default;
};

/// Backup files depend on these fields.
struct ImageChunk {
  std::vector<ValueFragment> fragments{};
  bool ends_image = false;
  cluster::SlotSet slots{};
  bool has_checkpoint = false;
  cluster::Level level = cluster::kFirstLevel;
  std::set<std::uint16_t> ports{};          ///< only in the last chunk
  std::optional<ChunkPosition> position{};  ///< absent in backups of version 1
  agent::StepTime time{};
  bool uses_time = false;
  cluster::AgentVersion version = cluster::kFirstAgentVersion;
  bool scripts_off = false;
  bool begins_value = false;   ///< with its first fragment; never set below kLabeledLevel
  std::uint32_t checksum = 0;  ///< of the encoded fields; not one of them

  static auto fields(auto& self) {
    return std::tie(self.fragments, self.ends_image, self.slots, self.has_checkpoint);
  }
  static auto added(auto& self) {
    return std::tie(self.level, self.ports, self.position, self.time, self.uses_time, self.version,
                    self.scripts_off, self.begins_value);
  }
};

/// Nullopt if it is damaged. The fragments borrow from `bytes`.
std::optional<ImageChunk> decode_chunk(std::string_view bytes);

/// Releases each value once it has been read.
class ImageSplitter {
 public:
  explicit ImageSplitter(cluster::Image image, std::size_t chunk_bytes = kImageChunkBytes);
  /// Before the first chunk.
  void set_slots(cluster::SlotSet slots) { image_.slots = std::move(slots); }
  /// Empty after the last chunk. An image has at least one.
  std::string next();
  std::uint64_t next_index() const { return position_.index; }
  bool finished() const { return finished_; }
  /// Gives up the values that have not been read.
  base::PieceStream abandon() { return std::exchange(unread_, {}); }

 private:
  cluster::Image image_;  // without its values
  base::PieceStream unread_;
  std::size_t chunk_bytes_;
  ChunkPosition position_;
  base::Bytes remainder_;  // of the value in which the last chunk has ended
  bool finished_ = false;
};

/// Checks the chunks of consecutive images.
class ChunkVerifier {
 public:
  /// Nullopt if the chunk is damaged, is not the next one, or ends an image of the wrong length.
  [[nodiscard]] std::optional<ImageChunk> add(std::string_view bytes);
  bool is_inside_image() const { return expected_.index > 0; }

 private:
  ChunkPosition expected_;
  std::uint64_t received_ = 0;  // bytes of this image
};

class ImageAssembler {
 public:
  /// False unless a ChunkVerifier accepts the chunk.
  [[nodiscard]] bool add(std::string_view chunk);
  /// Those that are complete.
  const std::vector<cluster::Image>& images() const { return images_; }
  /// Gives up all values.
  base::PieceStream abandon();

 private:
  ChunkVerifier verifier_;
  std::vector<cluster::Image> images_;
  base::Rope values_;
  std::string partial_value_;
};

/// Whether the images cover every hash slot exactly once.
bool partition_all_slots(const std::vector<cluster::Image>& images);

}  // namespace ovid::app
