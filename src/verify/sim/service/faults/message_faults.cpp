#include "verify/sim/service/faults/message_faults.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>

namespace ovid::service_sim {
namespace {

using namespace std::chrono_literals;

/// Of each sort in one run; longer runs and larger grids get longer faults.
constexpr std::int64_t kMessageFaultsMax = 20'000;

class FaultPlanner {
 public:
  FaultPlanner(const MessageFaultOptions& options, std::uint64_t seed)
      : options_(options),
        random_(seed ^ 0x6d657373616765),
        is_turbulent_(is_turbulent(seed)),
        step_min_(options.until * std::ssize(options.channels) / kMessageFaultsMax) {}

  std::vector<MessageFault> plan() {
    if (options_.channels.empty()) return {};
    if (random_.chance(is_turbulent_ ? 1 : 5, 6)) add_isolations();
    if (is_turbulent_) {
      add_turbulence(Kind::Jitter, 50 + random_.below(51));
      if (options_.unreliable && random_.chance(3, 4))
        add_turbulence(Kind::Lose, 5 + random_.below(36));
    } else {
      if (random_.chance(1, 2)) add_noise(Kind::Delay);
      if (random_.chance(1, 4)) add_noise(Kind::Jitter);
      if (options_.unreliable && random_.chance(1, 2)) add_noise(Kind::Lose);
    }
    if (options_.unreliable && random_.chance(1, 2)) add_noise(Kind::Repeat);
    if (options_.restarts && random_.chance(is_turbulent_ ? 4 : 3, 6)) add_restarts();
    std::ranges::stable_sort(faults_, {}, &MessageFault::at);
    return std::move(faults_);
  }

 private:
  using Kind = MessageFault::Kind;
  using Trigger = MessageFault::Trigger;

  base::Duration scale(base::Duration min, base::Duration max) {
    return std::max(step_min_, log_uniform(random_, min, max));
  }
  base::Duration lag() { return random_.chance(1, 2) ? 0ms : log_uniform(random_, 2ms, 128ms); }

  /// Phases in which one agent, or a random set of channels, is cut off.
  void add_isolations() {
    constexpr std::array kTriggers{Trigger::Send, Trigger::Store, Trigger::Call, Trigger::Broadcast,
                                   Trigger::Broadcast};
    const auto trigger = [&] { return kTriggers[random_.below(kTriggers.size())]; };
    const base::Duration pace = scale(150ms, 2400ms);
    const std::uint64_t triggered_halves = random_.below(3);
    const std::uint64_t lossy_halves = options_.unreliable ? random_.below(4) : 0;
    const Trigger favourite = trigger();
    for (base::Duration at = random_.between(0s, pace), phase; at < options_.until; at += phase) {
      phase = random_.between(pace / 4, pace * 3 / 2);
      MessageFault fault{random_.chance(lossy_halves, 2) ? Kind::Lose : Kind::Hold, at, phase};
      if (random_.chance(triggered_halves, 2)) {
        fault.trigger = random_.chance(2, 3) ? favourite : trigger();
        fault.patience = phase;
        fault.lasting = random_.between(pace, 5 * pace);
        fault.by = lag();
        faults_.push_back(fault);
      } else if (const std::uint64_t tenth = random_.below(10); tenth < 5) {
        const auto [from, to] = options_.channels[random_.below(options_.channels.size())];
        fault.from = random_.chance(1, 2) ? from : to;
        faults_.push_back(fault);
      } else if (tenth < 8) {
        add_to_channels(fault, 30);
      }
    }
  }

  /// Many short faults of single channels, so that a counterexample can name the few that matter.
  void add_noise(Kind kind) {
    const base::Duration window = scale(16ms, 512ms);
    const base::Duration delay_max = log_uniform(random_, 20ms, 5120ms);
    const std::uint64_t percent = (kind == Kind::Lose ? 3U : 4U) << random_.below(5);
    for (base::Duration at{}; at < options_.until; at += window)
      add_to_channels({.kind = kind,
                       .at = at,
                       .lasting = window,
                       .by = log_uniform(random_, delay_max / 8, delay_max),
                       .percent = random_.chance(1, 3) ? 50U : 100U},
                      percent);
  }

  /// Hits a share of the messages on all channels, all the time.
  void add_turbulence(Kind kind, std::uint64_t percent) {
    const base::Duration window = scale(64ms, 256ms);
    const base::Duration by = log_uniform(random_, 20ms, 640ms);
    for (base::Duration at{}; at < options_.until; at += window)
      add_to_channels({.kind = kind, .at = at, .lasting = window, .by = by, .percent = percent},
                      100);
  }

  void add_to_channels(MessageFault fault, std::uint64_t percent) {
    for (const auto& [from, to] : options_.channels) {
      fault.from = from;
      fault.to = to;
      if (random_.chance(percent, 100)) faults_.push_back(fault);
    }
  }

  void add_restarts() {
    const base::Duration pace = is_turbulent_ ? scale(50ms, 400ms) : scale(160ms, 5120ms);
    constexpr std::array kTriggers{Trigger::Send, Trigger::Store, Trigger::Answer, Trigger::Answer};
    for (base::Duration at = random_.between(pace / 4, 2 * pace), gap; at < options_.until;
         at += gap) {
      gap = random_.between(pace / 4, 2 * pace);
      faults_.push_back({.kind = Kind::Restart,
                         .at = at,
                         .by = lag(),
                         .trigger = kTriggers[random_.below(kTriggers.size())],
                         .patience = gap});
    }
  }

  const MessageFaultOptions& options_;
  sim::SeededRandom random_;
  const bool is_turbulent_;
  const base::Duration step_min_;
  std::vector<MessageFault> faults_;
};

}  // namespace

base::Duration log_uniform(sim::SeededRandom& random, base::Duration min, base::Duration max) {
  const auto ratio = static_cast<std::uint64_t>(max / min);
  const auto octaves = static_cast<std::uint64_t>(std::bit_width(ratio - 1));
  const base::Duration least = min * (1 << random.below(std::max<std::uint64_t>(1, octaves)));
  return random.between(least, std::min(2 * least, max));
}

std::vector<MessageFault> plan_message_faults(const MessageFaultOptions& options,
                                              std::uint64_t seed) {
  return FaultPlanner(options, seed).plan();
}

}  // namespace ovid::service_sim
