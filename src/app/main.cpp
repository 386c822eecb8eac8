// The program `ovid`: which agents there are.

#include <algorithm>

#include "app/python_handover.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "ovid/app/program.hpp"

int main(int argc, char** argv) {
  ovid::app::AgentKinds kinds = ovid::app::kinds_of_ovid();
  if (auto python = ovid::app::python_handover(OVID_PYTHON, OVID_PYTHON_VERSION,
                                               {argv + std::min(argc, 1), argv + argc}))
    kinds.push_back(*std::move(python));
  return ovid::app::program(argc, argv, std::move(kinds));
}
