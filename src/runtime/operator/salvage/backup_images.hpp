#pragma once

// Assembles the images of a damaged backup, of any version, from its intact chunks.

#include <cstdint>
#include <span>
#include <vector>

#include "runtime/operator/image_chunks.hpp"
#include "runtime/operator/salvage/report.hpp"

namespace ovid::salvage {

/// What an agent can start from if some values of its image are lost.
enum class Remainder : std::uint8_t { Nothing, Prefix, Keys, Pages };

struct FoundChunk {
  app::ImageChunk chunk;
  bool follows_gap = false;  ///< in the file; only matters for version 1, which has no numbers
};

/// The images own their bytes, and need not cover all slots. Throws std::runtime_error if the
/// remainder is Keys, but the values are not those of a store.
std::vector<cluster::Image> salvage_images(std::span<const FoundChunk> chunks, Remainder remainder,
                                           Report& report);

}  // namespace ovid::salvage
