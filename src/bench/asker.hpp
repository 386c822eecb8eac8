#pragma once
// A client of the key-value store that measures it, as an agent in a box of its own.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "bench/round_trips.hpp"

namespace ovid::bench {

inline constexpr std::size_t kValueBytes = 100;
/// Answers to requests that wait together, before they are counted and then.
inline constexpr int kWarmUp = 10'000;
inline constexpr int kCounted = 100'000;

enum class Asks : std::uint8_t { Get, Put };

/// The store in one box and the client in another, each as `ovid run` runs it. BenchError if a box
/// ends.
class AskedStore {
 public:
  /// `folder`: for the configuration and the data, which are found there again by the next client.
  AskedStore(std::string folder, Sessions sessions);

  /// One request at a time: half of the time until its answer.
  Latency latency(Asks asks) const;
  /// `put`: answers per second while so many wait.
  double rate(int waiting) const;

 private:
  /// The client's box first.
  std::vector<Child> start(Asks asks, int waiting) const;

  const std::string folder_;
  const Sessions sessions_;
  const int port_;  // of the store's box, and the next one of the client's
};

}  // namespace ovid::bench
