#include "verify/explore/beam.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace ovid::explore {

void Beam::add(StateSet::Position position, std::uint64_t hash, bool is_race) {
  successors_.push_back(
      {position, static_cast<std::uint32_t>(hash), level_[current_].races + (is_race ? 1 : 0)});
}

void Beam::reach_again(StateSet::Position position, bool is_race) {
  const auto found = std::ranges::lower_bound(successors_, position, {}, &Entry::position);
  if (found != successors_.end() && found->position == position)
    found->races = std::min(found->races, level_[current_].races + (is_race ? 1 : 0));
}

std::optional<StateSet::Position> Beam::next() {
  if (++current_ == level_.size()) {
    level_ = std::exchange(successors_, {});
    current_ = 0;
    if (level_.size() > width_) narrow();
  }
  return level_.empty() ? std::nullopt : std::optional(level_[current_].position);
}

bool Beam::has_dropped(StateSet::Position position) const {
  return std::ranges::binary_search(dropped_, position);
}

void Beam::narrow() {
  const auto middle = level_.begin() + static_cast<std::ptrdiff_t>((width_ + 1) / 2);
  const auto end = level_.begin() + static_cast<std::ptrdiff_t>(width_);
  // The earliest successor has the first option of each choice, so its attempts have no faults.
  std::iter_swap(level_.begin(), std::ranges::min_element(level_, {}, &Entry::races));
  std::ranges::nth_element(level_.begin() + 1, middle, level_.end(), {}, [](const Entry& each) {
    return std::tie(each.races, each.hash, each.position);
  });
  std::ranges::nth_element(middle, end, level_.end(), {},
                           [](const Entry& each) { return std::tie(each.hash, each.position); });
  std::ranges::sort(level_.begin(), end, {}, &Entry::position);
  std::ranges::sort(end, level_.end(), {}, &Entry::position);
  for (auto each = end; each != level_.end(); ++each) dropped_.push_back(each->position);
  level_.resize(width_);
}

}  // namespace ovid::explore
