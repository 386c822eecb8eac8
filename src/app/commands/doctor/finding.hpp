#pragma once
// One thing that `ovid doctor` has found out.

#include <string>
#include <string_view>
#include <vector>

namespace ovid::app {

struct Finding {
  std::string_view kind;   ///< one word for programs, see docs/operating/troubleshooting.md
  std::vector<int> nodes;  ///< whom it is about; empty: the machine
  std::string what;        ///< one sentence or two
  std::string to_do;       ///< empty if there is nothing to do
  bool wrong = true;       ///< false: only worth knowing
};

}  // namespace ovid::app
