#pragma once

// Walks that learn from each other, as the runs of a coverage-guided fuzzer do. The corpus keeps
// the cheapest prefix that reaches each feature (novelty.hpp), and a rollout continues one whose
// feature is rare.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "verify/explore/application/application_steps.hpp"
#include "verify/explore/novelty.hpp"
#include "verify/explore/random.hpp"
#include "verify/explore/walk.hpp"

namespace ovid::explore {

/// The rollouts of a Guide depend only on the model, the bounds and the seed.
class Guide {
 public:
  Guide(const Model& model, std::uint64_t seed, const Bounds& bounds);
  Guide(const Guide&) = delete;

  /// Returns how many steps the rollouts should get for each step of a random walk. That is more
  /// while they keep finding new features of an application.
  double share() const;
  /// Runs one rollout, and returns its trial if it found a violation.
  std::optional<Trial> roll_out();

 private:
  /// The moves of a rollout.
  struct Path {
    std::uint64_t seed = 0;
    std::vector<Move> moves{};
    std::map<std::size_t, Options> choices{};       // by position
    std::map<std::size_t, std::string> requests{};  // of invented and varied calls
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
    std::unordered_map<std::uint64_t, std::size_t> positions{};  // by feature
    std::vector<Entry> entries{};
    std::uint64_t uses = 0;  // of a branch: its steps and its picks
    bool is_of_branch = false;
  };

  class Rollout;

  Table& pick_table(bool of_application);
  Prefix pick(bool of_application);
  Table& table_of(std::uint64_t branch);
  /// Returns whether one of the features is new.
  bool record(Table& table, std::span<const std::uint64_t> features, const Prefix& prefix);

  const Model& model_;
  const Bounds bounds_;
  Random random_;
  FeatureReader reader_;
  EntityShapes shapes_;
  CallSources sources_;
  std::optional<Prefix> story_;  // the plain path of the stories, if they are varied
  /// One for each kind of Features, followed by one for each branch of an application.
  std::vector<Table> tables_{std::tuple_size_v<Features>};
  std::unordered_map<std::uint64_t, std::size_t> branches_;  // their positions in tables_
  std::uint64_t rollouts_ = 0;
  double discovery_rate_ = 0;  // a moving average over the rollouts of applications
  /// By the final check that fails at the end of a rollout, or else under the empty name.
  std::map<std::string, double> settling_steps_due_;
  bool may_skip_checks_ = true;  // until a check fails, or turns out to have a memory
};

}  // namespace ovid::explore
