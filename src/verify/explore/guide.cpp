#include "verify/explore/guide.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "verify/explore/rounds.hpp"

namespace ovid::explore {
namespace {

constexpr std::uint32_t kGuidedDepthMax = 150;
constexpr std::uint32_t kRolloutSteps = 20;
constexpr std::uint32_t kStepsAfterNovelty = 8;
constexpr std::uint32_t kRestartCost = 10;
constexpr int kSampledEntries = 12;
/// All tables together hold this many entries. One that exceeds its share is cleared.
constexpr std::size_t kEntriesMax = 200'000;
/// A table with fewer entries than this gets a smaller share of the rollouts.
constexpr std::size_t kEntriesForFullShare = 32;
// These fractions of the rollouts ignore the corpus, use random steps instead of rounds, and end
// with the final checks.
constexpr double kFromStart = 0.02;
constexpr double kWithRandomSteps = 0.1;
constexpr double kWithFinalChecks = 0.1;
/// Neither walks nor rollouts are the faster strategy for all bugs.
constexpr double kGuidedShareMin = 3;
constexpr std::size_t kAgentTables = std::tuple_size_v<Features>;

// The remaining constants are for applications.
/// Rollouts get this share once a quarter of them find a new feature.
constexpr double kGuidedShareMax = 50;
constexpr double kAveragedRollouts = 50;
constexpr int kSampledBranches = 8;
constexpr int kSampledEntriesOfBranch = 4;
constexpr std::uint64_t kBranchUsesPerPick = 4;
/// A rollout goes on for longer after a branch that has had at most this many uses.
constexpr std::uint64_t kNewBranchUsesMax = 8;
/// This fraction of the rollouts runs each new step twice, to find nondeterminism.
constexpr double kWithRepeatedSteps = 0.1;
/// Up to this share, the invariants run after every step. A larger share buys steps but no further
/// checks, except in states with a new feature.
constexpr double kCheckedShare = 5;
// With variations, this fraction of the rollouts starts on the plain path of the stories. These
// fractions of those start before the first call, and go on to the end.
constexpr double kFromStory = 0.3;
constexpr double kFromStartOfStory = 0.2;
constexpr double kToEndOfStory = 0.5;

}  // namespace

/// Replays a prefix, continues it, and adds what it reaches to the corpus.
class Guide::Rollout {
 public:
  Rollout(Guide& guide, bool of_application)
      : guide_(guide), is_of_application_(of_application), from_(guide.pick(of_application)) {
    execution_.on_move = [this](const Move& move) { follow(move); };
  }
  Rollout(const Rollout&) = delete;
  ~Rollout() { repeat_new_steps(true); }

  std::optional<Trial> run_agents() {
    guide_.reader_.begin(model_);
    replay();
    const auto take_steps = random_.chance(kWithRandomSteps) ? take_random_steps : take_rounds;
    take_steps(execution_, random_.next(), [&] { return reached_.depth < end_; });
    return conclude(execution_.violation() || random_.chance(kWithFinalChecks));
  }

  std::optional<Trial> run_applications() {
    execution_.skips_checks = guide_.may_skip_checks_ && !execution_.have_checks_memory();
    repeat_new_steps(random_.chance(kWithRepeatedSteps));
    end_ = from_.depth + static_cast<std::uint32_t>(random_.log_uniform(3, 24));
    // A variation may show only in a much later call of the story.
    if (guide_.story_ && from_.path == guide_.story_->path && random_.chance(kToEndOfStory))
      end_ += guide_.story_->depth - from_.depth;
    replay();
    if (model_.varies && !guide_.story_) {
      depth_max_ = std::numeric_limits<std::uint32_t>::max();
      follow_stories(execution_);
      guide_.story_ = reached_;
    } else {
      take_application_steps(execution_, random_.next(), guide_.sources_,
                             [&] { return reached_.depth < end_; });
    }
    execution_.run_skipped_checks();
    const bool has_skipped = execution_.skips_checks;
    if (checked_fraction_ >= 1) execution_.skips_checks = false;
    guide_.discovery_rate_ +=
        ((has_discovered_ ? 1 : 0) - guide_.discovery_rate_) / kAveragedRollouts;
    double& due = earn_settling_steps();
    auto failure = conclude(execution_.violation() || due > 0);
    due -= static_cast<double>(execution_.schedule().steps.size() - reached_.length);
    if (!has_skipped) return failure;
    guide_.may_skip_checks_ = !failure && !execution_.have_checks_memory();
    if (!failure) return std::nullopt;
    // A check may have failed earlier, or only because it has missed a step.
    const Concluding concluding(model_);
    Trial checked = run_schedule(model_, failure->schedule);
    return checked.violation ? std::optional(std::move(checked)) : std::nullopt;
  }

 private:
  /// Settling takes long if timers recur, so it gets no more steps than the rollouts do. Each final
  /// check has an equal share for the runs in which it fails before settling, which are the
  /// likeliest to fail after it. Returns the steps that are due to this run.
  double& earn_settling_steps() {
    std::string failing;
    for (Index agent = 0; agent < model_.agents.size() && failing.empty(); ++agent)
      if (const ApplicationProcess* const application = execution_.process(agent).application();
          application && application->state().backlog() == 0 && !execution_.violation() &&
          !execution_.state().is_old && !execution_.have_checks_memory())
        failing = execution_.failing_final_check(agent, FinalChecks::All).value_or("");
    std::map<std::string, double>& all = guide_.settling_steps_due_;
    double& own = all[failing];
    for (auto& [check, due] : all)
      due += static_cast<double>(reached_.depth - from_.depth) / static_cast<double>(all.size());
    return own;
  }

  void repeat_new_steps(bool on) const {
    for (const Actor& each : model_.agents)
      if (each.handlers) each.handlers->repeats_new_steps = on;
  }

  void replay() {
    const Path& path = *from_.path;
    for (std::size_t i = 0; i < from_.length; ++i) {
      const Options* const options = path.choices.contains(i) ? &path.choices.at(i) : nullptr;
      if (path.requests.contains(i))
        execution_.call(path.moves[i].subject, path.requests.at(i), options);
      else
        execution_.make(path.moves[i], options);
    }
  }

  void follow(const Move& move) {
    if (const Options& options = execution_.choices().options(); !options.empty())
      path_->choices[reached_.length] = options;
    if (const Step& step = execution_.schedule().steps.back();
        move.action == Action::Call && step.id == 0)
      path_->requests[reached_.length] = step.text;
    path_->moves.push_back(move);
    ++reached_.length;
    if (move.action == Action::Lose) return;
    ++reached_.depth;
    reached_.cost += move.action == Action::Restart ? 1 + kRestartCost : 1;
    if (reached_.length <= from_.length || execution_.violation()) return;
    const bool is_new =
        reached_.depth <= depth_max_ && (is_of_application_ ? record_step(move) : record_state());
    has_discovered_ |= is_new;
    if (execution_.skips_checks && (is_new || random_.chance(checked_fraction_)))
      execution_.run_skipped_checks();
  }

  bool record_state() {
    const Features& features = guide_.reader_.read(execution_);
    bool has_new = false;
    for (std::size_t kind = 0; kind < kAgentTables; ++kind)
      has_new |= guide_.record(guide_.tables_[kind], features[kind], reached_);
    if (has_new) extend();
    return has_new;
  }

  void extend() { end_ = std::max(end_, reached_.depth + kStepsAfterNovelty); }

  bool record_step(const Move& move) {
    if (is_global(move.action)) return false;
    const Index agent = move.action == Action::Call ? model_.callers[move.subject] : move.subject;
    const ApplicationProcess& application = *execution_.process(agent).application();
    Table& table = guide_.table_of(application.branch().hash + (execution_.state().is_old ? 1 : 0));
    if (++table.uses <= kNewBranchUsesMax) extend();
    std::vector<std::uint64_t> features = step_features(application, guide_.shapes_);
    if (move.action == Action::Call && model_.story_of(move.subject))
      features.push_back(execution_.state().callers[move.subject].calls);
    return guide_.record(table, features, reached_);
  }

  std::optional<Trial> conclude(bool has_final_checks) {
    execution_.on_move = nullptr;
    if (!has_final_checks) return std::nullopt;
    Trial trial = run_final_checks(execution_);
    return trial.violation ? std::optional(std::move(trial)) : std::nullopt;
  }

  Guide& guide_;
  const Model& model_ = guide_.model_;
  Random& random_ = guide_.random_;
  const bool is_of_application_;
  const Prefix from_;
  const std::shared_ptr<Path> path_ = std::make_shared<Path>(Path{from_.path->seed});
  Execution execution_{model_, path_->seed, false, guide_.bounds_};
  Prefix reached_{path_};
  std::uint32_t end_ = from_.depth + kRolloutSteps;
  std::uint32_t depth_max_ = kGuidedDepthMax + (guide_.story_ ? guide_.story_->depth : 0);
  const double checked_fraction_ =
      kCheckedShare / guide_.share();  // of the steps without a new feature
  bool has_discovered_ = false;
};

Guide::Guide(const Model& model, std::uint64_t seed, const Bounds& bounds)
    : model_(model), bounds_(bounds), random_(seed ^ 0x6775696465) {
  const auto generator_of = [&](Handlers* code) -> CallGenerator& {
    return sources_.generators.try_emplace(code, *code, shapes_, random_.next()).first->second;
  };
  for (Index agent = 0; agent < model.agents.size(); ++agent) {
    const Actor& actor = model.agents[agent];
    for (Handlers* code : {actor.handlers.get(), actor.previous.get()})
      if (code && code->has_default_workload) generator_of(code);
    if (!model.varies || !model.has_story(actor)) continue;
    CallGenerator& generator = generator_of(actor.handlers.get());
    sources_.variations.try_emplace(actor.callers.front(), model, agent, generator, random_.next());
  }
}

double Guide::share() const {
  return std::clamp(4 * kGuidedShareMax * discovery_rate_, kGuidedShareMin, kGuidedShareMax);
}

Guide::Table& Guide::table_of(std::uint64_t branch) {
  const auto [at, is_new] = branches_.try_emplace(branch, tables_.size());
  return is_new ? tables_.emplace_back(Table{.is_of_branch = true}) : tables_[at->second];
}

Guide::Table& Guide::pick_table(bool of_application) {
  if (!of_application) {
    const auto share = [this](std::size_t kind) {
      return std::min(tables_[kind].entries.size(), kEntriesForFullShare);
    };
    return tables_[share(1) > 0 && random_.below(share(0) + share(1)) < share(1) ? 1 : 0];
  }
  if (branches_.empty()) return table_of(0);
  Table* best = nullptr;
  for (int i = 0; i < kSampledBranches; ++i)
    if (Table* each = &tables_[kAgentTables + random_.below(branches_.size())];
        !best || each->uses < best->uses)
      best = each;
  best->uses += kBranchUsesPerPick;
  return *best;
}

Guide::Prefix Guide::pick(bool of_application) {
  for (Table& table : tables_)
    if (table.entries.size() > kEntriesMax / tables_.size())
      table = {{}, {}, table.uses, table.is_of_branch};
  if (of_application && story_ && story_->length > 0 && random_.chance(kFromStory)) {
    const std::uint32_t length =
        random_.chance(kFromStartOfStory) ? 1 : 1 + random_.below(story_->length);
    return {story_->path, length, length, length};
  }
  std::vector<Entry>& entries = pick_table(of_application).entries;
  if (entries.empty() || random_.chance(kFromStart) || (model_.varies && !story_))
    return {std::make_shared<Path>(Path{random_.next() >> 40})};
  const auto score = [&](const Entry* entry) {
    return (entry->uses + 1) * entry->prefix.cost * (of_application ? 1 : entry->prefix.cost);
  };
  Entry* best = nullptr;
  for (int i = 0; i < (of_application ? kSampledEntriesOfBranch : kSampledEntries); ++i)
    if (Entry* each = &entries[random_.below(entries.size())]; !best || score(each) < score(best))
      best = each;
  ++best->uses;
  return best->prefix;
}

bool Guide::record(Table& table, std::span<const std::uint64_t> features, const Prefix& prefix) {
  bool has_new = false;
  for (const std::uint64_t feature : features) {
    const auto [at, is_new] = table.positions.try_emplace(feature, table.entries.size());
    Entry& entry = is_new ? table.entries.emplace_back() : table.entries[at->second];
    // Features ignore most values, so the cheapest prefix of an application may be a dead end.
    if (is_new || prefix.cost < entry.prefix.cost ||
        (table.is_of_branch && random_.below(2 * (entry.uses + 1)) == 0))
      entry.prefix = prefix;
    if (std::exchange(entry.last_rollout, rollouts_) != rollouts_) ++entry.uses;
    has_new |= is_new;
  }
  return has_new;
}

std::optional<Trial> Guide::roll_out() {
  ++rollouts_;
  const bool of_application =
      model_.has_only_applications() || (model_.has_applications() && random_.chance(0.5));
  Rollout rollout(*this, of_application);
  return of_application ? rollout.run_applications() : rollout.run_agents();
}

}  // namespace ovid::explore
