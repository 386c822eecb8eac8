#pragma once

// Walks that learn from each other, as the runs of a coverage-guided fuzzer do. The corpus keeps
// the cheapest prefix that reaches each feature (novelty.hpp), and a rollout continues one whose
// feature is rare.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "verify/explore/novelty.hpp"
#include "verify/explore/random.hpp"
#include "verify/explore/walk.hpp"

namespace ovid::explore {

/// The rollouts of a Guide depend only on the model, the bounds and the seed.
class Guide {
 public:
  Guide(const Model& model, std::uint64_t seed, const Bounds& bounds)
      : model_(model), bounds_(bounds), random_(seed ^ 0x6775696465) {}

  /// Runs one rollout, and returns its trial if it found a violation.
  std::optional<Trial> roll_out();

 private:
  /// The moves of a rollout.
  struct Path {
    std::uint64_t seed = 0;
    std::vector<Move> moves{};
    std::map<std::size_t, Options> choices{};  // by position
  };
  struct Prefix {
    std::shared_ptr<const Path> path{};
    std::size_t length = 0;
    std::uint32_t depth = 0;  // without losses
    std::uint32_t cost = 0;
  };
  struct Entry {
    Prefix prefix{};
    std::uint64_t uses = 0;  // picks, and rollouts that have seen its feature
    std::uint64_t last_rollout = 0;
  };
  struct Table {
    std::unordered_map<std::uint64_t, std::size_t> positions;  // by feature
    std::vector<Entry> entries;
  };

  Prefix pick();
  /// Returns whether one of the features is new.
  bool record(const Features& features, const Prefix& prefix);

  const Model& model_;
  const Bounds bounds_;
  Random random_;
  FeatureReader reader_;
  std::array<Table, std::tuple_size_v<Features>> tables_;
  std::uint64_t rollouts_ = 0;
};

}  // namespace ovid::explore
