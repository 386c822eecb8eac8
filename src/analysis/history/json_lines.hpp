#pragma once
// Ovid's own format of histories, JSON Lines: one object, one operation, one line. It is described
// in docs/histories.md.

#include <string>
#include <string_view>
#include <variant>

#include "analysis/history/operation.hpp"

namespace ovid::history {

/// The line of an operation, with its end. Bytes that are not UTF-8 become U+FFFD.
std::string write_line(const Operation& operation);

/// The operation of a line, or what is wrong with it.
std::variant<Operation, std::string> read_line(std::string_view line);

}  // namespace ovid::history
