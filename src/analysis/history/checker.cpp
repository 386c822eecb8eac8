#include "analysis/history/checker.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "analysis/history/conflicts.hpp"
#include "analysis/history/puzzle.hpp"
#include "analysis/history/search.hpp"

namespace ovid::history {
namespace {

constexpr std::uint64_t kSlice = 1000;        // choices; a few milliseconds at most
constexpr std::uint64_t kFirstTry = 100'000;  // choices, before anything else is tried

/// The check of one key.
class KeyCheck {
 public:
  KeyCheck(std::string key, KeyHistory history)
      : key_(std::move(key)), history_(std::move(history)), conflicts_(history_) {
    if (conflicts_.all().empty())
      verdict_ = Verdict::Linearizable;
    else
      search_ = std::make_unique<Search>(puzzle_of(history_, conflicts_.all()));
  }
  KeyCheck(const KeyCheck&) = delete;
  KeyCheck& operator=(const KeyCheck&) = delete;

  void search(std::uint64_t choices) {
    const Search::Result result = search_->run(choices);
    if (result == Search::Result::Unfinished) return;
    verdict_ = result == Search::Result::Order ? Verdict::Linearizable : Verdict::NotLinearizable;
    known_ = conflicts_.all();
    search_.reset();
  }
  /// Looks for a conflict of few operations.
  void look_closer(const MayGoOn& may_go_on) {
    known_ = conflicts_.find(may_go_on);
    if (known_.empty()) return;
    verdict_ = Verdict::NotLinearizable;
    search_.reset();
  }
  Conflict conflict(const MayGoOn& may_go_on) { return conflicts_.shortest(known_, may_go_on); }

  const std::string& key() const { return key_; }
  Verdict verdict() const { return verdict_; }
  bool is_open() const { return verdict_ == Verdict::Undecided; }
  std::size_t bytes() const { return search_ ? search_->bytes() : 0; }

 private:
  const std::string key_;
  const KeyHistory history_;
  Conflicts conflicts_;
  Conflicts::Choice known_;  // has no order
  std::unique_ptr<Search> search_;
  Verdict verdict_ = Verdict::Undecided;
};

class Check {
 public:
  Check(const History& history, const MayGoOn& may_go_on) {
    may_go_on_ = [this, &may_go_on](std::size_t) { return may_go_on(bytes()); };
    std::map<std::string, std::vector<Operation>> keys;
    for (const Operation& each : history.operations) keys[each.key].push_back(each);
    for (auto& [key, operations] : keys)
      checks_.emplace_back(key, key_history_of(std::move(operations), history.has_appends));
  }

  Outcome outcome() {
    for (KeyCheck& each : checks_) search(each, kFirstTry);
    for (KeyCheck& each : checks_)
      if (each.is_open() && may_go_on_(0)) each.look_closer(may_go_on_);
    // One key may need all the time there is, and another one be nearly done.
    while (has_open() && !has_conflict() && may_go_on_(0))
      for (KeyCheck& each : checks_) search(each, kSlice);
    Outcome outcome;
    if (has_conflict()) return {Verdict::NotLinearizable, shortest(), {}};
    for (const KeyCheck& each : checks_)
      if (each.is_open()) outcome.open.push_back(each.key());
    if (!outcome.open.empty()) outcome.verdict = Verdict::Undecided;
    return outcome;
  }

 private:
  void search(KeyCheck& check, std::uint64_t choices) {
    for (std::uint64_t tried = 0; tried < choices && check.is_open(); tried += kSlice) {
      check.search(kSlice);
      if (!may_go_on_(0)) return;
    }
  }
  bool has_open() const {
    return std::any_of(checks_.begin(), checks_.end(), [](const auto& x) { return x.is_open(); });
  }
  bool has_conflict() const {
    return std::any_of(checks_.begin(), checks_.end(),
                       [](const auto& x) { return x.verdict() == Verdict::NotLinearizable; });
  }
  std::size_t bytes() const {
    std::size_t all = 0;
    for (const KeyCheck& each : checks_) all += each.bytes();
    return all;
  }
  Conflict shortest() {
    Conflict best;
    for (KeyCheck& each : checks_) {
      if (each.verdict() != Verdict::NotLinearizable) continue;
      Conflict conflict = each.conflict(may_go_on_);
      const bool are_shortest =
          conflict.is_shortest && (best.operations.empty() || best.is_shortest);
      if (best.operations.empty() || conflict.to() - conflict.from() < best.to() - best.from())
        best = std::move(conflict);
      best.is_shortest = are_shortest;
    }
    return best;
  }

  std::deque<KeyCheck> checks_;
  MayGoOn may_go_on_;
};

}  // namespace

std::int64_t Conflict::to() const {
  std::int64_t to = operations.front().invoked;
  for (const Operation& each : operations) to = std::max(to, each.returned.value_or(to));
  return to;
}

Outcome check(const History& history, const MayGoOn& may_go_on) {
  return Check(history, may_go_on).outcome();
}

}  // namespace ovid::history
