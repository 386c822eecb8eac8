#pragma once

// The results of agent::Effects::choose within one move.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <vector>

#include "replication/cluster/machine/instance.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::explore {

/// Lists the option that each choice took, numbered from 0.
using Options = std::vector<std::uint32_t>;

class Choices final : public cluster::Chooser {
 public:
  /// Begins a move, borrowing both arguments. Choices beyond the given ones are drawn from
  /// `random`, or take the first option if that is null.
  void begin(std::span<const std::uint32_t> given, sim::SeededRandom* random = nullptr) {
    given_ = given;
    random_ = random;
    rewind(0);
    repeated_.clear();
  }
  /// Goes back to after the first `kept` choices. The later ones then take the same options again.
  void rewind(std::size_t kept) {
    if (random_ != nullptr) repeated_ = options_;
    options_.resize(kept);
    counts_.resize(kept);
  }

  std::uint32_t choose(std::uint32_t count) override {
    if (options_.size() >= kMax)
      throw std::runtime_error(
          "more than 1000 choices in a step; a loop must end whatever is chosen");
    return take(count);
  }
  /// Works like choose() without its limit, for a memoized choice of an agent.
  std::uint32_t take(std::uint32_t count) {
    std::uint64_t option = random_ ? random_->below(count) : 0;
    if (options_.size() < given_.size()) option = std::min(given_[options_.size()], count - 1);
    if (options_.size() < repeated_.size())
      option = std::min(repeated_[options_.size()], count - 1);
    counts_.push_back(count);
    return options_.emplace_back(static_cast<std::uint32_t>(option));
  }

  const Options& options() const { return options_; }
  const std::vector<std::uint32_t>& counts() const { return counts_; }
  /// Returns the next options to pass to begin() in order to visit all combinations depth-first.
  std::optional<Options> next() const {
    Options following = options_;
    for (; !following.empty(); following.pop_back())
      if (++following.back() < counts_[following.size() - 1]) return following;
    return std::nullopt;
  }

 private:
  static constexpr std::size_t kMax = 1000;

  std::span<const std::uint32_t> given_;
  sim::SeededRandom* random_ = nullptr;
  Options options_;
  Options repeated_;                   // the random options before the last rewind
  std::vector<std::uint32_t> counts_;  // how many options each choice had
};

}  // namespace ovid::explore
