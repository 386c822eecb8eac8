#include "platform/cli/answer.hpp"

#include <algorithm>
#include <cstdio>
#include <utility>

#include <fmt/format.h>

#include "platform/cli/results.hpp"
#include "platform/os/journal.hpp"

namespace ovid::app {

Answer usage_error(const std::string& program, std::string what, const std::string& usage) {
  std::replace_if(
      what.begin(), what.end(), [](unsigned char c) { return c < 0x20 || c == 0x7f; }, ' ');
  return {fmt::format("{}: {}; usage: {}\n", program, what, usage), 2};
}

int give(const Answer& answer) {
  if (answer.exit_code == 0)
    print_result(answer.text);
  else
    print_diagnostic(base::Severity::Error, answer.text);
  return with_results_written(answer.exit_code);
}

}  // namespace ovid::app
