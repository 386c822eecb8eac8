#pragma once

// The client side of `ovid backup`.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/operator/session.hpp"

namespace ovid::app {

struct BackupSummary {
  std::uint64_t bytes = 0;
  std::size_t shards = 0;
};

struct BackupOutput {
  /// At the start of each attempt. What was appended before is void.
  std::function<void(const cluster::Spec& spec)> begin;
  /// A chunk (image_chunks.hpp) that has been verified.
  std::function<void(std::string_view chunk)> append;
  /// The chunks are complete, cover each slot once, and hold every write that was acknowledged
  /// before back_up() was called.
  std::function<void(const BackupSummary&)> commit;
};

void back_up(OperatorSession& session, const std::string& agent, BackupOutput output);

/// Which slots to keep of each image, so that each slot comes from one image that has all its
/// acknowledged writes. Nullopt if some slot has no such image.
std::optional<std::vector<cluster::SlotSet>> choose_slots(
    const std::vector<cluster::Coverage>& images);

}  // namespace ovid::app
