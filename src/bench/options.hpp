#pragma once
// The command line of `ovid-bench`.

#include <variant>

#include "bench/measure.hpp"
#include "platform/cli/answer.hpp"

namespace ovid::bench {

struct Options {
  Choice choice;  ///< without `program`
  bool json = false;
};

/// An error is one line that names the wrong value.
std::variant<Options, app::Answer> parse(int argc, const char* const* argv);

}  // namespace ovid::bench
