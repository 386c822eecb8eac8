#pragma once
// Parses EDN (https://github.com/edn-format/edn), plus what Clojure's printer adds to it: ##Inf,
// #"regex" and #'var. A tagged element is read as the element itself.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::history {

struct Edn {
  enum class Kind : std::uint8_t {
    Word,  ///< nil, booleans, numbers, characters, symbols, keywords; in one canonical spelling
    Text,
    List,  ///< also vectors
    Set,
    Map,  ///< keys and values in turn
  };
  Kind kind = Kind::Word;
  std::string text = {};
  std::vector<Edn> items = {};

  bool is(std::string_view word) const { return kind == Kind::Word && text == word; }
  /// Of a map; nullptr if it has no such key.
  const Edn* at(std::string_view keyword) const;
};

/// Reads one element at a time, so a long history is never held as a tree. Borrows the text.
/// Malformed input throws ParseError.
class EdnReader {
 public:
  explicit EdnReader(std::string_view text, std::size_t line = 1) : rest_(text), line_(line) {}

  /// Moves to the next element or delimiter, past comments, tags and discarded elements. Returns
  /// false at the end of the text.
  bool more(int depth = 0);
  /// Consumes the delimiter if it comes next.
  bool accept(char delimiter, int depth = 0);
  Edn next(int depth = 0);

  std::size_t line() const { return line_; }
  std::string_view rest() const { return rest_; }

 private:
  std::string_view take(std::size_t bytes);
  Edn collection(Edn::Kind kind, char end, int depth);
  Edn quoted(bool is_regex);
  Edn character();
  void unescape(std::string& text);
  unsigned code_unit();

  std::string_view rest_;
  std::size_t line_;
};

}  // namespace ovid::history
