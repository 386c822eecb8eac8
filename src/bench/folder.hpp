#pragma once
// A folder for what a benchmark writes.

#include <string>

#include "platform/os/temporary.hpp"

namespace ovid::bench {

/// New, and removed with all that is in it when destroyed.
class Folder : public app::TemporaryDirectory {
 public:
  /// BenchError if no folder can be made in `in`.
  explicit Folder(const std::string& in);

  /// The path of a new folder in it.
  std::string make(const std::string& name) const;
};

}  // namespace ovid::bench
