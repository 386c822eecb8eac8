#pragma once
// Numbers and texts as a recording has them. A number takes as many bytes as it needs: seven bits
// in each, the lowest first, and the highest bit says that another byte follows (LEB128).

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ovid::record {

/// Small numbers of either sign become small numbers: 0, -1, 1, -2 ... are 0, 1, 2, 3 ...
constexpr std::uint64_t folded(std::int64_t value) {
  return static_cast<std::uint64_t>(value) << 1 ^ static_cast<std::uint64_t>(value >> 63);
}
constexpr std::int64_t unfolded(std::uint64_t value) {
  return static_cast<std::int64_t>(value >> 1 ^ (0 - (value & 1)));
}

inline constexpr std::size_t kNumberBytesMax = 10;

/// Writes 1..kNumberBytesMax bytes at `to`; returns how many.
inline std::size_t put_number(char* to, std::uint64_t value) {
  std::size_t bytes = 0;
  for (; value >= 0x80; value >>= 7) to[bytes++] = static_cast<char>(value | 0x80);
  to[bytes++] = static_cast<char>(value);
  return bytes;
}

inline void append_number(std::string& to, std::uint64_t value) {
  char bytes[kNumberBytesMax];
  to.append(bytes, put_number(bytes, value));
}

inline void append_text(std::string& to, std::string_view text) {
  append_number(to, text.size());
  to.append(text);
}

/// Takes values from the beginning of some bytes, which are borrowed. After the first that is not
/// there or not whole, ok() is false and everything taken is 0 or empty.
class Input {
 public:
  explicit Input(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }

  std::uint64_t number() {
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < rest_.size() && i < kNumberBytesMax; ++i) {
      const auto byte = static_cast<unsigned char>(rest_[i]);
      value |= std::uint64_t{byte & 0x7fU} << (7 * i);
      if (byte >= 0x80) continue;
      rest_.remove_prefix(i + 1);
      return value;
    }
    return fail(), 0;
  }
  std::string_view text() { return bytes(number()); }
  std::string_view bytes(std::uint64_t count) {
    if (count > rest_.size()) return fail(), std::string_view();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }

 private:
  void fail() {
    ok_ = false;
    rest_ = {};
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace ovid::record
