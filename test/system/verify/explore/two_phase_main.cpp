// The ovid program with the agents of two-phase commit, for measure.py.

#include "../../../unit/verify/explore/two_phase.hpp"

#include "ovid/app/program.hpp"

int main(int argc, char** argv) {
  return ovid::app::program(argc, argv, ovid::two_phase::kinds());
}
