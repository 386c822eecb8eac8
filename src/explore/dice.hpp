#pragma once

// The random numbers of a scheduler.

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>

#include "explore/model.hpp"
#include "sim/network/seeded_random.hpp"

namespace ovid::explore {

class Dice {
 public:
  explicit Dice(std::uint64_t seed) : random_(seed) {}

  std::uint64_t next() { return random_.next(); }
  double uniform() { return static_cast<double>(random_.next() >> 11) * 0x1p-53; }
  bool chance(double of) { return uniform() < of; }
  double log_uniform(double min, double max) { return min * std::pow(max / min, uniform()); }
  /// 0 half of the time.
  double fault_rate(double min, double max) { return chance(0.5) ? log_uniform(min, max) : 0; }
  Index below(std::size_t count) { return static_cast<Index>(random_.below(count)); }
  auto any(const auto& items) { return items[below(items.size())]; }
  /// A position, or the size if all weights are 0.
  std::size_t weighted(std::span<const double> weights) {
    double point = std::accumulate(weights.begin(), weights.end(), 0.0) * uniform();
    std::size_t position = 0;
    while (position < weights.size() && (point -= weights[position]) >= 0) ++position;
    return position;
  }

 private:
  sim::SeededRandom random_;
};

}  // namespace ovid::explore
