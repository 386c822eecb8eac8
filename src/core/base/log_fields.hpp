#pragma once

// These fields say which work of an application a log line is about. The log omits the empty ones.

#include <cstdint>
#include <functional>
#include <string>
#include <tuple>

#include "ovid/base/severity.hpp"

namespace ovid::base {

struct LogFields {
  std::string trace_id{};
  std::string entity{};  ///< A name like "Order/17"; set if any other field is.
  std::string task{};
  std::uint64_t attempt = 0;

  bool empty() const { return entity.empty(); }
  static auto fields(auto& self) {
    return std::tie(self.trace_id, self.entity, self.task, self.attempt);
  }
  bool operator==(const LogFields&) const = default;
};

using LogWithFields = std::function<void(Severity, const std::string&, const LogFields&)>;

}  // namespace ovid::base
