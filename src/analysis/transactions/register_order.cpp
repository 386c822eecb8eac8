#include "analysis/transactions/register_order.hpp"

#include <algorithm>
#include <array>

namespace ovid::transactions {

void RegisterOrder::observe(std::string_view version, const Transaction& by) {
  Witnesses& witnesses = versions_[version];
  if (by.outcome == Outcome::Committed && by.completed < witnesses.completed())
    witnesses.first_completed = &by;
  if (!witnesses.last_invoked || by.invoked > witnesses.invoked()) witnesses.last_invoked = &by;
}

std::vector<std::pair<std::string_view, std::string_view>> RegisterOrder::pairs() const {
  using Version = const std::pair<const std::string_view, Witnesses>*;
  const auto completed = [](Version each) { return each->second.completed(); };
  const auto invoked = [](Version each) { return each->second.invoked(); };
  std::vector<Version> by_completion;
  for (const auto& each : versions_) by_completion.push_back(&each);
  std::vector<Version> by_invocation = by_completion;
  std::ranges::stable_sort(by_completion, {}, completed);
  std::ranges::stable_sort(by_invocation, {}, invoked);

  std::vector<std::pair<std::string_view, std::string_view>> found;
  auto older_end = by_completion.begin();  // The versions before it are older than `newer`.
  std::array<Version, 2> latest{};  // The two of them that were invoked last; one may be `newer`.
  for (const Version newer : by_invocation) {
    for (; older_end != by_completion.end() && completed(*older_end) < invoked(newer);
         ++older_end) {
      if (!latest[1] || invoked(*older_end) > invoked(latest[1])) latest[1] = *older_end;
      if (!latest[0] || invoked(latest[1]) > invoked(latest[0])) std::swap(latest[0], latest[1]);
    }
    const Version previous = latest[0] == newer ? latest[1] : latest[0];
    if (!previous) continue;
    found.emplace_back(previous->first, newer->first);
    // Only the versions that are not older than `previous` need pairs of their own.
    for (auto each = std::ranges::lower_bound(by_completion.begin(), older_end, invoked(previous),
                                              {}, completed);
         each != older_end; ++each)
      if (*each != previous && *each != newer) found.emplace_back((*each)->first, newer->first);
  }
  return found;
}

std::pair<const Transaction*, const Transaction*> RegisterOrder::evidence(
    std::string_view older, std::string_view newer) const {
  const auto first = versions_.find(older), second = versions_.find(newer);
  if (first == versions_.end() || second == versions_.end() ||
      first->second.completed() >= second->second.invoked())
    return {};
  return {first->second.first_completed, second->second.last_invoked};
}

}  // namespace ovid::transactions
