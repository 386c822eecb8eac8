#pragma once
// Draws operations that have no order, and others at that time: a row a client, time to the right.

#include <string>

#include "analysis/history/checker.hpp"

namespace ovid::history {

/// For a terminal, with a line that says what the marks mean. Where the rows would be longer than
/// 100 characters, letters stand for the operations, and a list follows.
std::string text_drawing_of(const Conflict& conflict);
/// A whole file.
std::string svg_drawing_of(const Conflict& conflict);

}  // namespace ovid::history
