#include "runtime/operator/salvage/report.hpp"

#include <fmt/format.h>

namespace ovid::salvage {
namespace {

std::string count_text(std::uint64_t count, bool is_exact) {
  if (is_exact) return std::to_string(count);
  return count == 0 ? "an unknown number" : fmt::format("at least {}", count);
}

}  // namespace

void Report::add(const Report& other) {
  warnings.insert(warnings.end(), other.warnings.begin(), other.warnings.end());
  lost_entries += other.lost_entries;
  unapplied_calls += other.unapplied_calls;
  dropped_keys += other.dropped_keys;
  is_lost_exact &= other.is_lost_exact;
  is_dropped_exact &= other.is_dropped_exact;
}

void Report::drop_keys(const std::string& what, std::uint64_t keys, bool is_exact) {
  warnings.push_back(fmt::format("{}; keys dropped: {}", what, count_text(keys, is_exact)));
  dropped_keys += keys;
  is_dropped_exact &= is_exact;
}

std::string Report::summary() const {
  return fmt::format("entries lost: {}; calls not applied: {}; keys dropped: {}",
                     count_text(lost_entries, is_lost_exact), unapplied_calls,
                     count_text(dropped_keys, is_dropped_exact));
}

}  // namespace ovid::salvage
