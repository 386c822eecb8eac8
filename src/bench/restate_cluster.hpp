#pragma once
// The baseline of `ovid-bench http`: three Restate nodes on loopback, and one Node.js process that
// serves their counters and workflows.

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "bench/folder.hpp"
#include "bench/measure.hpp"

namespace ovid::bench {

inline constexpr std::string_view kHowToInstallRestate =
    "with Node.js in PATH, run `npm install --ignore-scripts --prefix DIR "
    "@restatedev/restate-server @restatedev/restate-sdk`, and pass --restate DIR";

/// Failures throw BenchError.
class RestateCluster {
 public:
  /// Uses the installation in `choice.restate`. Returns once every node serves the counters.
  /// A `key_lifetime` of 0 leaves the retention of idempotency keys at its default.
  RestateCluster(const Choice& choice, int partitions, std::chrono::seconds key_lifetime);

  /// The HTTP ingress of each node.
  std::vector<int> ports() const;
  Usage usage() const;

 private:
  std::string configuration(int node, int partitions) const;

  const Folder folder_;
  const int port_;
  const std::chrono::seconds key_lifetime_;
  std::vector<Child> processes_;
};

}  // namespace ovid::bench
