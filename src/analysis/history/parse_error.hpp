#pragma once
// How the parsers of history formats report bad input. history::read() turns it into a value.

#include <cstddef>
#include <stdexcept>
#include <string>

namespace ovid::history {

/// Deeper collections are rejected, which bounds the parsers' recursion.
inline constexpr int kNestingMax = 128;

class ParseError : public std::runtime_error {
 public:
  ParseError(std::size_t line, const std::string& what) : std::runtime_error(what), line_(line) {}

  std::size_t line() const { return line_; }

 private:
  std::size_t line_;
};

}  // namespace ovid::history
