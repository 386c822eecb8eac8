#include "app/python_command.hpp"

#include "core/base/cannot_start.hpp"
#include "replication/config/kind_loader.hpp"

namespace ovid::app {

void run_python(PythonOptions options) {
  if (options.runs_pytest)
    options.arguments.insert(options.arguments.begin(), {"-m", "ovid._pytest"});
  if (const KindLoader* const loader = loader_of(options.kinds, "python:"))
    loader->exec_interpreter(options.arguments);
  throw base::CannotStart(
      "this program has no Python package: use an `ovid` that has the feature `python`, from "
      "./demo or from a wheel (docs/start/install.md)");
}

}  // namespace ovid::app
