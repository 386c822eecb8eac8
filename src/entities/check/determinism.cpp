#include "entities/check/determinism.hpp"

#include <string_view>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "entities/call.hpp"

namespace ovid::entities {

base::Duration RecordingEnvironment::now() {
  has_used_time_ = true;
  if (real_) time_.elapsed = real_->now();
  return time_.elapsed;
}

base::Duration RecordingEnvironment::unix_time() {
  has_used_time_ = true;
  if (real_) time_.unix_time = real_->unix_time();
  return time_.unix_time;
}

agent::StepTime RecordingEnvironment::peek_time() {
  if (real_) time_ = real_->peek_time();
  return time_;
}

std::uint32_t RecordingEnvironment::choose(std::uint32_t count) {
  if (!next_) return choices_.emplace_back(real_->choose(count));
  // Further choices vary, because a handler may draw until it has different numbers.
  const std::size_t index = (*next_)++;
  return static_cast<std::uint32_t>(
      (index < choices_.size() ? choices_[index] : base::text_hash("choice", index)) % count);
}

void RecordingEnvironment::detach() {
  real_ = nullptr;
  rewind();
}

std::string difference_of(const Outcome& first, const Outcome& second) {
  const auto both = [](const char* what, std::string_view one, std::string_view other) {
    return fmt::format("{} {}, and then {}", what, base::shown(one), base::shown(other));
  };
  if (first.end != second.end || (first.is_answer() && first.text != second.text))
    return both("the reply", text_of(reply_after(first)), text_of(reply_after(second)));
  if (first.end != Outcome::End::Returned) return {};
  if (first.deletes != second.deletes || first.state != second.state)
    return both("the state", first.state, second.state);
  if (first.table_changes != second.table_changes) return "different changes to tables";
  if (first.sends != second.sends) return "different sends";
  if (first.timers != second.timers) return "different timers";
  if (first.cancellations != second.cancellations) return "different cancellations of tasks";
  return first.tasks != second.tasks ? "different tasks" : "";
}

}  // namespace ovid::entities
