#pragma once

// The client side of `ovid restore`.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "operator/image_chunks.hpp"
#include "operator/session.hpp"

namespace ovid::app {

struct RestoreOrder {
  std::string agent{};
  std::string type{};                    ///< of the agent that has written the data
  std::vector<cluster::Image> images{};  ///< cover each slot once
  bool delete_data = false;
  std::size_t chunk_bytes = kImageChunkBytes;
};

std::uint64_t bytes_in(const std::vector<cluster::Image>& images);

/// Makes the image take its Unix time from the boxes, since that of its source may be wrong. A
/// store loses the keys that had expired by then, and the state of its former clients.
void prepare_for_restore(const std::string& type, cluster::Image& image);

/// `done` runs once the data has been replaced, and the agent has been resharded to match its file
/// or that resharding has been aborted. Calls prepare_for_restore().
void restore(OperatorSession& session, RestoreOrder order,
             std::function<void(bool resharded)> done);

}  // namespace ovid::app
