#include "replication/cluster/replica/slot_move.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "core/base/check.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kPieceOverheadBytes = 16;

}  // namespace

void SourceTime::record(Version move, base::Duration elapsed, base::Time now) {
  if (std::exchange(move_, move) == move) {
    // The first reports after a pause may be from before it, and have then advanced too little.
    // A source that has really lost time is believed once it has run for about as long again.
    const base::Duration advance = elapsed - elapsed_;
    if (advance <= base::Duration() || now - heard_at_ > 2 * advance + kTick) return;
  }
  elapsed_ = elapsed;
  heard_at_ = now;
  is_outdated_ = false;
}

base::Duration SourceTime::take() {
  taken_heard_at_ = heard_at_;
  return elapsed_;
}

bool SourceTime::confirm(base::Time now) {
  if (!taken_heard_at_) return true;
  const base::Time heard_at = *std::exchange(taken_heard_at_, std::nullopt);
  const base::Duration age = now - heard_at;
  const bool is_recent = age <= age_limit_;
  age_limit_ = std::max(kAgeLimitMin, 2 * std::min(age, age_limit_));
  is_outdated_ = !is_recent && heard_at == heard_at_;
  return is_recent;
}

/// The leader, or else a follower that relays to it.
std::optional<BoxNumber> Importer::source_of(const SlotMove& move) const {
  const auto leader = leader_of(box_.up, move.from);
  for (const auto& [box, report] : box_.up) {
    const ReplicaStatus* status = status_of(box_.up, box, move.from);
    if (status && status->code.logged != box_.code_of(machine_.wiring()).version) continue;
    if (status && status->configured >= move.id && (leader ? box == *leader : status->follows))
      return box;
  }
  return std::nullopt;
}

void Importer::review() {
  const std::optional<SlotMove>& move = box_.latest.move;
  const GroupId group = machine_.wiring().group;
  const bool is_due = move && move->to == group && move->id != machine_.state().imported;
  if (download_ && (download_->failed() || !is_due || move->id != download_->move())) {
    box_.garbage.append(download_->take_values());
    download_.reset();
  }
  if (has_entries() && (!is_due || move->id != downloaded_))
    box_.garbage.append(std::exchange(values_, {}));
  if (!is_due) return;
  for (const auto& [box, report] : box_.up)
    if (const ReplicaStatus* status = status_of(box_.up, box, move->from);
        status && status->time.move == move->id)
      source_time_.record(move->id, status->time.elapsed, box_.now());
  if (download_ || move->id == downloaded_) return;
  if (const auto source = source_of(*move))
    download_.emplace(box_, *source, Fetch{move->from, group, move->id});
}

void Importer::receive(const Chunk& chunk) {
  auto values = download_ ? download_->receive(chunk) : std::nullopt;
  if (!values) return;
  const Version move = download_->move();
  download_.reset();
  auto header = values->empty() ? std::nullopt : decode<MoveHeader>(values->front().view());
  if (!header || header->version != box_.code_of(machine_.wiring()).version) return;
  downloaded_ = move;
  header_ = *std::move(header);
  values_ = *std::move(values);
  next_ = 1;
  taken_end_.reset();
  if (header_.time) source_time_.record(move, header_.time->elapsed, box_.now());
  if (const auto order = box_.settings.find_kind(machine_.wiring().agent.type)->order_import)
    order(std::span(values_).subspan(1));
}

std::string Importer::take_entry() {
  base::check(is_ready(), "an import has a next entry");
  Import entry{.move = downloaded_,
               .first = next_ == 1,
               .time = header_.time,
               .position = box_.labels_records() ? next_ : 0};
  if (entry.first) entry.ports = header_.ports;
  if (entry.time) entry.time->elapsed = source_time_.take();
  std::size_t end = next_;
  for (std::size_t bytes = 0; end < values_.size() && bytes < box_.settings.tuning.chunk_bytes / 2;
       ++end) {
    entry.pieces.push_back(values_[end].view());
    bytes += values_[end].size() + kPieceOverheadBytes;
  }
  entry.last = end == values_.size();
  taken_end_ = end;
  waited_in_vain_ = false;
  if (entry.first && !entry.last) box_.count_state("slots imported in several entries");
  return tagged(entry);
}

bool Importer::confirm_entry() {
  const std::optional<std::size_t> end = std::exchange(taken_end_, std::nullopt);
  if (!source_time_.confirm(box_.now())) {
    box_.count_state("entry of an import repeated for a newer time");
    return false;
  }
  if (!end || !has_entries()) return true;  // the entry belongs to no move, or to an aborted one
  base::check(*end <= values_.size(), "a confirmed entry has pieces of the current download");
  for (; next_ < *end; ++next_) values_[next_] = {};
  if (next_ == values_.size()) values_.clear();
  return true;
}

void Importer::retry() {
  if (!has_entries() && !machine_.state().importing) downloaded_ = 0;
  // A source that is reachable should have reported a newer time by now, unless it runs 0.3.0. At
  // the level of that release, the wait also holds up this group's timers.
  const std::optional<SlotMove>& move = box_.latest.move;
  const bool waits_in_vain =
      has_entries() && !is_ready() && (!box_.labels_records() || (move && source_of(*move)));
  if (!std::exchange(waited_in_vain_, waits_in_vain) || !waits_in_vain) return;
  source_time_.retry();
  box_.garbage.append(std::exchange(values_, {}));
  downloaded_ = 0;
}

void Importer::check_invariants() const {
  if (download_) {
    download_->check_invariants();
    base::check(!has_entries(), "an import either downloads or has entries");
    base::check(downloaded_ == 0 || download_->move() != downloaded_,
                "a move is downloaded again only after a retry");
  }
  if (!has_entries()) return;
  base::check(next_ == 1 || (next_ > 1 && next_ < values_.size()),
              "an import has pieces after its header until the last one is confirmed");
  base::check(next_ == 1 || values_[next_ - 1].size() == 0, "confirmed pieces are released");
  base::check(!taken_end_ || (next_ <= *taken_end_ && *taken_end_ <= values_.size()),
              "a taken entry continues the confirmed ones");
}

void MoveRelay::forward(BoxNumber from, Fetch fetch) {
  const auto leader = leader_of(box_.up, group_);
  // A fetch is relayed at most once.
  if (!leader || fetch.receiver == group_) return box_.post(from, refusal_of(fetch));
  client_ = from;
  fetch_ = fetch;
  fetch.receiver = group_;
  box_.post(*leader, tagged(fetch));
}

void MoveRelay::forward(Chunk chunk) {
  if (!fetch_ || chunk.transfer != fetch_->transfer) return;
  chunk.group = fetch_->receiver;
  box_.post(client_, tagged(chunk));
}

}  // namespace ovid::cluster
