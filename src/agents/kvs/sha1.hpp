#pragma once

// SHA-1 (FIPS 180-4), by which Redis clients name scripts. It is not used for security. A gateway
// needs it even in a build without Lua, whose store may run on other boxes.

#include <string>
#include <string_view>

namespace ovid::agents {

/// In lowercase hexadecimal.
std::string sha1_hex(std::string_view bytes);

}  // namespace ovid::agents
