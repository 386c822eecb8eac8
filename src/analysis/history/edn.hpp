#pragma once
// Reads values of EDN, Clojure's notation (https://github.com/edn-format/edn), as far as histories
// need it: comments and discarded values do not occur.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::history {

struct Edn {
  enum class Kind : std::uint8_t {
    Word,  ///< nil, true, numbers, symbols, and keywords with their colon
    Text,
    List,  ///< also vectors and sets
    Map,   ///< keys and values in turn
  };
  Kind kind = Kind::Word;
  std::string text = {};
  std::vector<Edn> items = {};

  bool is(std::string_view word) const { return kind == Kind::Word && text == word; }
  bool is_keyword() const { return kind == Kind::Word && text.starts_with(':'); }
  /// Of a map; nullptr if it has no such key.
  const Edn* at(std::string_view keyword) const;

  friend bool operator==(const Edn&, const Edn&) = default;
};

/// All values of a text, or nothing if it is not well-formed.
std::optional<std::vector<Edn>> read_edn(std::string_view text);

}  // namespace ovid::history
