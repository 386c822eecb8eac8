#pragma once

// The client side of `ovid restore`. It uploads each image to the box that founds its shard, has
// those boxes stage them, and only then asks the controller to begin.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "runtime/operator/image_chunks.hpp"
#include "runtime/operator/session.hpp"

namespace ovid::app {

struct RestoredAgent {
  std::string agent{};
  std::string type{};                    ///< of the agent that has written the data
  std::vector<cluster::Image> images{};  ///< cover each slot once
  /// If this is set, it returns one of the images as it is to be uploaded, and always the same data
  /// for it. So `images` need no values. It calls `on_progress` often, and may throw
  /// std::runtime_error.
  std::function<cluster::Image(const cluster::Image&, const std::function<void()>& on_progress)>
      load{};
  std::uint64_t bytes = 0;  ///< of all values, for the lines of progress
};

struct RestoreOrder {
  std::vector<RestoredAgent> agents{};  ///< at least one, and none twice
  bool delete_data = false;
  std::size_t chunk_bytes = kImageChunkBytes;
};

std::uint64_t bytes_in(const std::vector<cluster::Image>& images);

/// Makes the image take its Unix time from the boxes, since that of its source may be wrong. A
/// store loses the keys that had expired by then, and the state of its former clients.
void prepare_for_restore(const std::string& type, cluster::Image& image);

/// Returns whether the boxes advance the time of a restored application by the age of its images.
/// They then need the Unix time of those, which an earlier release would keep even if it is wrong.
bool counts_age_of_images(const Survey& survey);

/// Why the surveyed grid would refuse the restore, as far as the survey shows; empty if it would
/// not. The survey must have a layout.
std::string foreseen_refusal(const Survey& survey, const RestoreOrder& order);

/// `done` runs once the data has been replaced, and the agents have been resharded to match the
/// file or that resharding has been aborted. Calls prepare_for_restore(), except for an application
/// whose boxes count the age of its images.
void restore(OperatorSession& session, RestoreOrder order,
             std::function<void(bool resharded)> done);

}  // namespace ovid::app
