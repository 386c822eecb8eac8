#include "replication/cluster/machine/failure_streaks.hpp"

#include <cstddef>
#include <variant>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kStreakFailureBytesMax = 500;
/// So many failures of one source, with no success between them, are reported.
constexpr std::uint64_t kReportedStreak = 3;
/// A failed read was not executed, so `ovid call` makes three attempts at each.
constexpr std::uint64_t kReportedReadStreak = 3 * kReportedStreak;

const char* plural_of(FailureStreaks::Source source) {
  switch (source) {
    case FailureStreaks::Source::Call:
      return "calls";
    case FailureStreaks::Source::Read:
      return "read-only calls";
    case FailureStreaks::Source::AgentMessage:
      return "messages";
    case FailureStreaks::Source::Timer:
      return "timers";
    case FailureStreaks::Source::OtherEvent:
      break;
  }
  return "other events";
}

}  // namespace

FailureStreaks::Source FailureStreaks::source_of(const agent::Event& event) {
  if (const auto* delivery = std::get_if<agent::Delivery>(&event))
    return delivery->port.value >= agent::kFirstCallPort ? Source::Call : Source::AgentMessage;
  return std::holds_alternative<agent::Timer>(event) ? Source::Timer : Source::OtherEvent;
}

void FailureStreaks::record(Source source, const Step& step) {
  if (!step.is_discarded()) {
    streaks_.erase(source);
    return;
  }
  Streak& streak = streaks_[source];
  ++streak.length;
  streak.failure = step.end == Step::End::Crash
                       ? "crashed"
                       : base::truncated(step.failure, kStreakFailureBytesMax);
}

std::string FailureStreaks::text() const {
  for (const auto& [source, streak] : streaks_)
    if (streak.length >= (source == Source::Read ? kReportedReadStreak : kReportedStreak))
      return fmt::format("has failed its last {} {}; in the latest it {}", streak.length,
                         plural_of(source), streak.failure);
  return {};
}

}  // namespace ovid::cluster
