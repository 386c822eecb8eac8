#include "verify/explore/guide.hpp"

#include <algorithm>

#include "verify/explore/rounds.hpp"

namespace ovid::explore {
namespace {

constexpr std::uint32_t kGuidedDepthMax = 150;
constexpr std::uint32_t kRolloutSteps = 20;
constexpr std::uint32_t kStepsAfterNovelty = 8;
constexpr std::uint32_t kRestartCost = 10;
constexpr int kSampledEntries = 12;
/// A table with more entries than this is cleared.
constexpr std::size_t kEntriesMax = 100'000;
/// A table with fewer entries than this gets a smaller share of the rollouts.
constexpr std::size_t kEntriesForFullShare = 32;
// These fractions of the rollouts ignore the corpus, use random steps instead of rounds, and end
// with the final checks.
constexpr double kFromStart = 0.02;
constexpr double kWithRandomSteps = 0.1;
constexpr double kWithFinalChecks = 0.1;

}  // namespace

Guide::Prefix Guide::pick() {
  for (Table& table : tables_)
    if (table.entries.size() > kEntriesMax) table = {};
  const auto share = [this](std::size_t kind) {
    return std::min(tables_[kind].entries.size(), kEntriesForFullShare);
  };
  const bool takes_second = share(1) > 0 && random_.below(share(0) + share(1)) < share(1);
  std::vector<Entry>& entries = tables_[takes_second ? 1 : 0].entries;
  if (entries.empty() || random_.chance(kFromStart))
    return {std::make_shared<Path>(Path{random_.next() >> 40})};
  const auto score = [](const Entry* entry) {
    return (entry->uses + 1) * entry->prefix.cost * entry->prefix.cost;
  };
  Entry* best = nullptr;
  for (int i = 0; i < kSampledEntries; ++i)
    if (Entry* each = &entries[random_.below(entries.size())]; !best || score(each) < score(best))
      best = each;
  ++best->uses;
  return best->prefix;
}

bool Guide::record(const Features& features, const Prefix& prefix) {
  bool has_new = false;
  for (std::size_t kind = 0; kind < tables_.size(); ++kind)
    for (const std::uint64_t feature : features[kind]) {
      auto& [positions, entries] = tables_[kind];
      const auto [at, is_new] = positions.try_emplace(feature, entries.size());
      Entry& entry = is_new ? entries.emplace_back() : entries[at->second];
      if (is_new || prefix.cost < entry.prefix.cost) entry.prefix = prefix;
      if (std::exchange(entry.last_rollout, rollouts_) != rollouts_) ++entry.uses;
      has_new |= is_new;
    }
  return has_new;
}

std::optional<Trial> Guide::roll_out() {
  ++rollouts_;
  const Prefix from = pick();
  const auto path = std::make_shared<Path>(Path{from.path->seed});
  Execution execution(model_, path->seed, false, bounds_);
  Prefix reached{path};
  std::uint32_t end = from.depth + kRolloutSteps;
  reader_.begin(model_);
  execution.on_move = [&](const Move& move) {
    if (const Options& options = execution.choices().options(); !options.empty())
      path->choices[reached.length] = options;
    path->moves.push_back(move);
    ++reached.length;
    if (move.action == Action::Lose) return;
    ++reached.depth;
    reached.cost += move.action == Action::Restart ? 1 + kRestartCost : 1;
    if (reached.length > from.length && reached.depth <= kGuidedDepthMax &&
        !execution.violation() && record(reader_.read(execution), reached))
      end = std::max(end, reached.depth + kStepsAfterNovelty);
  };
  for (std::size_t i = 0; i < from.length; ++i)
    execution.make(from.path->moves[i],
                   from.path->choices.contains(i) ? &from.path->choices.at(i) : nullptr);
  const auto take_steps = random_.chance(kWithRandomSteps) ? take_random_steps : take_rounds;
  take_steps(execution, random_.next(), [&] { return reached.depth < end; });
  execution.on_move = nullptr;
  if (!execution.violation() && !random_.chance(kWithFinalChecks)) return std::nullopt;
  Trial trial = run_final_checks(execution);
  return trial.violation ? std::optional(std::move(trial)) : std::nullopt;
}

}  // namespace ovid::explore
