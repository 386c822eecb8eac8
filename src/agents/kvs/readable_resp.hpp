#pragma once

// How Redis commands and their replies read in traces and diagrams.

#include <string>
#include <string_view>

namespace ovid::resp {

/// Such as `multi; SET greeting "good day"; exec`. A message that is not RESP stays as it is.
std::string readable(std::string_view message);

}  // namespace ovid::resp
