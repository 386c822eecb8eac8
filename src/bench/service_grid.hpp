#pragma once
// The key-value store or the application of a service file on loopback, controlled with the
// commands of `ovid`.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "bench/folder.hpp"
#include "bench/measure.hpp"
#include "ovid/app/agent_kinds.hpp"

namespace ovid::bench {

struct StoreShape {
  int boxes = 3;  ///< A grid can grow to at most 5.
  int replicas = 3;
  int shards = 1;
  std::int64_t capacity = 0;  ///< of a shard, in bytes; 0: the default
  bool curve = false;
  bool slow_disks = false;  ///< the boxes obey delay_syncs_on_request()
  /// If set, the last box hosts only an agent of this kind, whose route 1 leads to the store.
  std::function<app::AgentKind(const Channel& parent)> client{};
  std::string application{};  ///< if set, the type of an application that replaces the store
  std::string code{};         ///< the directory whose entries appear beside its service file
  std::chrono::seconds key_lifetime{};     ///< of its idempotency keys; 0: the default
  std::chrono::milliseconds round_trip{};  ///< between boxes; a grid keeps that of its first shape
};

/// Boxes are numbered from 0, and each has a gateway: `resp` for the store, `http` for an
/// application. Failures throw BenchError.
class ServiceGrid {
 public:
  /// Returns once the grid is healthy. Borrows `choice`.
  ServiceGrid(const Choice& choice, const StoreShape& shape);

  /// Rewrites the file and starts its new boxes, in preparation for `ovid apply`.
  void configure(const StoreShape& shape);
  /// Starts a stopped box. Returns once its gateway listens.
  void start(int box);
  void stop(int box);

  static std::string name(int box);
  std::string directory(int box) const { return folder_.path() + "/store/" + name(box); }
  std::string file() const { return folder_.path() + "/store.toml"; }
  /// The box that leads the first shard. Waits until the grid is healthy.
  int leader() const;
  int gateway_port(int box) const { return port_ + boxes_max_ + box; }
  /// Of all gateways.
  std::vector<int> ports() const;
  const Child& process(int box) const { return boxes_.at(box); }
  /// Of all boxes.
  Seconds processor_time() const;
  /// Of all boxes and their workers.
  Usage usage() const;
  std::uint64_t disk_bytes(int box) const;
  /// Leaves out the zeros that a log writes ahead of its end.
  std::uint64_t stored_bytes(int box) const;

 private:
  static constexpr int kShapeBoxesMax = 5;
  int proxy_port(int box) const { return port_ + 2 * boxes_max_ + box; }
  std::string text_for(const StoreShape& shape) const;
  void link_code(const std::string& code) const;
  Child spawn(int box) const;

  const Choice& choice_;
  const Folder folder_;
  const int boxes_max_;
  const int port_;
  StoreShape shape_;
  std::optional<Child> proxy_;
  std::map<int, Child> boxes_;
};

}  // namespace ovid::bench
