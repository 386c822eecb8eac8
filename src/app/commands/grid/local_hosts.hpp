#pragma once
// Finds the boxes of a configuration that belong to this machine.

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"

namespace ovid::app {

class LocalHosts {
 public:
  /// The places of the boxes whose host is this machine; standard error names each other one once.
  /// Waits a few seconds at most for the resolver.
  std::vector<std::size_t> local_boxes(const config::Configuration& grid);

 private:
  std::set<std::string> reported_;
};

}  // namespace ovid::app
