#pragma once
// `ovid show`: prints what recordings tell (`ovid node --record`, `ovid sim --record`), one line an
// event, in order of wall time.

#include <string>
#include <vector>

#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct ShowOptions {
  std::vector<std::string> paths;  ///< files, and folders with files *.ovr
};

void declare_show(CLI::App& show, ShowOptions& options);

/// Exit status: 0, or 1 if a file cannot be read, is no recording or is damaged. Standard error
/// names the first of those.
int run_show(const ShowOptions& options);

}  // namespace ovid::app
