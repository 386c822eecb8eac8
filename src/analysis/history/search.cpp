#include "analysis/history/search.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace ovid::history {
namespace {

using If = Step::If;
using Then = Step::Then;

constexpr State kNone = -1;
constexpr std::size_t kWordBits = 64;

template <typename Vector>
auto at(const Vector& by_state, State state) {
  const auto index = static_cast<std::size_t>(state);
  return index < by_state.size() ? by_state[index] : typename Vector::value_type{};
}

constexpr std::size_t index_of(int number) {
  return static_cast<std::size_t>(number);
}

}  // namespace

Search::Search(Puzzle puzzle)
    : puzzle_(std::move(puzzle)),
      has_appends_(puzzle_.states.has_appends()),
      foresight_(puzzle_),
      left_(puzzle_.steps.size()),
      is_taken_(puzzle_.steps.size()),
      used_(puzzle_.optional.size()),
      needed_(puzzle_.states.count()),
      denied_(puzzle_.states.count()),
      makers_(puzzle_.states.count()),
      is_wish_(puzzle_.states.count()),
      early_((puzzle_.slots + kWordBits - 1) / kWordBits),
      at_slot_(early_.size() * kWordBits),
      place_(early_.size() + 1),
      tried_(index_of(puzzle_.kinds)),
      wanted_(puzzle_.states.count()),
      looks_(puzzle_.states.count()),
      visited_(place_.size()) {
  for (const Step& each : puzzle_.steps) count(each, 1);
  for (std::size_t group = 0; group < used_.size(); ++group) {
    const Step& first = puzzle_.optional[group].front();
    if (first.condition == If::Is) is_wish_[index_of(first.wanted)] = true;
    for (const Step& each : puzzle_.optional[group]) count(each, 1);
  }
}

Search::Result Search::run(std::uint64_t choices) {
  for (;; --choices) {
    if (choices == 0) return Result::Unfinished;
    if (way_.empty()) {
      if (puzzle_.beginnings.empty()) return Result::NoOrder;
      if (begin()) return Result::Order;
      continue;
    }
    Place& place = way_.back();
    if (place.next_choice < choices_.size()) {
      const Choice choice = choices_[place.next_choice++];
      if (follow(Situation(place.situation), choice)) return Result::Order;
      continue;
    }
    take_back_to(place.taken);
    choices_.resize(place.first_choice);
    way_.pop_back();
  }
}

const Step& Search::step(Choice choice) const {
  return choice.group < 0 ? puzzle_.steps[index_of(choice.step)]
                          : puzzle_.optional[index_of(choice.group)][index_of(choice.step)];
}

const Step& Search::due() const {
  return puzzle_.steps[index_of(puzzle_.by_return[index_of(next_)])];
}

/// Steps that were invoked later cannot be taken yet.
int Search::horizon() const {
  return is_complete() ? kNeverReturned : due().returned;
}

/// For a step that is left.
bool Search::is_pending(int step) const {
  return step != static_cast<int>(puzzle_.steps.size()) &&
         puzzle_.steps[index_of(step)].invoked < horizon();
}

/// kNone if the step cannot be taken.
State Search::after(const Step& step, State state) {
  if (step.condition == If::IsNot && state == step.wanted) return kNone;
  if (step.condition == If::Is) {
    if (state != step.wanted && state != kAny) return kNone;
    state = step.wanted;
  }
  switch (step.change) {
    case Then::Nothing:
      return state;
    case Then::Set:
      return step.made;
    case Then::Append:
      return puzzle_.states.appended(state, step.text);
  }
  return kNone;
}

/// The bit that says that a step was taken, while one that returned before it is not.
void Search::flip(int step) {
  const std::size_t slot = puzzle_.steps[index_of(step)].slot;
  early_[slot / kWordBits] ^= std::uint64_t{1} << slot % kWordBits;
  at_slot_[slot] = step;
}

void Search::count(const Step& step, int by) {
  if (step.change == Then::Set) {
    makers_[index_of(step.made)] += by;
    sets_ += by;
  }
  if (step.returned == kNeverReturned) return;
  if (step.condition == If::Is) {
    needed_[index_of(step.wanted)] += by;
    needs_ += by;
  } else if (step.condition == If::IsNot) {
    denied_[index_of(step.wanted)] += by;
    denials_ += by;
  }
}

void Search::take(Choice choice) {
  taken_.push_back({choice, next_});
  count(step(choice), -1);
  if (choice.group >= 0) {
    ++used_[index_of(choice.group)];
    return;
  }
  is_taken_[index_of(choice.step)] = true;
  left_.take_out(choice.step);
  flip(choice.step);
  while (!is_complete() && is_taken_[index_of(puzzle_.by_return[index_of(next_)])])
    flip(puzzle_.by_return[index_of(next_++)]);
}

void Search::take_back() {
  const auto [choice, next] = taken_.back();
  taken_.pop_back();
  count(step(choice), 1);
  if (choice.group >= 0) {
    --used_[index_of(choice.group)];
    return;
  }
  while (next_ > next) flip(puzzle_.by_return[index_of(--next_)]);
  flip(choice.step);
  left_.put_back(choice.step);
  is_taken_[index_of(choice.step)] = false;
}

/// Takes the next value that there can be at first. Returns whether that was all.
bool Search::begin() {
  const State state = puzzle_.beginnings.back();
  puzzle_.beginnings.pop_back();
  for (State each = 0; !has_appends_ && each < static_cast<State>(needed_.size()); ++each)
    if (is_lost(each, state)) return false;
  return enter({state, false, puzzle_.covered}, 0);
}

/// Takes a step, and what needs no choice after it. Returns whether that was all.
bool Search::follow(const Situation& from, Choice choice) {
  const std::size_t taken = taken_.size();
  const Step& chosen = step(choice);
  Situation situation = from;
  if (!choice.is_left_out) {
    const bool is_due = choice.group < 0 && &chosen == &due();
    situation.state = after(chosen, from.state);
    situation.must_be_seen = !is_due && (choice.group >= 0 || chosen.condition == If::Always);
    if (chosen.is_blind()) situation.covered = horizon();
  }
  take(choice);
  const bool is_hopeless =
      is_dead_end(from.state, situation.state) ||
      (choice.is_left_out && !has_appends_ && is_lost(chosen.made, situation.state));
  if (!is_hopeless) return enter(situation, taken);
  take_back_to(taken);
  return false;
}

bool Search::enter(const Situation& situation, std::size_t taken) {
  Situation settled = situation;
  if (settle(situation)) settled.must_be_seen = false;
  if (is_complete()) return true;
  bool is_hopeless = false;
  if (!has_appends_ && !settled.must_be_seen && settled.state != kUnseen &&
      at(denied_, settled.state) == 0 &&
      !is_awaited(settled.state, foresight_.replaced_after(horizon()))) {
    is_hopeless = is_lost(settled.state, kUnseen);
    settled.state = kUnseen;
  }
  if (!is_hopeless && is_new(settled)) {
    way_.push_back({settled, taken, choices_.size(), choices_.size()});
    add_choices(settled);
  } else {
    take_back_to(taken);
  }
  return false;
}

/// Takes steps that need no choice. Returns whether one of them looked at the value.
bool Search::settle(const Situation& situation) {
  bool is_seen = false;
  for (bool goes_on = true; goes_on;) {
    for (int i = left_.first(); is_pending(i); i = left_.after(i)) {
      const Step& each = puzzle_.steps[index_of(i)];
      if (!each.only_looks() || after(each, situation.state) != situation.state) continue;
      take({i});
      is_seen = true;
    }
    note_wanted();
    const int before = next_;
    // What was noted is true until then.
    for (int i = left_.first(); next_ == before && is_pending(i); i = left_.after(i)) {
      const Step& each = puzzle_.steps[index_of(i)];
      if (each.is_always() && each.invoked < situation.covered && !is_of_use(i))
        take({i, -1, true});
    }
    goes_on = next_ != before;  // there may be new steps
  }
  return is_seen;
}

/// Whether taking a covered write could make a difference.
bool Search::is_of_use(int write) const {
  if (has_appends_) return needs_ + denials_ > 0;
  const int end = foresight_.end_of(write);
  return is_denial_pending_ || foresight_.is_denied(horizon(), end) ||
         is_awaited(puzzle_.steps[index_of(write)].made, end);
}

/// Whether a step needs the value that was, or will be, invoked before `end`. Call note_wanted()
/// before.
bool Search::is_awaited(State state, int end) const {
  if (at(is_wish_, state) || at(wanted_, state) == round_) return true;
  return at(needed_, state) > 0 && foresight_.is_wanted(state, horizon(), end);
}

/// Whether a value is needed, and cannot come back in time. Without appends.
bool Search::is_lost(State wanted, State state) const {
  if (wanted == state || at(needed_, wanted) == 0) return false;
  if (at(makers_, wanted) == 0) return true;
  const Foresight::Uses& uses = foresight_.uses_of(wanted);
  const int now = horizon();
  auto need = std::partition_point(uses.needs.begin(), uses.needs.end(), [&](int each) {
    return puzzle_.steps[index_of(each)].returned < now;
  });
  while (is_taken_[index_of(*need)]) ++need;
  const Step& first = puzzle_.steps[index_of(*need)];
  const auto later = std::lower_bound(uses.made.begin(), uses.made.end(), now);
  if (later != uses.made.end() && *later < first.returned) return false;
  for (int i = left_.first(); is_pending(i); i = left_.after(i)) {
    const Step& each = puzzle_.steps[index_of(i)];
    if (each.change == Then::Set && each.made == wanted && first.invoked < foresight_.end_of(i))
      return false;
  }
  return std::none_of(uses.groups.begin(), uses.groups.end(), [&](std::size_t group) {
    const std::vector<Step>& steps = puzzle_.optional[group];
    return used_[group] < steps.size() && steps[used_[group]].invoked < first.returned;
  });
}

bool Search::is_dead_end(State from, State state) const {
  if (from == state) return false;
  if (has_appends_) return state == kUnseen && sets_ == 0 && needs_ > 0;
  return is_lost(from, state);
}

/// Whoever comes to the same place, but has taken more writes that could be of use, or has more
/// steps left that only look, can do no better.
bool Search::is_new(const Situation& situation) {
  std::fill(place_.begin(), place_.end(), 0);
  used_up_.clear();
  const auto mark = [this](std::size_t slot) {
    place_[1 + slot / kWordBits] |= std::uint64_t{1} << slot % kWordBits;
  };
  const auto use = [this](std::size_t slot) {
    used_up_.push_back({static_cast<std::uint32_t>(slot), 1});
  };
  for (int i = left_.first(); is_pending(i); i = left_.after(i)) {
    const Step& each = puzzle_.steps[index_of(i)];
    const std::size_t slot = each.slot;
    if (each.only_looks())
      use(slot);
    else if (each.is_always() && each.invoked >= situation.covered)
      mark(slot);
  }
  for (std::size_t word = 0; word < early_.size(); ++word)
    for (std::uint64_t bits = early_[word]; bits != 0; bits &= bits - 1) {
      const std::size_t slot = word * kWordBits + static_cast<std::size_t>(std::countr_zero(bits));
      const Step& each = puzzle_.steps[index_of(at_slot_[slot])];
      if (each.only_looks()) continue;
      if (!each.is_always())
        mark(slot);
      else if (is_of_use(at_slot_[slot]))
        use(slot);
    }
  std::sort(used_up_.begin(), used_up_.end(),
            [](const Used& x, const Used& y) { return x.kind < y.kind; });
  for (std::size_t group = 0; group < used_.size(); ++group) {
    if (used_[group] == 0) continue;
    const State made = puzzle_.optional[group].front().made;
    if (has_appends_ || denials_ > 0 || at(needed_, made) > 0 || at(is_wish_, made))
      used_up_.push_back({static_cast<std::uint32_t>(at_slot_.size() + group),
                          static_cast<std::uint32_t>(used_[group])});
  }
  place_[0] = static_cast<std::uint64_t>(next_) << 32 |
              static_cast<std::uint64_t>(situation.state) << 1 |
              static_cast<std::uint64_t>(situation.must_be_seen);
  return visited_.add(place_, used_up_);
}

/// Notes what pending steps need, for this round.
void Search::note_wanted() {
  ++round_;
  is_change_wanted_ = false;
  is_denial_pending_ = false;
  const auto note = [this](const Step& each) {
    if (each.condition == If::IsNot) is_denial_pending_ = true;
    if (each.condition == If::IsNot && !each.only_looks()) is_change_wanted_ = true;
    if (each.condition != If::Is) return;
    int& round = wanted_[index_of(each.wanted)];
    int& looks = looks_[index_of(each.wanted)];
    if (std::exchange(round, round_) != round_) looks = 0;
    looks += each.only_looks();
  };
  for (int i = left_.first(); is_pending(i); i = left_.after(i)) note(puzzle_.steps[index_of(i)]);
  for (std::size_t group = 0; group < used_.size(); ++group)
    if (used_[group] < puzzle_.optional[group].size()) note(puzzle_.optional[group][used_[group]]);
}

void Search::add_choices(const Situation& situation) {
  note_wanted();
  ranked_.clear();
  if (due().is_always() && due().invoked < situation.covered && !situation.must_be_seen)
    ranked_.push_back({0, 0, {puzzle_.by_return[index_of(next_)], -1, true}});
  for (int i = left_.first(); is_pending(i); i = left_.after(i)) rank_step({i}, situation);
  for (std::size_t group = 0; group < used_.size(); ++group) {
    const Choice choice{static_cast<int>(used_[group]), static_cast<int>(group)};
    if (used_[group] < puzzle_.optional[group].size() && step(choice).invoked < horizon())
      rank_step(choice, situation);
  }
  std::sort(ranked_.begin(), ranked_.end(), [](const Ranked& x, const Ranked& y) {
    return std::pair(x.usefulness, x.returned) < std::pair(y.usefulness, y.returned);
  });
  for (const Ranked& each : ranked_) {
    int& tried = tried_[index_of(step(each.choice).kind)];
    if (each.choice.is_left_out || std::exchange(tried, round_) != round_)
      choices_.push_back(each.choice);
    if (each.usefulness < 0) return;
  }
}

void Search::rank_step(Choice choice, const Situation& situation) {
  const Step& each = step(choice);
  const State made = after(each, situation.state);
  const bool looks = each.condition != If::Always || each.change == Then::Append;
  if (made == kNone || (situation.must_be_seen && !looks)) return;
  const bool is_due = choice.group < 0 && &each == &due();
  if (!is_due && !is_worth_trying(each, choice.group >= 0, situation, made)) return;
  const bool helps = due().condition == If::Is && made == due().wanted;
  int usefulness = is_due ? 1 : helps ? 2 : 3;
  if (is_free_visit(each, situation)) usefulness = -1;
  ranked_.push_back({usefulness, each.returned, choice});
}

/// Whether a step that is not due could be of use now, and not only later.
bool Search::is_worth_trying(const Step& step, bool is_optional, const Situation& situation,
                             State made) {
  const State state = situation.state;
  if (step.condition != If::Always && !is_optional) return true;
  if (is_change_wanted_ || (made != state && at(denied_, state) > 0)) return true;
  if (has_appends_) return made != kUnseen;
  return at(wanted_, made) == round_;
}

/// Whether a write makes a value that pending steps look at, and nobody else ever will; while
/// nobody needs the present one. It cannot be wrong to take it now.
bool Search::is_free_visit(const Step& write, const Situation& situation) const {
  const auto is_needed = [this](State state) {
    return at(needed_, state) > 0 || at(is_wish_, state);
  };
  return write.is_blind() && !has_appends_ && denials_ == 0 && !situation.must_be_seen &&
         !is_needed(situation.state) && !at(is_wish_, write.made) && at(needed_, write.made) > 0 &&
         at(wanted_, write.made) == round_ && at(looks_, write.made) == at(needed_, write.made);
}

}  // namespace ovid::history
