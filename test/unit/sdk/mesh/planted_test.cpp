// The scenarios must find each bug of planted.txt.

#include "../../../support/planted/planted.hpp"

#include "scenarios.hpp"

namespace {

std::optional<std::string> run(std::uint64_t seed) {
  const std::string& scenario = ovid::test::active_bug().scenario;
  if (scenario != "open") ovid::mesh::run_fixed_mesh(seed, true);
  if (scenario != "fixed") ovid::mesh::run_open_mesh(seed);
  return std::nullopt;
}

}  // namespace

int main(int argc, char** argv) {
  return ovid::test::search_planted(argc, argv, {.seeds = 50, .run = run, .simulated = {}});
}
