// The program `ovid` with the bug of planted.txt that the environment variable PLANTED_BUG names.

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "../../support/planted/bugs.hpp"

#include "ovid/app/agent_kinds.hpp"
#include "ovid/app/program.hpp"

int main(int argc, char** argv) {
  using namespace ovid;
  const char* name = std::getenv("PLANTED_BUG");
  const auto bug = std::ranges::find(test::kPlanted, name ? name : "", &test::PlantedBug::name);
  if (bug == test::kPlanted.end()) {
    std::fputs("PLANTED_BUG must name a bug of test/system/faults/planted.txt\n", stderr);
    return 2;
  }
  test::planted = static_cast<int>(bug - test::kPlanted.begin());
  return app::program(argc, argv, app::kinds_of_ovid());
}
