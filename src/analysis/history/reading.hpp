#pragma once
// Reads a history and detects its format: Ovid's JSON Lines, or Jepsen's events as EDN, JSON or a
// log.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "analysis/history/jepsen_events.hpp"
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

/// The history may be empty, but a text with no sign of one is an error. A model restricts the
/// operations that it may contain.
std::variant<History, Damage> read(std::string_view text, std::optional<Model> model = {});

/// Passes Jepsen's events to `jepsen`, whatever their format. Ovid's own format is recognized only
/// if `operations` is given, which then receives the history. Throws ParseError.
void read_events(std::string_view text, JepsenEvents& jepsen,
                 std::vector<Operation>* operations = nullptr);

}  // namespace ovid::history
