#include "replication/cluster/box/reply_downloads.hpp"

#include <utility>

#include "replication/cluster/box/call_timeouts.hpp"

namespace ovid::cluster {

ReplyDownloads::ReplyDownloads(Context& box, Forwarder::OnResult on_result)
    : box_(box), on_result_(std::move(on_result)) {}

void ReplyDownloads::start(Forwarder::Ticket ticket, const Result& parked) {
  const Pull first = decode<Pull>(parked.text).value_or(Pull{});
  transfers_.emplace(first.id, Transfer{ticket, first.box, box_.now()});
  box_.post(first.box, tagged(first));
}

std::optional<base::ClientId> ReplyDownloads::receive(const Piece& piece) {
  const auto found = transfers_.find(piece.id);
  if (found == transfers_.end()) return std::nullopt;
  Transfer& transfer = found->second;
  const base::ClientId client = transfer.ticket.first;
  transfer.text += piece.bytes;
  transfer.heard_at = box_.now();
  if (piece.last || piece.bytes.empty())
    end(piece.id, piece.last);
  else
    box_.post(transfer.box, tagged(Pull{transfer.box, piece.id, transfer.text.size()}));
  return client;
}

void ReplyDownloads::tick() {
  for (auto next = transfers_.begin(); next != transfers_.end();) {
    const auto& [id, transfer] = *next++;
    if (box_.now() > transfer.heard_at + kProgressTimeout) end(id, false);
  }
}

void ReplyDownloads::cancel(base::ClientId client) {
  std::erase_if(transfers_, [&](const auto& each) { return each.second.ticket.first == client; });
}

void ReplyDownloads::end(std::uint64_t id, bool is_complete) {
  Transfer transfer = std::move(transfers_.extract(id).mapped());
  on_result_(transfer.ticket, is_complete
                                  ? Result{Outcome::Replied, std::move(transfer.text)}
                                  : Result{Outcome::Unknown, "the reply was lost in transit"});
}

}  // namespace ovid::cluster
