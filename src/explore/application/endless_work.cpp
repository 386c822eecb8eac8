#include "explore/application/endless_work.hpp"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "explore/application/clock_jumps.hpp"

namespace ovid::explore {
namespace {

// A round takes all work that was pending when it began. Work whose states do not repeat counts as
// endless after kWorkRoundsMax rounds. Fewer suffice if it has taken many steps, or is large and
// has grown in each of the last rounds, because such rounds are slow.
constexpr int kWorkRoundsMax = 1000;
/// A chain may be as long as a constant of the code, so those up to this one raise that limit.
constexpr double kChainConstantMax = 10'000;
constexpr int kLongWorkRoundsMax = 100;
constexpr int kGrowingRoundsMax = 6;
constexpr std::size_t kLargeWorkItems = 1000;
constexpr std::size_t kLongWorkSteps = 20'000;
/// Work that grows to this size in fewer rounds is not finished. It is blamed only if two rounds
/// have begun with the same message, which tells a loop from a wide tree.
constexpr std::size_t kHugeWorkItems = 4000;
constexpr int kHugeWorkGrowingRoundsMin = 3;
constexpr int kShownRoundsMax = 6;
/// A loop may wait for a timer, so this many fire before it is reported.
constexpr int kTimersAgainstLoop = 32;
/// After each of them, a loop gets this many rounds to end.
constexpr int kRoundsAfterTimer = 8;
/// The clock then jumps ever further until less work is pending, and so many times by kLongJump.
constexpr int kLongestLoopJumps = 16;
/// After this time, the clock may have no room left for those jumps.
constexpr base::Duration kLateTime = std::chrono::hours(24 * 365 * 20);
constexpr std::size_t kShownStepsMax = 24;
constexpr std::size_t kLoopNameBytesMax = 200;

std::size_t pending_work(const ApplicationProcess& application) {
  using Kind = entities::ApplicationState::Kind;
  return application.state().items(Kind::Message).size() +
         application.state().items(Kind::Task).size();
}

/// Returns the move of the oldest message or task.
std::optional<Move> oldest_work(const Process& process, Index agent) {
  const std::vector<Timer>& all = process.timers();
  std::optional<Move> oldest;
  for (std::uint32_t i = 0; i < all.size(); ++i)
    if (is_work(all[i].action) && (!oldest || all[i].id.value < all[oldest->timer].id.value))
      oldest = Move{all[i].action, agent, i};
  return oldest;
}

/// Returns whether JSON has a number of several digits outside of its strings.
bool has_large_number(std::string_view json) {
  bool is_in_string = false;
  const auto is_digit = [&](std::size_t at) {
    return at < json.size() && std::isdigit(static_cast<unsigned char>(json[at])) != 0;
  };
  for (std::size_t at = 0; at < json.size(); ++at) {
    is_in_string ^= json[at] == '"';
    if (!is_in_string && is_digit(at) && is_digit(at + 1)) return true;
  }
  return false;
}

/// An invented argument may ask a correct application for any amount of work.
bool has_invented_large_number(const Execution& execution) {
  return std::ranges::any_of(execution.schedule().steps, [&](const Step& step) {
    const Model& model = execution.model();
    return step.action == Action::Call && has_large_number(step.text) &&
           (model.has_default_workload(step.subject) ||
            model.has_default_workload(step.subject, true));
  });
}

class WorkFinisher {
 public:
  WorkFinisher(Execution& execution, Index agent)
      : execution_(execution),
        agent_(agent),
        process_(execution.process(agent)),
        application_(*process_.application()) {}

  bool run() {
    while (!execution_.violation() && !execution_.is_abandoned()) {
      const std::optional<Move> work = oldest_work(process_, agent_);
      if (!work) break;
      const Timer& next = process_.timers()[work->timer];
      if (is_too_large()) {
        skip_checks();
      } else if (next.id.value < end_of_round_ || begin_round(next.name)) {
        execution_.make(*work);
        if (++steps_ == kShownStepsMax && !shown_) shown_ = execution_.events().size();
        // Other choices may lead out of a state that repeats.
        if (!execution_.choices().options().empty()) seen_.clear();
      } else if (!interrupt()) {
        report(next.name);
      }
    }
    return steps_ > 0;
  }

 private:
  bool is_huge() const {
    return pending_ > kHugeWorkItems && growing_rounds_ >= kHugeWorkGrowingRoundsMin;
  }

  bool is_too_large() {
    if (is_huge()) return true;
    return (steps_ > kLongWorkSteps || pending_work(application_) > kLargeWorkItems) &&
           may_be_long();
  }

  bool may_be_long() {
    if (!may_be_long_) may_be_long_ = has_invented_large_number(execution_);
    return *may_be_long_;
  }

  /// Returns false if the work seems endless.
  bool begin_round(const std::string& first) {
    const bool begins_alike = !firsts_.insert(first).second;
    repeats_ = !seen_.insert(application_.comparable_state(false)).second;
    ++rounds_;
    if (!shown_ && (repeats_ || rounds_ > kShownRoundsMax)) shown_ = execution_.events().size();
    const std::size_t before = std::exchange(pending_, pending_work(application_));
    growing_rounds_ = before > 0 && pending_ > before ? growing_rounds_ + 1 : 0;
    const int limit = steps_ > kLongWorkSteps ? kLongWorkRoundsMax : rounds_max_;
    if (repeats_ || rounds_ > std::max(limit, rounds_of_grace_) ||
        (pending_ > kLargeWorkItems && growing_rounds_ >= kGrowingRoundsMax) ||
        (is_huge() && begins_alike))
      return false;
    end_of_round_ = application_.next_sequence();
    return true;
  }

  /// Does something that a loop may be waiting for. Returns false if nothing is left to try.
  bool interrupt() {
    seen_.clear();
    rounds_of_grace_ = rounds_ + kRoundsAfterTimer;
    if (pending_ > kLargeWorkItems) return false;
    if (const auto timer = execution_.next_timer(agent_);
        timer && timers_++ < kTimersAgainstLoop && execution_.make(*timer))
      return true;
    const std::vector<std::uint32_t>& jumps = execution_.model().walked_jumps;
    const bool has_helped = pending_ < fewest_pending_;
    fewest_pending_ = std::min(fewest_pending_, pending_);
    if (!has_helped && jumps[jump_] < kLongJump)
      ++jump_;
    else if (!has_helped && ++longest_jumps_ > kLongestLoopJumps)
      return false;
    return execution_.make({Action::Wait, 0, jumps[jump_]});
  }

  static int rounds_max_of(const Handlers& code) {
    // A workflow's call takes a round there and one back, and a child takes more.
    const double rounds_per_link =
        std::ranges::any_of(code.schema().types, &entities::Schema::Type::is_workflow) ? 8 : 2;
    double most = kWorkRoundsMax;
    for (const double constant : code.schema().constants)
      if (constant <= kChainConstantMax) most = std::max(most, rounds_per_link * constant);
    return static_cast<int>(most);
  }

  void skip_checks() {
    execution_.model().coverage.warnings.insert(base::warning(
        "unfinished-work",
        "some runs skipped the final checks, because their messages or tasks took too long"));
    execution_.abandon({}, 0);
  }

  void report(const std::string& name) {
    if ((!repeats_ && may_be_long()) || is_late_) return skip_checks();
    execution_.abandon(
        fmt::format(
            "{}: messages or tasks never end: {} {}", execution_.model().agents[agent_].name,
            base::truncated(name, kLoopNameBytesMax),
            repeats_
                ? "comes again in the same state"
                : fmt::format("is still pending after {} rounds of them, which counts as endless",
                              rounds_)),
        shown_.value_or(0));
  }

  Execution& execution_;
  const Index agent_;
  const Process& process_;
  const ApplicationProcess& application_;
  const int rounds_max_ = rounds_max_of(*execution_.model().agents[agent_].handlers);
  const bool is_late_ = execution_.state().now > kLateTime;
  std::set<std::string> seen_;      // the states in which rounds have begun
  std::set<std::string> firsts_;    // the steps with which they have begun
  std::uint64_t end_of_round_ = 0;  // the first sequence number of the next round
  std::size_t steps_ = 0;
  std::size_t pending_ = 0;  // when the round began
  int rounds_ = 0;
  int growing_rounds_ = 0;
  int rounds_of_grace_ = 0;
  int timers_ = 0;
  std::size_t jump_ = 0;  // in Model::walked_jumps
  int longest_jumps_ = 0;
  std::size_t fewest_pending_ = std::numeric_limits<std::size_t>::max();  // before a jump
  bool repeats_ = false;
  std::optional<bool> may_be_long_;
  std::optional<std::size_t> shown_;  // the events that suffice to show the loop
};

}  // namespace

bool is_overloaded(const Execution& execution) {
  for (Index agent = 0; agent < execution.model().agents.size(); ++agent)
    if (const ApplicationProcess* const application = execution.process(agent).application();
        application != nullptr && pending_work(*application) > kLargeWorkItems)
      return true;
  return false;
}

bool finish_work(Execution& execution, Index agent) {
  return WorkFinisher(execution, agent).run();
}

}  // namespace ovid::explore
