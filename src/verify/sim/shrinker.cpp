#include "verify/sim/shrinker.hpp"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/words.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;

/// In steps of agents and delivered records, plus kShrinkRunCost for each run.
constexpr std::uint64_t kShrinkBudget = 1'000'000;
constexpr std::uint64_t kShrinkRunCost = 300;
/// The grid is founded by then.
constexpr base::Duration kFirstCut = 600ms;
/// A smaller run may fail this much later.
constexpr base::Duration kShrinkSlack = 2s;

/// The first words of a violation, which name the check, without its box, numbers and quoted text.
std::string check_of(std::string_view violation) {
  constexpr int kWords = 5;
  if (violation.starts_with("box ")) violation = base::halves_of(violation, ':').second;
  std::string check;
  int words = 0;
  bool quoted = false;
  char before = ' ';
  for (const char each : violation) {
    if (each == '"' && before != '\\') quoted = !quoted;
    before = each;
    if (!quoted && (std::isalpha(static_cast<unsigned char>(each)) != 0 || each == '_')) {
      check += each;
    } else if (each == ' ' && !check.empty() && check.back() != ' ') {
      if (++words == kWords) break;
      check += ' ';
    }
  }
  return check;
}

class Shrinker {
 public:
  explicit Shrinker(const ShrinkTask& task)
      : task_(task), best_(task.whole), failure_(task.failure) {}

  Candidate shrink() {
    attempt([](Candidate& smaller) { smaller.node_faults.clear(); });
    reduce();
    for (std::size_t tries = 0; has_budget() && size() > 3 && tries < variants_to_try(); ++tries) {
      const std::size_t before = size();
      if (drop_in_variant()) reduce();
      if (size() < before) tries = 0;
    }
    spent_ = std::min(spent_, kShrinkBudget * 9 / 10);
    cut_gaps();
    spent_ = 0;
    attempt([this](Candidate& smaller) {
      smaller.reduction.calls = calls();
      smaller.reduction.message_faults = message_faults();
    });
    // For a short replay command.
    if (!attempt([](Candidate& smaller) { smaller.reduction.draws.clear(); }))
      std::erase_if(best_.reduction.draws, [this](const Draw& each) {
        const auto& kept = best_.reduction.message_faults;
        return kept && !std::ranges::binary_search(*kept, each.fault);
      });
    return best_;
  }

 private:
  const Usage& usage() const { return failure_.usage; }
  base::Duration length() const { return length_of(task_.length, best_.reduction); }
  bool has_budget() const {
    return spent_ < kShrinkBudget && (!task_.should_continue || task_.should_continue());
  }
  /// The last event before the final checks is a ping.
  bool fails_at_end() const { return !failure_.ended || *failure_.ended + 1s >= length(); }
  std::size_t size() const {
    return usage().calls.size() + usage().message_faults.size() + best_.node_faults.size();
  }

  /// The more calls are left, the likelier it is that one is needless, and the harder to hit.
  std::size_t variants_to_try() const {
    return 30 + 10 * usage().calls.size() * usage().calls.size();
  }

  std::vector<CallId> calls() const {
    std::vector<CallId> ids;
    for (const Usage::Call& call : usage().calls) ids.push_back(call.id);
    std::ranges::sort(ids, {}, &CallId::slot);
    return ids;
  }

  std::vector<std::size_t> message_faults() const {
    std::vector<std::size_t> numbers;
    for (const Usage::Fault& fault : usage().message_faults) numbers.push_back(fault.number);
    std::ranges::sort(numbers);
    return numbers;
  }

  std::vector<Draw> draws() const {
    std::vector<Draw> all = usage().draws;
    std::ranges::stable_sort(all, {}, &Draw::fault);
    return all;
  }

  /// Until nothing more can be left out of the present variant.
  void reduce() {
    for (std::size_t before = 0; std::exchange(before, size()) != size();) {
      attempt([](Candidate& smaller) { smaller.reduction.plain = true; });
      cut_stretches();
      drop_items();
    }
  }

  /// A needless call or fault may seem needed, because it changes the timing of the others. So this
  /// leaves out random items, and also changes latencies, timers or the fate of a message.
  bool drop_in_variant() {
    return attempt([this](Candidate& smaller) {
      Reduction& reduction = smaller.reduction;
      if (++variants_; random_.chance(1, 2)) reduction.variant = variants_;
      for (Draw& draw : reduction.draws)
        if (random_.chance(1, reduction.draws.size())) draw.number = 1 + random_.below(1000);
      reduction.plain |= random_.chance(1, 2);
      const auto drop_one = [this](auto& items) {
        items.erase(items.begin() + static_cast<std::ptrdiff_t>(random_.below(items.size())));
      };
      auto& kept_calls = reduction.calls.emplace(calls());
      auto& kept_faults = reduction.message_faults.emplace(message_faults());
      if (kept_calls.size() > 1 && random_.chance(3, 4)) {
        for (auto count = 1 + random_.below((kept_calls.size() + 2) / 3); count > 0; --count)
          drop_one(kept_calls);
      } else if (!smaller.node_faults.empty() && (kept_faults.empty() || random_.chance(1, 2))) {
        drop_one(smaller.node_faults);
      } else if (!kept_faults.empty()) {
        drop_one(kept_faults);
      }
    });
  }

  /// Keeps the change if the run still has the failure.
  template <typename Change>
  bool attempt(const Change& change) {
    if (!has_budget()) return false;
    Candidate smaller = best_;
    smaller.reduction.draws = draws();
    const Candidate unchanged = smaller;
    change(smaller);
    if (smaller == unchanged) return false;
    std::optional<base::Duration> stop_at;
    if (!fails_at_end())
      stop_at = smaller.reduction.actual(best_.reduction.planned(*failure_.ended)) + kShrinkSlack;
    Attempt tried = task_.run(smaller, stop_at);
    spent_ += kShrinkRunCost + tried.cost;
    if (!tried.reproduces) return false;
    best_ = std::move(smaller);
    failure_ = std::move(tried);
    return true;
  }

  /// Tries to do without runs of `count` of the items that `get` returns.
  template <typename Get, typename Set>
  void drop_runs(std::size_t count, const Get& get, const Set& set) {
    for (std::size_t at = 0; at < get().size() && has_budget();) {
      auto items = get();
      const std::size_t before = items.size();
      items.erase(items.begin() + static_cast<std::ptrdiff_t>(at),
                  items.begin() + static_cast<std::ptrdiff_t>(std::min(at + count, before)));
      if (!attempt([&](Candidate& smaller) { set(smaller, items); })) at += count;
    }
  }

  /// The three lists take turns, so that a long one does not use up the budget.
  void drop_items() {
    for (std::size_t parts = 1; has_budget(); parts *= 2) {
      bool is_last = true;
      const auto drop = [&](const auto& get, const auto& set) {
        const std::size_t count = (get().size() + parts - 1) / parts;
        is_last &= count <= 1;
        drop_runs(count, get, set);
      };
      drop([this] { return best_.node_faults; },
           [](Candidate& smaller, const auto& kept) { smaller.node_faults = kept; });
      drop([this] { return calls(); },
           [](Candidate& smaller, const auto& kept) { smaller.reduction.calls = kept; });
      drop([this] { return message_faults(); },
           [](Candidate& smaller, const auto& kept) { smaller.reduction.message_faults = kept; });
      if (is_last) return;
    }
  }

  /// The end of the time in which something is planned that may matter.
  base::Duration horizon() const {
    if (!fails_at_end()) return *failure_.ended;
    const base::Duration quiet = quiet_from(length());
    return usage().calls.empty() ? quiet : std::max(quiet, usage().calls.back().at + 1ms);
  }

  /// Cuts halves, quarters and so on out of the run, with all that happens in them.
  void cut_stretches() {
    if (fails_at_end()) {
      const base::Duration end = best_.reduction.actual(task_.length);
      for (base::Duration kept = 1s; kept < horizon(); kept *= 2)
        if (cut({kept, end})) break;
    }
    for (base::Duration span = (horizon() - kFirstCut) / 2; span >= 400ms; span /= 2)
      for (base::Duration at = kFirstCut; at + span < horizon() && has_budget();)
        if (const base::Duration before = horizon(); !cut({at, at + span}) || horizon() >= before)
          at += span;
  }

  /// Shortens the pauses between the remaining events, from the last to the first.
  void cut_gaps() {
    std::set<base::Duration> events{kFirstCut, horizon()};
    for (const Usage::Call& call : usage().calls) events.insert(call.at);
    for (const Usage::Fault& fault : usage().message_faults) events.insert({fault.at, fault.end});
    for (const Reduction::Interval& fault : failure_.node_faults)
      events.insert({fault.first, fault.end});
    const std::vector times(events.lower_bound(kFirstCut),
                            events.upper_bound(std::max(kFirstCut, horizon())));
    for (std::size_t i = times.size() - 1; i > 0; --i)
      for (const base::Duration kept : {20ms, 150ms, 800ms})
        if (times[i] - times[i - 1] < kept + 100ms || cut({times[i - 1] + kept, times[i] - 2ms}))
          break;
  }

  bool cut(Reduction::Interval actual) {
    return attempt([&](Candidate& smaller) { smaller.reduction.cut(actual); });
  }

  const ShrinkTask& task_;
  Candidate best_;
  Attempt failure_;             // of best_
  std::uint64_t variants_ = 0;  // tried so far
  SeededRandom random_{task_.seed};
  std::uint64_t spent_ = 0;
};

}  // namespace

Candidate shrink(const ShrinkTask& task) {
  return Shrinker(task).shrink();
}

bool is_same_check(std::string_view violation, std::string_view other) {
  return check_of(violation) == check_of(other);
}

CampaignOptions shrink_service(CampaignOptions options, std::uint64_t seed,
                               const std::function<bool()>& should_continue) {
  const Verdict failed = run_seed(options, seed);
  const auto attempt_of = [&](const CampaignOptions& part, const Verdict& verdict) {
    Attempt attempt{.reproduces = verdict.violation &&
                                  is_same_check(*verdict.violation, failed.violation.value_or("")),
                    .usage = verdict.coverage.usage,
                    .ended = verdict.ended,
                    .cost = verdict.delivered + verdict.coverage.usage.steps};
    for (const Action& fault : actions_of(part, seed))
      attempt.node_faults.push_back({fault.at, fault.at + fault.lasting});
    return attempt;
  };
  const auto options_of = [&](const Candidate& candidate) {
    CampaignOptions part = options;
    part.reduction = candidate.reduction;
    part.only_faults = candidate.node_faults;
    return part;
  };
  const auto run = [&](const Candidate& candidate, std::optional<base::Duration> stop_at) {
    CampaignOptions part = options_of(candidate);
    part.stop_at = stop_at;
    return attempt_of(part, run_seed(part, seed));
  };
  options = options_of(shrink({.whole = {options.reduction, chosen_faults(options, seed)},
                               .failure = attempt_of(options, failed),
                               .length = options.length,
                               .seed = seed,
                               .run = run,
                               .should_continue = should_continue}));
  options.only_faults = chosen_faults(options, seed);
  return options;
}

}  // namespace ovid::sim
