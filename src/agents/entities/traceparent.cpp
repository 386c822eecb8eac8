#include "agents/entities/traceparent.hpp"

#include <cstddef>

#include <fmt/format.h>

#include "core/base/words.hpp"

namespace ovid::entities {
namespace {

constexpr std::string_view kTraceDigits = "0123456789abcdef";
constexpr std::size_t kKnownTraceFlags = 3;  // The flags "sampled" and "random".

bool is_trace_field(std::string_view field, std::size_t digits) {
  return field.size() == digits && field.find_first_not_of(kTraceDigits) == std::string_view::npos;
}

bool is_nonzero_trace_field(std::string_view field, std::size_t digits) {
  return is_trace_field(field, digits) && field.find_first_not_of('0') != std::string_view::npos;
}

}  // namespace

TraceParent TraceParent::parse(std::string_view header) {
  const auto [version, after_version] = base::halves_of(header, '-');
  const auto [trace, after_trace] = base::halves_of(after_version, '-');
  const auto [parent, after_parent] = base::halves_of(after_trace, '-');
  // A later version may append fields and define further flags, which are dropped.
  const bool is_later = version != "00";
  const std::string_view flags = is_later ? base::halves_of(after_parent, '-').first : after_parent;
  if (!is_trace_field(version, 2) || version == "ff" || !is_nonzero_trace_field(trace, 32) ||
      !is_nonzero_trace_field(parent, 16) || !is_trace_field(flags, 2))
    return {};
  if (!is_later) return {std::string(header)};
  return {
      fmt::format("00-{}-{}-0{}", trace, parent, kTraceDigits.find(flags[1]) & kKnownTraceFlags)};
}

std::string TraceParent::trace_id() const {
  return std::string(base::halves_of(base::halves_of(value, '-').second, '-').first);
}

}  // namespace ovid::entities
