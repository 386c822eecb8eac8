#pragma once
// The key-value store of a service file on loopback, controlled with the commands of `ovid`.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "bench/folder.hpp"
#include "bench/measure.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::bench {

struct StoreShape {
  int boxes = 3;  ///< at most 5
  int replicas = 3;
  int shards = 1;
  bool curve = false;
  /// If set, the last box hosts only an agent of this kind, whose route 1 leads to the store.
  std::function<app::AgentKind(const Channel& parent)> client{};
};

/// Boxes are numbered from 0, and each has a `resp` gateway. Failures throw BenchError.
class ServiceGrid {
 public:
  /// Returns once the grid is healthy. Borrows `choice`.
  ServiceGrid(const Choice& choice, const StoreShape& shape);

  /// Rewrites the file and starts its new boxes, in preparation for `ovid apply`.
  void configure(const StoreShape& shape);
  std::string file() const { return folder_.path() + "/store.toml"; }
  /// The box that leads the first shard. Waits until the grid is healthy.
  int leader() const;
  int gateway_port(int box) const { return port_ + kShapeBoxesMax + box; }
  const Child& process(int box) const { return boxes_.at(box); }
  /// Of all boxes.
  Seconds processor_time() const;
  std::uint64_t disk_bytes(int box) const;

 private:
  static constexpr int kShapeBoxesMax = 5;
  std::string text_for(const StoreShape& shape) const;
  Child start(int box, const StoreShape& shape) const;

  const Choice& choice_;
  const Folder folder_;
  const int port_;
  std::map<int, Child> boxes_;
};

}  // namespace ovid::bench
