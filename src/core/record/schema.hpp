#pragma once
// Which kinds of entries a recording has, and which fields. The schema of this program comes from
// the fields() of the events themselves; that of a recording is in each of its segments.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/observe/names.hpp"
#include "core/record/numbers.hpp"

namespace ovid::record {

/// What a field's number means, or that it is something else.
enum class Type : std::uint8_t {
  Count,
  Integer,   ///< folded
  Flag,      ///< 0 or 1
  Id,        ///< random: an incarnation or an epoch
  Duration,  ///< folded, in nanoseconds
  Choice,    ///< a place in the list of choices
  Text,
  Peers,  ///< a count, and for each peer its id, address and last failure
};

struct Field {
  std::string name;
  Type type = Type::Count;
  bool optional = false;               ///< a 1 stands before the value, or a 0 instead
  std::vector<std::string> choices{};  ///< Type::Choice only
  bool operator==(const Field&) const = default;
};

struct Kind {
  std::string name;
  std::vector<Field> fields;
  bool operator==(const Kind&) const = default;
};

/// An entry's kind is its place here.
using Schema = std::vector<Kind>;

std::string encode(const Schema& schema);
std::optional<Schema> decode_schema(std::string_view bytes);

/// The names of boxes follow the encoded schema, where older readers ignore them.
std::string encode(const observe::Names& names);
observe::Names decode_names(std::string_view schema);

/// The value of a field, for people. Takes its bytes from the input.
std::string take_as_text(const Field& field, Input& from);

}  // namespace ovid::record
