#pragma once
// Finds out how many events a reader of feeds has not got.

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "analysis/feed/told.hpp"

namespace ovid::feed {

class Gaps {
 public:
  /// How many events of the kind are missing between the last one of the node and this one.
  std::uint64_t before(const Told& told) {
    const std::uint64_t seq = told.stamp.seq;
    const auto [last, first] = last_.try_emplace({told.node, told.event.index()}, seq);
    const std::uint64_t missing = !first && seq > last->second ? seq - last->second - 1 : 0;
    last->second = seq;
    return missing;
  }
  /// The connection to the node was lost: another process of it counts anew, and what this one told
  /// in the meantime was for nobody.
  void forget(base::NodeId node) {
    last_.erase(last_.lower_bound({node, 0}), last_.upper_bound({node, SIZE_MAX}));
  }

 private:
  std::map<std::pair<base::NodeId, std::size_t>, std::uint64_t> last_;  // by node and kind
};

}  // namespace ovid::feed
