#pragma once
// What is compared in a broadcast: this program, and others that carry the same records.

#include <functional>
#include <string>
#include <vector>

#include "bench/load.hpp"
#include "bench/measure.hpp"

namespace ovid::bench {

inline constexpr const char* kOvid = "ovid";
inline constexpr const char* kNats = "NATS core";
inline constexpr const char* kNng = "NNG";

struct Contender {
  std::string name;
  std::function<Rate(const Load&)> rate;
};
/// All that can be measured here; kOvid is one of them.
std::vector<Contender> contenders(const Choice& choice);
/// Returns plain libzmq, NNG if available, and libovid-mesh as kOvid.
std::vector<Contender> library_contenders(Sessions sessions);

}  // namespace ovid::bench
