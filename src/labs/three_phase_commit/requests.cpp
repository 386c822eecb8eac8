#include "labs/three_phase_commit/requests.hpp"

#include <utility>

namespace ovid::three_phase_commit {

void Requests::add(base::ClientId client, Operation operation) {
  open_.push_back({{next_, std::move(operation)}, client});
  ++next_.number;
}

void Requests::take_back() {
  for (Open& each : open_) each.passed_on = false;
}

void Requests::pass_on(base::NodeId coordinator, agent::Effects& effects) {
  // The coordinator may be this process, and a node bounds what it sends to itself.
  constexpr std::size_t kWindowBytes = agent::kLocalBytesMax / 8;
  constexpr std::size_t kOverheadBytes = 2 * agent::kLocalMessageBytes;
  std::size_t bytes = 0;
  for (Open& each : open_) {
    if (each.outcome) continue;
    const Operation& operation = each.request.operation;
    bytes += kOverheadBytes + operation.song.size() + (operation.url ? operation.url->size() : 0);
    if (bytes > kWindowBytes) return;
    if (each.passed_on) continue;
    send(coordinator, each.request, effects);
    each.passed_on = true;
  }
}

void Requests::decided(const Decision& decision) {
  for (Open& each : open_)
    if (each.request.id == decision.request) each.outcome = decision.outcome;
}

void Requests::answer_decided(agent::Effects& effects) {
  std::erase_if(open_, [&](const Open& each) {
    if (!each.outcome) return false;
    const char* const answer = *each.outcome == Outcome::Commit ? "ack commit\n" : "ack abort\n";
    effects.reply(each.client, {base::Bytes::of(answer)});
    return true;
  });
}

}  // namespace ovid::three_phase_commit
