#pragma once
// What the checkers of a run find.

#include <optional>
#include <string>
#include <utility>

#include "core/observe/names.hpp"

namespace ovid::sim {

class Findings {
 public:
  /// A broken promise, as text. Only the first counts: a run ends there.
  void broken(std::string what) {
    if (!first_) first_ = std::move(what);
  }
  const std::optional<std::string>& first() const { return first_; }

  /// What findings and the trace call the nodes.
  const observe::Names& names() const { return names_; }
  void set_names(observe::Names names) { names_ = std::move(names); }

 private:
  std::optional<std::string> first_;
  observe::Names names_;
};

}  // namespace ovid::sim
