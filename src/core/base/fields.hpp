#pragma once

// The field codec of the agents' messages and durable records: words, decimal numbers and
// length-prefixed strings with a separator between them, as in `accept 3.1 17 5:hello`. Strings
// that are each followed by a comma are netstrings (D. J. Bernstein, 1997).

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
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
  FieldWriter& number(std::uint64_t number) { return word(std::to_string(number)); }
  FieldWriter& string(std::string_view bytes) {
    (number(bytes.size()).text_ += ':') += bytes;
    return *this;
  }
  std::string take() { return std::move(text_); }

 private:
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
  std::uint64_t number() { return number_in(word()); }
  std::string_view string() {
    const auto [length, rest] = halves_of(left_, ':');
    const std::size_t size = number_in(length);
    if (length.size() == left_.size() || size > rest.size() ||
        (size < rest.size() && rest[size] != separator_))
      fail();
    if (!ok_) return {};
    left_ = rest.substr(std::min(size + 1, rest.size()));
    return rest.substr(0, size);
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
  char separator_;
  std::string_view left_;
  bool ok_ = true;
};

}  // namespace ovid::base
