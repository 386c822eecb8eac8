#include "agents/entities/workflows/workflow_runs.hpp"

#include <fmt/format.h>

#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {

/// checked_outcome() appends the reply to a call, and a child itself replies to its parent.
bool answers_call(const Message& message, const Outcome& outcome, std::size_t index) {
  return message.event.reply_to && index + 1 == outcome.sends.size() &&
         outcome.sends[index].method == kReplyMethod;
}

/// The incarnation keeps a restore from reusing a name, as it does for the ids of tasks.
std::uint64_t new_run_name(ShardRecords& records, const EntityId& workflow) {
  if (!records.rules().names_runs) return 0;
  const std::uint64_t sequence = records.take_sequences(partition_of(workflow.key), 1);
  return base::text_hash(fmt::format("{}-{}", records.host().incarnation, sequence)) | 1;
}

RunNames::RunNames(const Message& message, const Outcome& outcome, const std::optional<Wait>& wait,
                   const std::function<std::uint64_t()>& new_name)
    : message_(message), outcome_(outcome), starts_(outcome.awaited && !wait) {
  if (starts_) {
    first_ = new_name();
    parent_ = message.run;
  } else if (wait) {
    first_ = wait->run;
    parent_ = wait->parent_run;
  }
  last_ = outcome.sends_before_restart ? new_name() : first_;
}

std::uint64_t RunNames::of_send(std::size_t index) const {
  const Send& send = outcome_.sends[index];
  if (send.method == kReplyMethod)
    return answers_call(message_, outcome_, index) ? message_.run : parent_;
  if (send.context.empty() && send.method != kCancelMethod) return 0;
  return index < outcome_.sends_before_restart.value_or(0) ? first_ : last_;
}

void RunNames::store_in(Wait& wait) const {
  wait.run = last_;
  wait.parent_run = parent_;
}

bool is_for_another_run(const Message& message, const std::optional<StoredState>& state) {
  const Event& event = message.event;
  if (event.cause == Event::Cause::Result && message.run != 0)
    return !state || !state->wait ||
           state->wait->run != (message.run == kUnnamedRun ? 0 : message.run);
  if (event.cause != Event::Cause::Send || !is_hidden(event.method)) return false;
  if (!state || !state->wait) return message.run != 0;
  return message.run != (event.method == kReplyMethod ? state->wait->run : state->wait->parent_run);
}

}  // namespace ovid::entities
