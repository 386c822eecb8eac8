#include "verify/sim/service/checkers/cost_checker.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

namespace ovid::service_sim {
namespace {

constexpr std::size_t kOpenFetchesMax = 32;
/// A box may give up on a peer that has left a request unanswered for this long.
constexpr base::Duration kFetchPatience = std::chrono::seconds(10);

bool is_from_outside(std::string_view entry) {
  return entry.starts_with(cluster::Requests::kName) || entry.starts_with(cluster::Packet::kName);
}

}  // namespace

void CostChecker::batched(std::string_view entries, std::size_t limit) const {
  std::size_t bytes = 0;
  for (base::FieldReader from(entries); from.more();) {
    const std::string_view entry = from.string();
    if (bytes >= limit && is_from_outside(entry))
      return fail_(
          fmt::format("a batch grew further after {} bytes; the bound is {}", bytes, limit));
    bytes += entry.size() + from.string().size();
  }
}

void CostChecker::queued(const std::deque<std::string>& entries, std::size_t limit) const {
  std::size_t bytes = 0;
  for (const std::string& entry : entries) {
    if (!is_from_outside(entry)) continue;
    if (bytes >= limit)
      return fail_(fmt::format("a leader's queue grew further after {} bytes; the bound is {}",
                               bytes, limit));
    bytes += entry.size();
  }
}

void CostChecker::queued_reads(std::size_t batches, std::size_t boxes) const {
  if (batches > boxes)
    fail_(fmt::format("a leader has queued {} batches of reads from {} boxes", batches, boxes));
}

void CostChecker::requested(cluster::BoxNumber from, const cluster::Fetch& fetch, base::Time now) {
  if (std::ranges::any_of(open_[from],
                          [&](const auto& each) { return each.second + kFetchPatience <= now; }))
    disconnected(from);
  auto& open = open_[from];
  if (!open.try_emplace({fetch.transfer, fetch.index}, now).second)
    return fail_("a chunk is requested twice");
  if (open.size() > kOpenFetchesMax)
    return fail_(fmt::format("more than {} chunks are queued at one peer", kOpenFetchesMax));
  if (fetch.index > 0 || fetch.move > 0 || fetch.log_end > 0) return;
  Repair& repair = repairs_[fetch.group];
  // Once is allowed, because a replica may be replaced while it is being repaired.
  if (repair.discarded > 0 && repair.bytes > 0)
    return fail_(fmt::format("a repair keeps starting over, and has discarded {} bytes",
                             repair.discarded + repair.bytes));
  repair = {from, fetch.transfer, 0, repair.discarded + repair.bytes};
}

void CostChecker::received(cluster::BoxNumber from, const cluster::Chunk& chunk) {
  open_[from].erase({chunk.transfer, chunk.index});
  const auto repair = repairs_.find(chunk.group);
  if (repair == repairs_.end() || repair->second.transfer != chunk.transfer) return;
  repair->second.bytes += chunk.bytes.size();
  if (chunk.remaining == 0) repairs_.erase(repair);  // the last chunk, or a refusal
}

void CostChecker::disconnected(cluster::BoxNumber peer) {
  open_.erase(peer);
  std::erase_if(repairs_, [peer](const auto& each) { return each.second.from == peer; });
}

}  // namespace ovid::service_sim
