#include "agents/kvs/glob.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

namespace ovid::agents {
namespace {

/// Consumes what follows a '['. As in Redis, the end of the pattern also closes the class.
bool take_glob_class(std::string_view& pattern, char byte) {
  const bool negated = pattern.starts_with('^');
  if (negated) pattern.remove_prefix(1);
  bool found = false;
  while (!pattern.empty() && pattern.front() != ']') {
    const bool escaped = pattern.size() >= 2 && pattern[0] == '\\';
    const std::size_t length = escaped ? 2 : pattern.size() >= 3 && pattern[1] == '-' ? 3 : 1;
    // Signed on every platform, so that replicas agree.
    const auto from = static_cast<signed char>(pattern[escaped ? 1 : 0]);
    const auto to = static_cast<signed char>(pattern[length - 1]);
    const auto value = static_cast<signed char>(byte);
    found |= std::min(from, to) <= value && value <= std::max(from, to);
    pattern.remove_prefix(length);
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return found != negated;
}

/// Consumes the part of the pattern that stands for one byte, and returns whether it matches.
bool take_glob_element(std::string_view& pattern, char byte) {
  if (pattern.empty()) return false;
  const bool escaped = pattern.size() >= 2 && pattern[0] == '\\';
  const char element = pattern[escaped ? 1 : 0];
  pattern.remove_prefix(escaped ? 2 : 1);
  if (!escaped && element == '[') return take_glob_class(pattern, byte);
  return element == byte || (!escaped && element == '?');
}

}  // namespace

bool glob_matches(std::string_view pattern, std::string_view key, std::int64_t& budget) {
  if (key.empty()) return pattern.empty() || pattern == "*";
  std::optional<std::string_view> after_star;  // only the last star ever needs backtracking
  std::string_view retry;
  while (--budget >= 0) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      after_star = pattern;
      retry = key;
      continue;
    }
    if (key.empty()) return pattern.empty();
    const std::size_t before = pattern.size();
    const bool matches = take_glob_element(pattern, key.front());
    budget -= static_cast<std::int64_t>(before - pattern.size());
    key.remove_prefix(1);
    if (matches) continue;
    if (!after_star) return false;
    pattern = *after_star;
    retry.remove_prefix(1);
    key = retry;
  }
  return false;
}

}  // namespace ovid::agents
