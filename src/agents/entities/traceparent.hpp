#pragma once

// A `traceparent` (W3C Trace Context, section 3.2) names the request that has caused some work. It
// is stored beside events and states, never in them, so no handler, idempotency key or search sees
// it.

#include <string>
#include <string_view>

namespace ovid::entities {

struct TraceParent {
  /// The records of untraced work do not grow; see cluster/layout/codec.hpp.
  static constexpr bool kIsOmittable = true;

  std::string value{};  ///< It is empty, or a valid header of version 00.

  /// Accepts any bytes, and returns an empty one for an invalid header.
  static TraceParent parse(std::string_view header);

  bool empty() const { return value.empty(); }
  /// Returns 32 hexadecimal digits, or an empty string.
  std::string trace_id() const;
  bool operator==(const TraceParent&) const = default;
};

}  // namespace ovid::entities
