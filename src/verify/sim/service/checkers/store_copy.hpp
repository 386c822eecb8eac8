#pragma once

// Reads the keys of a store from its images.

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "agents/kvs/keyspace.hpp"
#include "agents/kvs/resp.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::service_sim {

class StoreCopy {
 public:
  explicit StoreCopy(std::span<const cluster::Image> images);

  /// To a read of the key in its first argument. Empty if no image has that key's slot.
  std::string reply(const resp::Arguments& command);
  /// The elements of an array reply; none if it has a null.
  std::vector<std::string> strings(const resp::Arguments& command);

 private:
  std::vector<std::pair<cluster::SlotSet, agents::Keyspace>> shards_;
};

}  // namespace ovid::service_sim
