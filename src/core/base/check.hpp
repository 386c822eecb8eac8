#pragma once
// Conditions that hold whatever input arrives. A failed check is a bug in Ovid. Active in every
// build.

#include <cstdio>
#include <cstdlib>

namespace ovid::base {

/// Ends the process with one line on standard error if `holds` is false. `file` and `line` are the
/// caller's. (clang 14 cannot compile std::source_location of libstdc++ 12.)
inline void check(bool holds, const char* what, const char* file = __builtin_FILE(),
                  int line = __builtin_LINE()) {
  if (holds) [[likely]]
    return;
  std::fprintf(stderr, "%s:%d: bug: %s\n", file, line, what);
  std::abort();
}

}  // namespace ovid::base
