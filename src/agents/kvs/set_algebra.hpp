#pragma once

// Union, intersection and difference, of sets and sorted sets alike.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "agents/kvs/collection.hpp"

namespace ovid::agents::redis::collections {

enum class SetOperation : std::uint8_t { Union, Intersection, Difference };
enum class Aggregate : std::uint8_t { Sum, Min, Max };

struct Operand {
  Collection members;  ///< those of a set have the score 1
  double weight = 1;
};

struct ScoredMember {
  std::string_view key{};  ///< position and member, borrowed from an operand
  double score = 0;
};

/// The result is ordered by key. An intersection stops at `limit` members, unless that is 0.
std::vector<ScoredMember> combine(Call& call, SetOperation operation,
                                  std::vector<Operand>& operands,
                                  Aggregate aggregate = Aggregate::Sum, std::size_t limit = 0);

}  // namespace ovid::agents::redis::collections
