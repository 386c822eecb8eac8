#pragma once
// Bounds the share of a node's time that goes to telling others what happens. Times are passed, so
// that tests need no clock.
//
// A busy node has one of some kinds of events for each line and record. Only to make them may take
// more than that share. So they are not made for who has no time for them (Chronicle::give()), and
// nobody knows how many there were: one missing number stands for all of them.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "core/observe/event.hpp"
#include "ovid/base/time.hpp"

namespace ovid::observe {

/// One for each line, answer or record.
inline constexpr Kinds kTexts = Kinds::of<LineRead, Replied, RecordText>();

/// Whether a gap in the numbers of this kind does not say how many events are missing.
constexpr bool is_uncounted(std::string_view kind, std::uint64_t missing) {
  return missing == 1 &&
         (kind == LineRead::kName || kind == Replied::kName || kind == RecordText::kName);
}

class Budget {
 public:
  /// 5 % of the node's time.
  static constexpr int kShare = 20;
  /// What was not used is kept up to this, so that rare bursts are told whole.
  static constexpr base::Duration kSavedMax = std::chrono::milliseconds(5);

  /// Who has used all of it waits until so much is left: it tells runs of events, not single ones.
  static constexpr base::Duration kPause = std::chrono::milliseconds(1);

  Budget() = default;
  explicit Budget(base::Duration saved_max) : saved_max_(saved_max), left_(saved_max) {}

  /// Whether something may be told now: more than `least` is left, which may be a debt.
  bool allows(base::Time now, base::Duration least = {}) {
    left_ = std::min(left_ + (now - looked_at_) / kShare, saved_max_);
    looked_at_ = now;
    return left_ > least;
  }
  /// Telling it has taken so long; it may exceed what was left.
  void spend(base::Duration time) { left_ -= time; }

 private:
  base::Duration saved_max_ = kSavedMax;
  base::Duration left_ = kSavedMax;
  base::Time looked_at_{};
};

}  // namespace ovid::observe
