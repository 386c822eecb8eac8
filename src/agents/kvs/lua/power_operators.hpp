#pragma once

// Finds the operator `^` in Lua source. The compiler computes a power of constants itself, with
// libm, where the Meter cannot replace the result.

#include <string>
#include <string_view>

namespace ovid::lua {

/// False if the source has no such operator. Otherwise `unfolded` becomes an equivalent source,
/// with the same lines, in which no base of a power is a constant.
bool unfold_powers(std::string_view source, std::string& unfolded);

}  // namespace ovid::lua
