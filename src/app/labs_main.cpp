#include "app/launch/labs_program.hpp"

int main(int argc, char** argv) {
  return ovid::app::labs_program(argc, argv);
}
