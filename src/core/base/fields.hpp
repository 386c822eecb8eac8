#pragma once

// The field codec of the agents' messages and durable records: words, decimal numbers and
// length-prefixed strings with a separator between them, as in `accept 3.1 17 5:hello`. Strings
// that are each followed by a comma are netstrings (D. J. Bernstein, 1997).

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::base {

class FieldWriter {
 public:
  explicit FieldWriter(char separator = ' ') : separator_(separator) {}

  FieldWriter& word(std::string_view word) {
    if (!text_.empty()) text_ += separator_;
    text_ += word;
    return *this;
  }
  FieldWriter& word(char word) {
    if (!text_.empty()) text_ += separator_;
    text_ += word;
    return *this;
  }
  FieldWriter& number(std::uint64_t number) {
    if (number < 10) return word(static_cast<char>('0' + number));
    std::array<char, 21> field{separator_};
    char* const end = std::to_chars(&field[1], field.end(), number).ptr;
    text_ += std::string_view(&field[text_.empty() ? 1 : 0], end);
    return *this;
  }
  FieldWriter& string(std::string_view bytes) {
    // With room for what follows, which would otherwise copy a long string again.
    if (const std::size_t size = text_.size() + bytes.size() + kSpareBytes; size > text_.capacity())
      text_.reserve(size);
    (number(bytes.size()).text_ += ':') += bytes;
    return *this;
  }
  std::string take() { return std::move(text_); }

 private:
  static constexpr std::size_t kSpareBytes = 64;

  char separator_;
  std::string text_;
};

/// Borrows the text. After a malformed field, ok() is false and all further fields are empty.
class FieldReader {
 public:
  explicit FieldReader(std::string_view text, char separator = ' ')
      : separator_(separator), left_(text) {}

  std::string_view word() {
    const auto [word, rest] = halves_of(left_, separator_);
    left_ = rest;
    if (word.empty()) fail();
    return word;
  }
  /// Reads the next field only if it is this word.
  bool skip(char word) { return left_.starts_with(word) && end_field(1); }
  std::uint64_t number() {
    std::uint64_t number = 0;
    if (const std::size_t digits = read_digits(number); digits > 0 && end_field(digits))
      return number;
    fail();
    return 0;
  }
  std::string_view string() {
    std::uint64_t size = 0;
    const std::size_t digits = read_digits(size);
    if (digits > 0 && size < left_.size() - digits && left_[digits] == ':') {
      const std::string_view bytes = left_.substr(digits + 1, size);
      if (end_field(digits + 1 + size)) return bytes;
    }
    fail();
    return {};
  }
  /// Parses a field that has been read, or a part of one.
  template <typename Number = std::uint64_t>
  Number number_in(std::string_view text) {
    const auto number = numbers::whole<Number>(text);
    if (!number) fail();
    return number.value_or(0);
  }

  bool ok() const { return ok_; }
  bool more() const { return !left_.empty(); }
  bool complete() const { return ok_ && left_.empty(); }
  void fail() {
    ok_ = false;
    left_ = {};
  }

 private:
  /// Returns how many; 0 if the text does not begin with a number that fits.
  std::size_t read_digits(std::uint64_t& number) const {
    const auto [end, error] = std::from_chars(left_.data(), left_.data() + left_.size(), number);
    return error == std::errc() ? static_cast<std::size_t>(end - left_.data()) : 0;
  }
  /// Removes a field of this size, unless something other than a separator follows it.
  bool end_field(std::size_t size) {
    if (size < left_.size() && left_[size] != separator_) return false;
    left_.remove_prefix(std::min(size + 1, left_.size()));
    return true;
  }

  char separator_;
  std::string_view left_;
  bool ok_ = true;
};

}  // namespace ovid::base
