#pragma once

// Tells builds of a program apart, also those with the same version number.

#include <cstdint>

namespace ovid::app {

/// A hash of the code and the constants of this executable, and of libovid if that is a separate
/// file. A file that cannot be read contributes nothing.
std::uint32_t program_hash();

}  // namespace ovid::app
