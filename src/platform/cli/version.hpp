#pragma once

// The version of Ovid. Only version.cpp is compiled with it, so a new version recompiles no other
// source.

namespace ovid::app {

/// Returns a text such as "0.5.0".
const char* ovid_version();

}  // namespace ovid::app
