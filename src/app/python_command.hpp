#pragma once
// `ovid python` and `ovid test` run the interpreter that has Ovid's package, whatever PATH
// contains.

#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

struct PythonOptions {
  bool runs_pytest = false;
  std::vector<std::string> arguments{};  ///< passed on unparsed
  AgentKinds kinds{};
};

/// Replaces this process. Throws base::CannotStart if this program has no Python package.
[[noreturn]] void run_python(PythonOptions options);

}  // namespace ovid::app
