#include "analysis/history/puzzle.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <queue>
#include <tuple>
#include <utility>

namespace ovid::history {
namespace {

using If = Step::If;
using Then = Step::Then;

bool changes_something(const Operation& operation) {
  switch (operation.kind) {
    case Kind::Get:
      return false;
    case Kind::Cas:
      return operation.done != false && operation.old != operation.value;
    case Kind::Delete:
      return operation.done != false;
    case Kind::Put:
    case Kind::Append:
      return true;
  }
  return true;
}

/// The operations that matter, and which of them have to be ordered.
struct Choice {
  std::vector<std::pair<std::size_t, bool>> operations;
  bool from_the_start = true;  // nothing has changed the value before
};

Choice choice_of(const std::vector<Operation>& operations, const std::vector<std::size_t>& chosen) {
  std::vector<bool> is_chosen(operations.size());
  std::int64_t begin = std::numeric_limits<std::int64_t>::max();
  std::int64_t end = std::numeric_limits<std::int64_t>::min();
  for (const std::size_t each : chosen) {
    is_chosen[each] = true;
    begin = std::min(begin, operations[each].invoked);
    end = std::max(end, *operations[each].returned);
  }
  const auto has_returned = [&](const Operation& each, std::int64_t time) {
    return each.returned && *each.returned < time;
  };
  Choice choice;
  choice.from_the_start = std::none_of(operations.begin(), operations.end(), [&](const auto& each) {
    return has_returned(each, begin) && changes_something(each);
  });
  for (std::size_t i = 0; i < operations.size() && operations[i].invoked <= end; ++i) {
    const Operation& each = operations[i];
    if (!is_chosen[i] && (!changes_something(each) || has_returned(each, begin))) continue;
    // What began before the others may have been replaced before them, if it was a write.
    const bool is_early = each.invoked < begin && has_returned(each, end) &&
                          (choice.from_the_start || each.kind == Kind::Put);
    choice.operations.emplace_back(i, is_chosen[i] || is_early);
  }
  return choice;
}

/// All values that clients may have learned something about.
std::vector<Value> seen_in(const std::vector<Operation>& operations, const Choice& choice) {
  std::vector<Value> seen;
  for (const auto& [number, is_chosen] : choice.operations) {
    const Operation& each = operations[number];
    if (each.kind == Kind::Get) seen.push_back(each.value);
    if (each.kind == Kind::Cas) seen.push_back(each.old);
    if (each.kind == Kind::Delete && each.done) seen.emplace_back();
  }
  return seen;
}

Step step_of(const Operation& operation, States& states) {
  Step step;
  const auto look = [&](If condition, const Value& value) {
    step.condition = condition;
    step.wanted = states.of(value);
  };
  if (operation.kind == Kind::Get) look(If::Is, operation.value);
  if (operation.kind == Kind::Cas)
    look(operation.done == false ? If::IsNot : If::Is, operation.old);
  if (operation.kind == Kind::Delete && operation.done)
    look(*operation.done ? If::IsNot : If::Is, std::nullopt);
  if (operation.kind == Kind::Append) {
    step.change = Then::Append;
    step.text = *operation.value;
  } else if (changes_something(operation)) {
    step.change = Then::Set;
    step.made = states.of(operation.kind == Kind::Delete ? std::nullopt : operation.value);
  }
  return step;
}

/// Gives ranks to times. Where they are equal, invocations come first: such operations may have
/// overlapped.
void rank(const std::vector<Operation>& operations, const std::vector<Step*>& steps) {
  std::vector<std::tuple<std::int64_t, bool, int*>> events;
  for (Step* each : steps) {
    const Operation& operation = operations[each->operation];
    events.emplace_back(operation.invoked, false, &each->invoked);
    if (each->returned != kNeverReturned)
      events.emplace_back(*operation.returned, true, &each->returned);
  }
  std::stable_sort(events.begin(), events.end(), [](const auto& x, const auto& y) {
    return std::tie(std::get<0>(x), std::get<1>(x)) < std::tie(std::get<0>(y), std::get<1>(y));
  });
  int next = 0;
  for (const auto& [time, is_return, rank] : events) *rank = next++;
}

/// Gives slots to steps, which are sorted by invocation; returns how many there are.
std::size_t give_slots(std::vector<Step>& steps) {
  using Busy = std::pair<int, std::size_t>;  // until when, and the slot
  std::priority_queue<Busy, std::vector<Busy>, std::greater<>> busy;
  for (Step& each : steps) {
    each.slot = busy.size();
    if (!busy.empty() && busy.top().first < each.invoked) {
      each.slot = busy.top().second;
      busy.pop();
    }
    busy.emplace(each.returned, each.slot);
  }
  return busy.size();
}

/// Whether the value is surely another one than the step denies: another step that says so has
/// happened while this one did.
bool is_granted(const Step& step, const std::vector<std::pair<Step, bool>>& steps,
                const std::vector<Operation>& operations) {
  if (step.condition != If::IsNot || !step.only_looks()) return false;
  const Operation& operation = operations[step.operation];
  const auto first = std::partition_point(steps.begin(), steps.end(), [&](const auto& each) {
    return operations[each.first.operation].invoked <= operation.invoked;
  });
  for (auto each = first; each != steps.end(); ++each) {
    const Step& other = each->first;
    if (operations[other.operation].invoked >= *operation.returned) return false;
    const State state = other.change == Then::Set   ? other.made
                        : other.condition == If::Is ? other.wanted
                                                    : step.wanted;
    if (each->second && state != step.wanted &&
        *operations[other.operation].returned < *operation.returned)
      return true;
  }
  return false;
}

/// Puts each step where it belongs, and numbers their kinds.
class Sorter {
 public:
  explicit Sorter(Puzzle& puzzle) : puzzle_(puzzle) {}

  void add(Step step, bool is_chosen) {
    const auto next = static_cast<int>(kinds_.size());
    step.kind =
        kinds_
            .emplace(std::tuple(step.condition, step.change, step.wanted, step.made, step.text),
                     next)
            .first->second;
    step.returned = is_chosen ? 0 : kNeverReturned;
    (is_chosen ? puzzle_.steps : optional_[step.kind]).push_back(step);
  }

  /// Call once, at the end.
  void finish(const std::vector<Operation>& operations) {
    for (auto& [kind, steps] : optional_) puzzle_.optional.push_back(std::move(steps));
    puzzle_.kinds = static_cast<int>(kinds_.size());
    std::vector<Step*> all;
    for (Step& each : puzzle_.steps) all.push_back(&each);
    for (std::vector<Step>& steps : puzzle_.optional)
      for (Step& each : steps) all.push_back(&each);
    rank(operations, all);
    puzzle_.slots = give_slots(puzzle_.steps);
    const std::vector<Step>& steps = puzzle_.steps;
    puzzle_.by_return.resize(steps.size());
    std::iota(puzzle_.by_return.begin(), puzzle_.by_return.end(), 0);
    std::sort(puzzle_.by_return.begin(), puzzle_.by_return.end(), [&](int x, int y) {
      return steps[static_cast<std::size_t>(x)].returned <
             steps[static_cast<std::size_t>(y)].returned;
    });
  }

 private:
  Puzzle& puzzle_;
  std::map<std::tuple<If, Then, State, State, std::string_view>, int> kinds_;
  std::map<int, std::vector<Step>> optional_;
};

/// What the value can be at a time, if clients have seen these values later. Each once.
std::vector<State> beginnings_of(const KeyHistory& history, const std::vector<Value>& seen,
                                 bool nothing_has_changed, std::int64_t time, States& states) {
  const State nothing = states.of(std::nullopt);
  if (nothing_has_changed) return {nothing};
  if (history.has_appends) return {kAny};
  std::vector<State> beginnings = {kUnseen, nothing};
  for (const Value& each : seen) {
    const auto made = history.made.find(each);
    if (made != history.made.end() && made->second < time) beginnings.push_back(states.of(each));
  }
  std::sort(beginnings.begin(), beginnings.end());
  beginnings.erase(std::unique(beginnings.begin(), beginnings.end()), beginnings.end());
  return beginnings;
}

}  // namespace

Puzzle puzzle_of(const KeyHistory& history, const std::vector<std::size_t>& chosen) {
  const std::vector<Operation>& operations = history.operations;
  const Choice choice = choice_of(operations, chosen);
  const std::vector<Value> seen = seen_in(operations, choice);
  Puzzle puzzle{{}, {}, {}, States(seen, history.has_appends), {}, 0, 0, 0};
  std::vector<std::pair<Step, bool>> steps;
  bool has_denials = history.has_appends;
  for (const auto& [number, is_chosen] : choice.operations) {
    steps.emplace_back(step_of(operations[number], puzzle.states), is_chosen);
    steps.back().first.operation = number;
    has_denials |= steps.back().first.condition == If::IsNot;
  }
  Sorter sorter(puzzle);
  for (const auto& [step, is_chosen] : steps) {
    if (is_chosen && !history.has_appends && is_granted(step, steps, operations)) continue;
    if (is_chosen || has_denials || step.made != kUnseen) sorter.add(step, is_chosen);
  }
  sorter.finish(operations);

  const std::int64_t begin = operations[chosen.front()].invoked;
  if (!choice.from_the_start)
    for (const Step& each : puzzle.steps)
      if (operations[each.operation].invoked < begin) puzzle.covered = each.invoked + 1;
  puzzle.beginnings = beginnings_of(history, seen, choice.from_the_start, begin, puzzle.states);
  return puzzle;
}

KeyHistory key_history_of(std::vector<Operation> operations, bool has_appends) {
  std::stable_sort(operations.begin(), operations.end(),
                   [](const auto& x, const auto& y) { return x.invoked < y.invoked; });
  KeyHistory history{std::move(operations), has_appends, {}};
  for (const Operation& each : history.operations)
    if (changes_something(each))
      history.made.emplace(each.kind == Kind::Delete ? std::nullopt : each.value, each.invoked);
  return history;
}

}  // namespace ovid::history
