#pragma once
// Guesses which "python:", "worker:" or "exec:" type a misspelled one stands for.

#include <string>
#include <string_view>

namespace ovid::config {

/// What an error should expect instead: "python:mine.Node", in quotes, for mine.Node or mine:Node.
/// Empty if the type is well-formed, or looks like neither a class nor a file.
std::string type_advice(std::string_view type);

}  // namespace ovid::config
