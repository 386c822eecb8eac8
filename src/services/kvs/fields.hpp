#pragma once
// Texts of any content one after the other, as netstrings: "5:hello,"
// (D. J. Bernstein, "Netstrings", 1997, cr.yp.to/proto/netstrings.txt).

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace ovid::agents {

void add_field(std::string& to, std::string_view text);

/// Reads them in order. What add_field has not written throws std::runtime_error.
class Fields {
 public:
  /// The text is borrowed.
  explicit Fields(std::string_view text) : left_(text) {}

  bool more() const { return !left_.empty(); }
  /// A view into the text.
  std::string_view next();
  /// A whole number from 0, written as text, which is at most `max`.
  std::uint64_t next_number(std::uint64_t max = std::numeric_limits<std::uint64_t>::max());

 private:
  std::string_view left_;
};

}  // namespace ovid::agents
