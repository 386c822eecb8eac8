#pragma once
// What clients of a store did and what they were told: a history. Whether such a history could come
// from one store that does one thing at a time is decided by history/checker.hpp.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::history {

/// Nothing: the key has no value.
using Value = std::optional<std::string>;

enum class Kind : std::uint8_t { Get, Put, Cas, Append, Delete };

/// "get", "put", "cas", "append" or "delete".
const char* text_of(Kind kind);
/// The inverse; also accepts "read" and "write".
std::optional<Kind> kind_named(std::string_view name);

struct Operation {
  std::int64_t client = 0;
  Kind kind = Kind::Get;
  std::string key;
  Value value = {};  ///< Get: what was read. Put, Cas: what is written. Append: what is added.
  Value old = {};    ///< Cas: what the value has to be
  /// Cas: whether the value was `old`, and was replaced. Delete: whether there was a value.
  /// Nothing: the client was not told.
  std::optional<bool> done = {};
  /// Nanoseconds since any moment, or positions in the file if the history has no times. An
  /// operation takes effect once, between `invoked` and `returned`. Without `returned`, its outcome
  /// is not known: it takes effect at any time after `invoked`, or never.
  std::int64_t invoked = 0;
  std::optional<std::int64_t> returned = {};
  std::size_t line = 0;         ///< of the file, where it was invoked; 0: unknown
  std::size_t return_line = 0;  ///< where it returned, in a history without times

  friend bool operator==(const Operation&, const Operation&) = default;
};

/// `put x "1"`, `get x: "1"`, `cas x "1" to "2": no`, `get x: unknown`.
std::string text_of(const Operation& operation);
/// `"1"`, or `nothing`. Long values lose their middle, the end being what differs as a rule.
std::string text_of(const Value& value);

struct History {
  std::vector<Operation> operations;
  bool has_times = true;
  /// A key without a value has an empty text: otherwise nobody could say what an append makes of
  /// it.
  bool has_appends = false;
};

}  // namespace ovid::history
