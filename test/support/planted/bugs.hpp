#pragma once
// The bugs that plant.py has put into a program. The generated source defines both variables.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ovid::test {

struct PlantedBug {
  std::string name;
  std::uint64_t seed = 0;  ///< a hint that spares a long search, and may be stale; or 0
  std::string scenario;    ///< the kind of run that exposes it, if the program has several
};

/// The first entry, "none", is the correct code.
extern const std::vector<PlantedBug> kPlanted;
/// The index of the active bug. Changed only while no other thread runs.
extern int planted;

inline const PlantedBug& active_bug() {
  return kPlanted[static_cast<std::size_t>(planted)];
}

}  // namespace ovid::test
