#pragma once
// JSON as it stands in a file: with lines, and with every key that is there more than once.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "replication/config/mistake.hpp"

namespace ovid::config {

struct Json {
  enum class Kind : std::uint8_t { Null, Flag, Number, Text, List, Object };

  Kind kind = Kind::Null;
  int line = 0;                       ///< where it begins; of a member: where its key is
  std::string key;                    ///< of a member of an object
  std::string text;                   ///< what a Text says; a Number or a Flag as JSON writes it
  std::optional<std::int64_t> whole;  ///< of a Number without fraction that is not too large
  std::vector<Json> items;            ///< of a List or an Object, in the order of the file
  std::optional<double> real{};       ///< of a number with a fraction or an exponent
};

/// Bounds of memory, far beyond any configuration.
inline constexpr int kJsonDepthMax = 32;
inline constexpr std::size_t kJsonValuesMax = 4'000'000;

/// Accepts any bytes; the mistake is the first one. A byte order mark may come first.
std::variant<Json, Mistake> read_json(std::string_view file);

}  // namespace ovid::config
