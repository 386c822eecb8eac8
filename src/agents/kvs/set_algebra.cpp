#include "agents/kvs/set_algebra.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace ovid::agents::redis::collections {
namespace {

double zero_if_nan(double score) {
  return std::isnan(score) ? 0 : score;
}

double weighted(const Operand& operand, std::string_view value) {
  return operand.weight * (value.empty() ? 1 : decode_score(value));
}

double aggregated(Aggregate aggregate, double total, double score) {
  if (aggregate == Aggregate::Sum) return zero_if_nan(total + score);
  return aggregate == Aggregate::Min ? std::min(total, score) : std::max(total, score);
}

std::vector<ScoredMember> unite(Call& call, const std::vector<Operand>& operands,
                                Aggregate aggregate) {
  std::vector<ScoredMember> all;
  for (const Operand& operand : operands)
    operand.members.for_each({0, operand.members.size()}, false, [&](Entry entry) {
      call.charge((32 + entry.key.size() / 8) * std::bit_width(operands.size()));
      all.push_back({entry.key, zero_if_nan(weighted(operand, entry.value))});
    });
  if (operands.size() > 1) std::ranges::stable_sort(all, {}, &ScoredMember::key);
  std::vector<ScoredMember> result;
  for (const ScoredMember& each : all) {
    if (result.empty() || result.back().key != each.key)
      result.push_back(each);
    else
      result.back().score = aggregated(aggregate, result.back().score, each.score);
  }
  return result;
}

}  // namespace

std::vector<ScoredMember> combine(Call& call, SetOperation operation,
                                  std::vector<Operand>& operands, Aggregate aggregate,
                                  std::size_t limit) {
  // The order of the operands also decides how a sum is rounded.
  if (operation != SetOperation::Difference)
    std::ranges::stable_sort(operands, {}, [](const Operand& each) { return each.members.size(); });
  if (operation == SetOperation::Union) return unite(call, operands, aggregate);
  std::vector<ScoredMember> result;
  const Operand& first = operands.front();
  first.members.visit({0, first.members.size()}, false, [&](Entry entry) {
    double score = zero_if_nan(weighted(first, entry.value));
    for (std::size_t i = 1; i < operands.size(); ++i) {
      const auto value = operands[i].members.find(member_of(entry)).value;
      if (value.has_value() != (operation == SetOperation::Intersection)) return true;
      if (value) score = aggregated(aggregate, score, weighted(operands[i], *value));
    }
    result.push_back({entry.key, score});
    return result.size() != limit;
  });
  return result;
}

}  // namespace ovid::agents::redis::collections
