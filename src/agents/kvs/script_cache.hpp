#pragma once

// The scripts that a box's clients may name by their SHA-1. The store executes only EVAL, so the
// cache is not replicated: a client that gets NOSCRIPT sends the script again.

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ovid::agents {

class ScriptCache {
 public:
  /// Beyond this, the oldest scripts are evicted.
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20;

  /// Returns the script's SHA-1.
  std::string add(std::string_view body);
  /// Accepts either case. The result is valid until the next change.
  const std::string* find(std::string_view sha) const;
  void clear() { *this = {}; }
  std::size_t size() const { return scripts_.size(); }

 private:
  std::map<std::string, std::string, std::less<>> scripts_;
  std::deque<std::string> order_;  // the keys of scripts_, oldest first
  std::size_t bytes_ = 0;
};

}  // namespace ovid::agents
