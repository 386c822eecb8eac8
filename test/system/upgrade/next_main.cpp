// `ovid` as next_release.txt changes it. $OVID_BUG may name one of the bugs of that file.
#include <cstdio>
#include <cstdlib>
#include <iterator>

#include "../../support/planted/bugs.hpp"

#include "ovid/app/agent_kinds.hpp"
#include "ovid/app/program.hpp"

int main(int argc, char** argv) {
  using namespace ovid;
  const char* const wanted = std::getenv("OVID_BUG");
  while (wanted != nullptr && test::active_bug().name != wanted) {
    if (++test::planted < std::ssize(test::kPlanted)) continue;
    std::fprintf(stderr, "unknown bug: %s\n", wanted);
    return 2;
  }
  return app::program(argc, argv, app::kinds_of_ovid());
}
