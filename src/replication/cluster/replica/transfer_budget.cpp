#include "replication/cluster/replica/transfer_budget.hpp"

#include <algorithm>
#include <chrono>

namespace ovid::cluster {
namespace {

constexpr std::size_t kWindowMax = 32;
/// What transfers may add to the round trip of other messages.
constexpr base::Duration kQueueingDelayMax = std::chrono::milliseconds(25);
constexpr base::Duration kSilenceMax = std::chrono::seconds(10);

}  // namespace

TransferBudget::Ticket TransferBudget::open(BoxNumber from, const Fetch& first) {
  const Priority priority = first.move > 0      ? Priority::Move
                            : first.log_end > 0 ? Priority::Log
                                                : Priority::Snapshot;
  return transfers_.emplace(Ticket{priority, ++opened_}, Transfer{from, first}).first->first;
}

void TransferBudget::set_paused(Ticket ticket, bool is_paused) {
  if (is_open(ticket)) transfers_.at(ticket).is_paused = is_paused;
}

std::vector<std::pair<BoxNumber, Fetch>> TransferBudget::take_requests(base::Time now) {
  std::vector<std::pair<BoxNumber, Fetch>> requests;
  for (auto& [ticket, transfer] : transfers_) {
    if (transfer.is_paused) break;
    Peer& peer = peers_[transfer.from];
    for (Fetch& next = transfer.next;
         next.index < transfer.chunks && peer.open.size() < peer.window; ++next.index) {
      if (peer.open.empty()) peer.waiting_since = now;
      peer.open[{next.transfer, next.index}] = now;
      requests.emplace_back(transfer.from, next);
    }
  }
  return requests;
}

void TransferBudget::receive(BoxNumber from, const Chunk& chunk, base::Time now) {
  Peer& peer = peers_[from];
  const auto request = peer.open.extract({chunk.transfer, chunk.index});
  if (!request) return;
  const base::Duration took = now - request.mapped();
  peer.waiting_since = now;
  // A relay can lose a request. It has then been overtaken by a much later one.
  if (std::ranges::any_of(peer.open, [&](const auto& each) {
        return each.second + kSilenceMax < request.mapped();
      }))
    return disconnect(from);
  // A lone request has not queued behind ours, so if it is slower, the path has become longer.
  peer.fastest = peer.window == 1 ? took : std::min(peer.fastest, took);
  if (took > peer.fastest + kQueueingDelayMax)
    peer.window = std::max<std::size_t>(peer.window - 1, 1);
  else if (chunk.remaining > 0)  // only a full chunk says something about the link's rate
    peer.window = std::min(peer.window + 1, kWindowMax);
  for (auto& [ticket, transfer] : transfers_)
    if (transfer.next.transfer == chunk.transfer)
      transfer.chunks = chunk.index + 1 + chunk.remaining;
}

void TransferBudget::disconnect(BoxNumber peer) {
  peers_.erase(peer);
  std::erase_if(transfers_, [peer](const auto& each) { return each.second.from == peer; });
}

void TransferBudget::expire(base::Time now) {
  std::vector<BoxNumber> silent;
  for (const auto& [box, peer] : peers_)
    if (!peer.open.empty() && now > peer.waiting_since + kSilenceMax) silent.push_back(box);
  for (const BoxNumber box : silent) disconnect(box);
}

bool TransferBudget::is_requesting(BoxNumber peer, base::Time now) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && now <= found->second.requested_at + kSilenceMax;
}

}  // namespace ovid::cluster
