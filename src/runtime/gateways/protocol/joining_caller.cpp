#include "runtime/gateways/protocol/joining_caller.hpp"

#include <algorithm>
#include <utility>

#include "agents/kvs/resp.hpp"

namespace ovid::gateways {
namespace {

std::string_view take_resp_value(std::string_view& input) {
  const std::string_view value = input.substr(0, resp::value_size(input));
  input.remove_prefix(value.size());
  return value;
}

}  // namespace

JoiningCaller::JoiningCaller(cluster::Calls& calls, std::string agent,
                             cluster::Calls::OnResult on_result)
    : calls_(calls),
      agent_(std::move(agent)),
      on_result_(std::move(on_result)),
      caller_(calls, agent_, [this](cluster::Result result) { complete(std::move(result)); }) {}

void JoiningCaller::abandon() {
  caller_.abandon();
  window_.clear();
  unsent_.clear();
  sent_ = 0;
  joined_.reset();
  sends_singly_ = false;
}

bool JoiningCaller::can_join() const {
  return !sends_singly_ && recent_reply_bytes_ <= kJoinedReplyBytesMax &&
         calls_.can_join_reads(agent_);
}

void JoiningCaller::call(std::string_view envelope, std::string_view commands, bool is_lookup) {
  window_.open(envelope.size() + commands.size());
  if (!joined_ && (!is_lookup || (unsent_.empty() && !can_join()))) {
    while (!unsent_.empty()) send_singly(unsent_.pop_front());
    sends_singly_ = true;
    return send(envelope, commands);
  }
  const auto continues = [&](const Run& run) {
    return is_lookup && run.has_lookups && run.envelope == envelope &&
           run.commands.size() + commands.size() <= kJoinedRequestsBytesMax;
  };
  if (unsent_.empty() || !continues(unsent_[unsent_.size() - 1]))
    unsent_.push_back({std::string(envelope), is_lookup});
  Run& run = unsent_[unsent_.size() - 1];
  run.commands += commands;
  ++run.count;
}

/// Only the last run is joined, because the calls behind another would lose a round trip.
void JoiningCaller::flush() {
  while (!joined_ && !unsent_.empty()) {
    Run run = unsent_.pop_front();
    sends_singly_ |= !run.has_lookups;
    if (run.count == 1 || !unsent_.empty() || !can_join()) {
      send_singly(run);
      continue;
    }
    std::string request;
    request.reserve(run.envelope.size() + resp::kMulti.size() + run.commands.size() +
                    resp::kExec.size());
    request.append(run.envelope).append(resp::kMulti).append(run.commands).append(resp::kExec);
    ++sent_;
    caller_.call(request, run.count);
    joined_ = std::move(run);
  }
}

void JoiningCaller::send(std::string_view envelope, std::string_view commands) {
  ++sent_;
  envelope.empty() ? caller_.call(commands) : caller_.call(std::string(envelope).append(commands));
}

void JoiningCaller::send_singly(const Run& run) {
  std::string_view rest = run.commands;
  for (std::size_t left = run.count; left > 0; --left)
    send(run.envelope, left > 1 ? take_resp_value(rest) : rest);
}

void JoiningCaller::complete(cluster::Result result) {
  if (--sent_ == 0) sends_singly_ = false;
  if (!joined_ || sent_ > 0) return deliver(std::move(result));
  complete_joined(result);
  joined_.reset();
  flush();
}

void JoiningCaller::complete_joined(const cluster::Result& result) {
  using cluster::Outcome;
  const std::size_t count = joined_->count;
  std::string_view replies = result.text;
  if (result.outcome == Outcome::Replied && resp::take_header(replies, '*') == count) {
    for (std::size_t i = 0; i < count; ++i)
      deliver({Outcome::Replied, std::string(take_resp_value(replies))});
  } else if (result.outcome == Outcome::NotExecuted) {
    for (std::size_t i = 0; i < count; ++i) deliver(result);
  } else {
    send_singly(*joined_);
  }
}

void JoiningCaller::deliver(cluster::Result result) {
  constexpr std::size_t kDecayReplies = 64;
  window_.close(result.text.size());
  recent_reply_bytes_ =
      std::max(result.text.size(), recent_reply_bytes_ - recent_reply_bytes_ / kDecayReplies);
  on_result_(std::move(result));
}

}  // namespace ovid::gateways
