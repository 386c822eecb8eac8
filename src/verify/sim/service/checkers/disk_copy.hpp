#pragma once

// The files of a simulated box at one moment, to be damaged and salvaged.

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "runtime/operator/salvage/directories.hpp"

namespace ovid::service_sim {

class DiskCopy {
 public:
  DiskCopy(std::string box, std::span<const store::File> files);

  /// Valid until the next change.
  salvage::Directory read() const;
  /// Flips a bit in the header or the contents of each log record that matches. Returns those.
  std::vector<std::string> destroy_records(const std::function<bool(std::string_view)>& matches,
                                           const app::RandomBelow& random);
  /// Overwrites up to this many bytes anywhere.
  void zero(std::size_t bytes_max, const app::RandomBelow& random);

 private:
  std::string box_;
  std::vector<std::pair<std::string, std::string>> files_;
};

}  // namespace ovid::service_sim
