#pragma once
// Reads a history in any of three formats, which it recognises: Ovid's own
// (history/json_lines.hpp), and Jepsen's logs and maps (history/jepsen.hpp).

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "analysis/history/operation.hpp"

namespace ovid::history {

/// What the clients spoke to.
enum class Model : std::uint8_t {
  Register,     ///< one value: get, put
  CasRegister,  ///< one value: get, put, cas
  Kv,           ///< a value for each key: get, put, cas, delete
  AppendKv,     ///< a text for each key, empty at first: get, put, append
};

struct Damage {
  std::size_t line;  ///< 1: the first
  std::string what;
};

/// Blank lines do not matter. A history has at least one operation, and only those of the model.
/// Without a model, operations may be of every kind.
std::variant<History, Damage> read(std::string_view text, std::optional<Model> model = {});

}  // namespace ovid::history
