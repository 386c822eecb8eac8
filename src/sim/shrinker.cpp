#include "sim/shrinker.hpp"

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
#include "sim/network/seeded_random.hpp"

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
  using Run = std::function<Verdict(const CampaignOptions&)>;
  Shrinker(CampaignOptions options, std::uint64_t seed, std::function<bool()> go_on, Run run)
      : go_on_(std::move(go_on)),
        run_(std::move(run)),
        seed_(seed),
        best_(std::move(options)),
        verdict_(run_(best_)),
        check_(check_of(verdict_.violation.value_or(""))) {
    best_.only_faults = chosen_faults(best_, seed);
  }

  CampaignOptions shrink() {
    attempt([](CampaignOptions& smaller) { smaller.only_faults->clear(); });
    reduce();
    for (std::size_t tries = 0; has_budget() && size() > 3 && tries < variants_to_try(); ++tries) {
      const std::size_t before = size();
      if (drop_in_variant()) reduce();
      if (size() < before) tries = 0;
    }
    spent_ = std::min(spent_, kShrinkBudget * 9 / 10);
    cut_gaps();
    spent_ = 0;
    attempt([this](CampaignOptions& smaller) {
      smaller.reduction.calls = calls();
      smaller.reduction.message_faults = message_faults();
    });
    // For a short replay command.
    if (!attempt([](CampaignOptions& smaller) { smaller.reduction.draws.clear(); }))
      std::erase_if(best_.reduction.draws, [this](const Draw& each) {
        const auto& kept = best_.reduction.message_faults;
        return kept && !std::ranges::binary_search(*kept, each.fault);
      });
    best_.only_faults = chosen_faults(best_, seed_);
    return best_;
  }

 private:
  const Usage& usage() const { return verdict_.coverage.usage; }
  bool has_budget() const { return spent_ < kShrinkBudget && (!go_on_ || go_on_()); }
  /// The last event before the final checks is a ping.
  bool fails_at_end() const { return verdict_.ended + 1s >= length_of(best_); }
  std::size_t size() const {
    return usage().calls.size() + usage().message_faults.size() + best_.only_faults->size();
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
      attempt([](CampaignOptions& smaller) { smaller.reduction.plain = true; });
      cut_stretches();
      drop_items();
    }
  }

  /// A needless call or fault may seem needed, because it changes the timing of the others. So this
  /// leaves out random items, and also changes latencies, timers or the fate of a message.
  bool drop_in_variant() {
    return attempt([this](CampaignOptions& smaller) {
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
      } else if (!smaller.only_faults->empty() && (kept_faults.empty() || random_.chance(1, 2))) {
        drop_one(*smaller.only_faults);
      } else if (!kept_faults.empty()) {
        drop_one(kept_faults);
      }
    });
  }

  /// Keeps the change if the run still fails the same check.
  template <typename Change>
  bool attempt(const Change& change) {
    if (!has_budget()) return false;
    CampaignOptions smaller = best_;
    smaller.reduction.draws = draws();
    const Reduction unchanged = smaller.reduction;
    change(smaller);
    if (smaller.reduction == unchanged && smaller.only_faults == best_.only_faults) return false;
    if (!fails_at_end())
      smaller.stop_at =
          smaller.reduction.actual(best_.reduction.planned(verdict_.ended)) + kShrinkSlack;
    Verdict verdict = run_(smaller);
    spent_ += kShrinkRunCost + verdict.delivered + verdict.coverage.usage.steps;
    if (!verdict.violation || check_of(*verdict.violation) != check_) return false;
    smaller.stop_at.reset();
    best_ = std::move(smaller);
    verdict_ = std::move(verdict);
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
      if (!attempt([&](CampaignOptions& smaller) { set(smaller, items); })) at += count;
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
      drop([this] { return *best_.only_faults; },
           [](CampaignOptions& smaller, const auto& kept) { smaller.only_faults = kept; });
      drop([this] { return calls(); },
           [](CampaignOptions& smaller, const auto& kept) { smaller.reduction.calls = kept; });
      drop([this] { return message_faults(); },
           [](CampaignOptions& smaller, const auto& kept) {
             smaller.reduction.message_faults = kept;
           });
      if (is_last) return;
    }
  }

  /// The end of the time in which something is planned that may matter.
  base::Duration horizon() const {
    if (!fails_at_end()) return verdict_.ended;
    const base::Duration quiet = quiet_from(length_of(best_));
    return usage().calls.empty() ? quiet : std::max(quiet, usage().calls.back().at + 1ms);
  }

  /// Cuts halves, quarters and so on out of the run, with all that happens in them.
  void cut_stretches() {
    if (fails_at_end()) {
      const base::Duration end = best_.reduction.actual(best_.length);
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
    for (const Action& fault : actions_of(best_, seed_))
      events.insert({fault.at, fault.at + fault.lasting});
    const std::vector times(events.lower_bound(kFirstCut),
                            events.upper_bound(std::max(kFirstCut, horizon())));
    for (std::size_t i = times.size() - 1; i > 0; --i)
      for (const base::Duration kept : {20ms, 150ms, 800ms})
        if (times[i] - times[i - 1] < kept + 100ms || cut({times[i - 1] + kept, times[i] - 2ms}))
          break;
  }

  bool cut(Reduction::Interval actual) {
    return attempt([&](CampaignOptions& smaller) { smaller.reduction.cut(actual); });
  }

  const std::function<bool()> go_on_;
  const Run run_;
  const std::uint64_t seed_;
  CampaignOptions best_;
  Verdict verdict_;  // of best_
  const std::string check_;
  std::uint64_t variants_ = 0;  // tried so far
  SeededRandom random_{seed_};
  std::uint64_t spent_ = 0;
};

}  // namespace

CampaignOptions shrink_service(CampaignOptions options, std::uint64_t seed,
                               const std::function<bool()>& go_on, const Shrinker::Run& run) {
  const auto simulate = [seed](const CampaignOptions& part) { return run_seed(part, seed); };
  return Shrinker(std::move(options), seed, go_on, run ? run : simulate).shrink();
}

}  // namespace ovid::sim
