#pragma once
// Compression for pages.

#include <string>
#include <string_view>

namespace ovid::app {

/// As in RFC 1951. Throws a base::CannotStart if this program was built without zlib.
std::string deflated(std::string_view bytes);

}  // namespace ovid::app
