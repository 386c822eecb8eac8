#include "agents/entities/check/settle.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/base/counted.hpp"

namespace ovid::entities {
namespace {

constexpr std::uint64_t kLapFuel = 200;
constexpr std::uint64_t kWorkflowStepFuel = 4;
constexpr std::size_t kBytesPerFuel = 8192;
/// A call may ask for work in proportion to an invented number, which gets this much for each unit.
constexpr double kFuelPerInventedUnit = 10;
/// Each wait is a quarter of all earlier ones together, so the default fuel reaches the limit.
constexpr int kWaitDivisor = 4;
constexpr std::chrono::seconds kWaitedMax = std::chrono::hours(24 * 365 * 40);
/// This limits the further time that passes so that late timers get their turn.
constexpr std::chrono::seconds kSkippedMax = std::chrono::hours(24 * 365 * 50);
/// No final check waits longer for timers. This exceeds the longest delay, and keeps the clock from
/// overflowing.
constexpr std::chrono::years kHorizon{150};

/// Returns the time from the first deadline to the last.
std::chrono::seconds spread_of(const std::vector<Settleable::Pending>& timers) {
  const auto [first, last] = std::ranges::minmax(timers, {}, &Settleable::Pending::due);
  return std::chrono::ceil<std::chrono::seconds>(last.due - first.due);
}

class Settler {
 public:
  Settler(Settleable& application, Timers timers, std::uint64_t fuel)
      : application_(application), timers_(timers), fuel_(fuel) {}

  Settled run() && {
    std::optional<End> end;
    while (!end) end = step();
    result_.end = *end;
    return result_;
  }

 private:
  using End = Settled::End;
  using Pending = Settleable::Pending;

  std::optional<End> step() {
    const std::vector<Pending> pending = application_.pending();
    const Pending* work = nullptr;
    const Pending* timer = nullptr;
    for (const Pending& each : pending)
      if (!each.is_timer && (!work || each.sequence < work->sequence))
        work = &each;
      else if (each.is_timer && (!timer || std::tie(each.due, each.sequence) <
                                               std::tie(timer->due, timer->sequence)))
        timer = &each;
    if (!work && !timer) return End::Finished;
    if (const auto end = work ? judge_work() : judge_timers(pending.size(), timer->due)) return end;
    const bool fires = timer && (std::exchange(must_fire_, false) || timer->due <= overdue_);
    const auto taken =
        application_.take(static_cast<std::size_t>((fires || !work ? timer : work) - &pending[0]));
    if (!taken) return End::Stopped;
    ++result_.steps;
    const std::size_t before = std::exchange(backlog_, application_.backlog());
    spend((taken->is_of_workflow ? kWorkflowStepFuel : 1) +
          (backlog_ - std::min(before, backlog_)) + taken->bytes / kBytesPerFuel);
    if (taken->has_chosen) seen_.clear();
    const std::uint64_t digest = application_.digest();
    if (const bool repeats = !seen_.insert(digest).second; repeats || lap_fuel_ >= kLapFuel)
      end_lap(digest, repeats, work ? std::chrono::seconds() : spread_of(pending));
    return std::nullopt;
  }

  std::optional<End> judge_work() {
    // No more chains are running than the backlog has had items at its lowest. When one of them
    // ends, the others get new fuel.
    if (backlog_ < chains_) std::tie(chains_, busy_fuel_) = std::tuple(backlog_, 0U);
    return judge(busy_fuel_, chains_, End::Endless);
  }

  std::optional<End> judge_timers(std::size_t count, base::Duration due) {
    const bool may_stop = laps_ > 0 && timer_fuel_;
    if (timers_ == Timers::Never || (timers_ == Timers::ForOneLap && may_stop) ||
        ((timers_ == Timers::UntilChecksPass || may_stop) && application_.passes_final_checks()))
      return End::Recurring;
    if (!timer_fuel_)
      std::tie(timer_fuel_, laps_, lap_fuel_, first_due_) = std::tuple(0U, 0U, 0U, due);
    result_.is_past_horizon = may_stop && due - first_due_ > kHorizon;
    if (result_.is_past_horizon) return End::Recurring;
    chains_ = std::numeric_limits<std::size_t>::max();
    // The same holds for chains of timers, but many timers alone leave no run unjudged.
    if (count < timer_chains_) std::tie(timer_chains_, timer_fuel_) = std::tuple(count, 0U);
    return judge(*timer_fuel_, timer_chains_, End::Recurring);
  }

  /// Returns `verdict` once `spent` is more than a correct application should need.
  std::optional<End> judge(std::uint64_t spent, std::size_t chains, End verdict) {
    if (spent < fuel_) return std::nullopt;
    if (result_.repeats) return verdict;
    if (!demand_) demand_ = application_.demand();
    const auto fuel = static_cast<double>(fuel_);
    const double needed =
        (fuel + kFuelPerInventedUnit * demand_->largest_invented) *
        static_cast<double>(std::max<std::size_t>(std::min(chains, demand_->causes), 1));
    if (needed > kDemandFactorMax * fuel) return End::Unjudged;
    return static_cast<double>(spent) < needed ? std::nullopt : std::optional(verdict);
  }

  void spend(std::uint64_t fuel) {
    lap_fuel_ += fuel;
    busy_fuel_ += fuel;
    if (timer_fuel_) *timer_fuel_ += fuel;
  }

  /// A lap that repeats a state costs as much as a whole one, unless waiting has helped: the
  /// backlog has shrunk, or no lap has ended in this state before.
  void end_lap(std::uint64_t digest, bool repeats, std::chrono::seconds spread) {
    const bool has_shrunk = backlog_ < least_backlog_ && laps_ > 0;
    least_backlog_ = std::min(least_backlog_, backlog_);
    result_.repeats = repeats && !ends_.insert(digest).second;
    if (result_.repeats && !has_shrunk) spend(kLapFuel - std::min(kLapFuel, lap_fuel_));
    ++laps_;
    lap_fuel_ = 0;
    seen_.clear();
    auto time = waited_ < kWaitedMax ? std::max(std::chrono::seconds(1), waited_ / kWaitDivisor)
                                     : std::chrono::seconds();
    if (!has_shrunk) waited_ += time;
    // A frequent timer must not keep the later ones from firing. While its states are new, it may
    // be a chain that ends in time, so it is not hurried.
    if ((repeats || time.count() == 0) && spread > time && skipped_ + spread <= kSkippedMax)
      skipped_ += time = spread;
    const auto now = time.count() > 0 ? application_.wait(time) : std::nullopt;
    overdue_ = now.value_or(overdue_);
    must_fire_ = repeats || !now;
  }

  Settleable& application_;
  const Timers timers_;
  const std::uint64_t fuel_;
  Settled result_;
  std::optional<Settleable::Demand> demand_;
  std::size_t backlog_ = application_.backlog();
  std::size_t chains_ = std::numeric_limits<std::size_t>::max();
  std::uint64_t busy_fuel_ = 0;              // since `chains_` last fell
  std::optional<std::uint64_t> timer_fuel_;  // since only timers were first pending
  base::Duration first_due_{};               // of the timers at that moment
  std::size_t timer_chains_ = kDemandFactorMax - 1;

  std::uint64_t laps_ = 0;
  std::uint64_t lap_fuel_ = 0;
  std::set<std::uint64_t> seen_;  // in this lap
  std::set<std::uint64_t> ends_;  // of the laps that have repeated a state
  std::size_t least_backlog_ = std::numeric_limits<std::size_t>::max();  // at the end of a lap
  std::chrono::seconds waited_{};
  std::chrono::seconds skipped_{};
  base::Duration overdue_ = base::Duration::min();  // The timers up to this time go before work.
  bool must_fire_ = false;                          // So does the earliest timer.
};

}  // namespace

std::string Settled::endless_text(const std::string& work) const {
  return fmt::format("messages or tasks never end: {} {}", work,
                     repeats ? "comes again in the same state"
                             : fmt::format("is still pending after {}; if it ends later, raise "
                                           "--fuel",
                                           base::counted(steps, "step")));
}

std::string Settled::recurring_text() const {
  return fmt::format("after {} in which timers kept firing{}", base::counted(steps, "step"),
                     repeats           ? " in the same states"
                     : is_past_horizon ? fmt::format(" for {} years", kHorizon.count())
                                       : "; if it holds later, raise --fuel");
}

Settled settle(Settleable& application, Timers timers, std::uint64_t fuel) {
  return Settler(application, timers, fuel).run();
}

}  // namespace ovid::entities
