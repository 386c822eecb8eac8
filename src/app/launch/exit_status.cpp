#include "app/launch/exit_status.hpp"

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include <sysexits.h>
#include <unistd.h>

#include "core/base/shown.hpp"
#include "platform/os/journal.hpp"
#include "platform/os/signals.hpp"

namespace ovid::app {

int fail_program(const char* why) {
  Signals::give_back();
  if (is_journal(STDERR_FILENO))
    print_diagnostic(base::Severity::Error, std::string("ovid: ") + why);
  else  // This branch allocates nothing for "out of memory".
    std::fprintf(stderr, "ovid: %s\n", base::printable_lines(why).c_str());
  return 1;
}

int configuration_status(int usual) {
  const char* const wanted = std::getenv("OVID_SYSEXITS");
  return usual != 0 && wanted != nullptr && std::string_view(wanted) == "1" ? EX_CONFIG : usual;
}

}  // namespace ovid::app
