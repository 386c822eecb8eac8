#include "analysis/history/foresight.hpp"

#include <algorithm>

namespace ovid::history {
namespace {

using If = Step::If;
using Then = Step::Then;

bool has_between(const std::vector<int>& times, int from, int to) {
  const auto first = std::lower_bound(times.begin(), times.end(), from);
  return first != times.end() && *first < to;
}

}  // namespace

Foresight::Foresight(const Puzzle& puzzle)
    : uses_(puzzle.states.count()), replaced_(puzzle.steps.size() + 1, kNeverReturned) {
  const auto uses = [this](State state) -> Uses& { return uses_[static_cast<std::size_t>(state)]; };
  for (const Step& each : puzzle.steps) {
    invoked_.push_back(each.invoked);
    if (each.change == Then::Set) uses(each.made).made.push_back(each.invoked);
    if (each.condition == If::Is) uses(each.wanted).wanted.push_back(each.invoked);
    if (each.condition == If::IsNot) denials_.push_back(each.invoked);
  }
  for (const int each : puzzle.by_return) {
    const Step& step = puzzle.steps[static_cast<std::size_t>(each)];
    if (step.condition == If::Is) uses(step.wanted).needs.push_back(each);
  }
  for (std::size_t group = 0; group < puzzle.optional.size(); ++group) {
    const Step& first = puzzle.optional[group].front();
    if (first.change == Then::Set) uses(first.made).groups.push_back(group);
  }
  for (std::size_t i = puzzle.steps.size(); i-- > 0;) {
    const bool replaces = puzzle.steps[i].change == Then::Set;
    replaced_[i] = std::min(replaces ? puzzle.steps[i].returned : kNeverReturned, replaced_[i + 1]);
  }
  for (const Step& each : puzzle.steps) ends_.push_back(replaced_after(each.returned));
}

bool Foresight::is_wanted(State state, int from, int to) const {
  return has_between(uses_of(state).wanted, from, to);
}

bool Foresight::is_denied(int from, int to) const {
  return has_between(denials_, from, to);
}

int Foresight::replaced_after(int time) const {
  const auto first = std::lower_bound(invoked_.begin(), invoked_.end(), time);
  return replaced_[static_cast<std::size_t>(first - invoked_.begin())];
}

}  // namespace ovid::history
