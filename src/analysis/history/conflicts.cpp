#include "analysis/history/conflicts.hpp"

#include <algorithm>
#include <utility>

#include "analysis/history/search.hpp"

namespace ovid::history {
namespace {

constexpr std::uint64_t kChoicesMax = 50'000;   // for one choice of operations
constexpr std::uint64_t kWorkMax = 20'000'000;  // a second or two
constexpr std::size_t kSmallest = 16;           // operations

}  // namespace

Conflicts::Conflicts(const KeyHistory& history) : history_(history) {
  for (std::size_t i = 0; i < history.operations.size(); ++i)
    if (history.operations[i].returned) returned_.push_back(i);
}

Conflicts::Choice Conflicts::find(const MayGoOn& may_go_on) {
  for (std::size_t size = kSmallest; size < returned_.size(); size *= 2)
    for (std::size_t first = 0; first + size / 2 < returned_.size(); first += size / 2) {
      const auto begin = returned_.begin() + static_cast<std::ptrdiff_t>(first);
      const std::size_t rest = returned_.size() - first;
      Choice choice(begin, begin + static_cast<std::ptrdiff_t>(std::min(size, rest)));
      if (has_no_order(choice)) return choice;
      if (!may_go_on(0)) return {};
    }
  return {};
}

Conflict Conflicts::shortest(const Choice& known, const MayGoOn& may_go_on) {
  work_ = 0;
  has_given_up_ = false;
  Choice best = with_last_beginning(with_first_end(known));
  std::vector<std::int64_t> ends;
  for (const std::size_t each : returned_) ends.push_back(*history_.operations[each].returned);
  std::sort(ends.begin(), ends.end());
  // No conflict ends earlier than the first one.
  auto end = std::lower_bound(ends.begin(), ends.end(), end_of(best));
  for (; end != ends.end() && length_of(best) > 0; ++end) {
    if (work_ > kWorkMax || !may_go_on(0)) break;
    const Choice shorter = between(*end - length_of(best) + 1, *end);
    if (has_no_order(shorter)) best = with_last_beginning(shorter);
  }
  const bool is_shortest = end == ends.end() && !has_given_up_;
  Conflict conflict = conflict_of(without_spare_ones(std::move(best)));
  conflict.is_shortest = is_shortest;
  return conflict;
}

bool Conflicts::has_no_order(const Choice& choice) {
  if (choice.empty()) return false;
  Search search(puzzle_of(history_, choice));
  work_ += choice.back();
  constexpr std::uint64_t kTriesAtOnce = 1000;
  for (std::uint64_t tried = 0; tried < kChoicesMax; tried += kTriesAtOnce) {
    const Search::Result result = search.run(kTriesAtOnce);
    if (result != Search::Result::Unfinished) return result == Search::Result::NoOrder;
    work_ += kTriesAtOnce * 10;
  }
  has_given_up_ = true;
  return false;
}

/// The operations that were invoked and have returned in that time.
Conflicts::Choice Conflicts::between(std::int64_t from, std::int64_t to) const {
  const auto begin = std::partition_point(
      returned_.begin(), returned_.end(),
      [&](std::size_t each) { return history_.operations[each].invoked < from; });
  Choice choice;
  for (auto each = begin; each != returned_.end() && history_.operations[*each].invoked <= to;
       ++each)
    if (*history_.operations[*each].returned <= to) choice.push_back(*each);
  return choice;
}

std::int64_t Conflicts::end_of(const Choice& choice) const {
  std::int64_t end = history_.operations[choice.front()].invoked;
  for (const std::size_t each : choice) end = std::max(end, *history_.operations[each].returned);
  return end;
}

std::int64_t Conflicts::length_of(const Choice& choice) const {
  return end_of(choice) - history_.operations[choice.front()].invoked;
}

/// Leaves out operations that returned last, as many as possible.
Conflicts::Choice Conflicts::with_first_end(const Choice& known) {
  Choice by_return = known;
  std::stable_sort(by_return.begin(), by_return.end(), [&](std::size_t x, std::size_t y) {
    return *history_.operations[x].returned < *history_.operations[y].returned;
  });
  const auto first = [&](std::size_t count) {
    Choice choice(by_return.begin(), by_return.begin() + static_cast<std::ptrdiff_t>(count));
    std::sort(choice.begin(), choice.end());
    return choice;
  };
  std::size_t too_few = 0;
  std::size_t enough = known.size();
  while (enough - too_few > 1) {
    const std::size_t middle = too_few + (enough - too_few) / 2;
    (has_no_order(first(middle)) ? enough : too_few) = middle;
  }
  return first(enough);
}

/// Leaves out operations that were invoked first, as many as possible.
Conflicts::Choice Conflicts::with_last_beginning(const Choice& known) {
  const auto last = [&](std::size_t count) {
    return Choice(known.end() - static_cast<std::ptrdiff_t>(count), known.end());
  };
  std::size_t too_few = 0;
  std::size_t enough = 1;  // small ones are fast to try
  while (enough < known.size() && !has_no_order(last(enough))) {
    too_few = enough;
    enough = std::min(2 * enough, known.size());
  }
  while (enough - too_few > 1) {
    const std::size_t middle = too_few + (enough - too_few) / 2;
    (has_no_order(last(middle)) ? enough : too_few) = middle;
  }
  return last(enough);
}

/// Leaves out every operation without which there is still no order.
Conflicts::Choice Conflicts::without_spare_ones(Choice known) {
  for (std::size_t i = known.size(); i-- > 0 && work_ < 2 * kWorkMax;) {
    Choice fewer = known;
    fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i));
    if (has_no_order(fewer)) known = std::move(fewer);
  }
  return known;
}

Conflict Conflicts::conflict_of(const Choice& choice) const {
  Conflict conflict;
  for (const std::size_t each : choice) conflict.operations.push_back(history_.operations[each]);
  const std::int64_t from = conflict.from();
  const std::int64_t to = conflict.to();
  for (std::size_t i = 0; i < history_.operations.size(); ++i) {
    const Operation& each = history_.operations[i];
    const bool overlaps = each.invoked <= to && (!each.returned || *each.returned >= from);
    if (overlaps && each.kind != Kind::Get && each.done != false &&
        !std::binary_search(choice.begin(), choice.end(), i))
      conflict.bystanders.push_back(each);
  }
  return conflict;
}

}  // namespace ovid::history
