#pragma once

// Splits the images of an agent into checksummed chunks of about 1 MiB, and reassembles them. The
// same chunks travel over the operator channel and are stored in backup files.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/layout/settings.hpp"

namespace ovid::app {

/// Releases each value once it has been read.
class ImageSplitter {
 public:
  explicit ImageSplitter(cluster::Image image) : image_(std::move(image)) {}
  /// Empty after the last chunk. An image has at least one.
  std::string next();

 private:
  cluster::Image image_;
  std::size_t value_ = 0;
  bool finished_ = false;
};

class ImageAssembler {
 public:
  /// False if the chunk is damaged.
  [[nodiscard]] bool add(std::string_view chunk);
  /// Those that are complete.
  const std::vector<cluster::Image>& images() const { return images_; }

 private:
  std::vector<cluster::Image> images_;
  base::Rope values_;
  std::string partial_value_;
};

bool is_intact_chunk(std::string_view chunk);

/// Whether the images cover every hash slot exactly once.
bool partition_all_slots(const std::vector<cluster::Image>& images);

}  // namespace ovid::app
