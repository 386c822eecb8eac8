// `ovid` with the kinds of stream_kinds.hpp.

#include "stream_kinds.hpp"

#include "ovid/app/program.hpp"

int main(int argc, char** argv) {
  return ovid::app::program(argc, argv, ovid::test::stream::kinds());
}
