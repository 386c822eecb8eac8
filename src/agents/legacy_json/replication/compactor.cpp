#include "agents/legacy_json/replication/compactor.hpp"

#include <chrono>
#include <variant>

#include <fmt/format.h>

#include "replication/paxos/fields.hpp"

namespace ovid::paxos {
namespace {

using SnapshotKind = SnapshotMessage::Kind;

constexpr std::size_t kRetainedSlotOverheadBytes = 128;
constexpr std::chrono::milliseconds kFetchTimeout{100};  // times the number of the attempt
constexpr int kFetchAttemptsMax = 10;

}  // namespace

void Compactor::applied(Slot slot, const Command& command) {
  retained_bytes_ +=
      retained_.emplace_back(slot, command.size() + kRetainedSlotOverheadBytes).second;
}

void Compactor::truncate(Outside& out) {
  const Slot durable = servant_.done_before(member_.learner().next());
  Slot first = kFirstSlot;
  while (retained_bytes_ > retained_bytes_max_ && retained_.front().first < durable) {
    first = retained_.front().first + 1;
    retained_bytes_ -= retained_.front().second;
    retained_.pop_front();
  }
  if (first <= member_.learner().first()) return;
  out.count_state("log truncated ahead of a replica");
  roster_.before_early_truncation(out);
  member_.skip_to(first, out);
}

void Compactor::offer(const Letter& letter, agent::Effects& effects) const {
  const auto* ask = std::get_if<Ask>(&letter.message);
  const auto* prepare = std::get_if<P1a>(&letter.message);
  const Slot first = member_.learner().first();
  if ((ask && ask->first < first) || (prepare && prepare->first < first))
    effects.send(agent::Route{{letter.from.value}},
                 text_of(SnapshotMessage{SnapshotKind::Offer, self_, letter.from,
                                         prepare ? prepare->ballot.round : 0, first}));
}

void Compactor::receive_from_peer(SnapshotMessage message, Outside& out, agent::Effects& effects) {
  const bool is_fetch = message.kind == SnapshotKind::Fetch;
  if (!roster_.admit(is_fetch ? message.receiver : message.donor, effects)) return;
  if (is_fetch) message.slot = servant_.done_before(member_.learner().next());
  if (is_fetch || (message.kind == SnapshotKind::Piece && fetching_ && fetching_->id == message.id))
    return effects.send(agent::Route{servant_.service()}, text_of(message));
  if (message.kind != SnapshotKind::Offer) return;
  if (message.slot <= member_.learner().next()) {
    // It has caught up since it began phase 1, which must now start at a later slot.
    const Leader& leader = member_.leader();
    if (leader.phase() == Leader::Phase::Preparing && leader.ballot().round == message.id)
      member_.campaign(out);
  } else if (!fetching_ || !roster_.is_verified(fetching_->donor)) {
    fetching_ = {SnapshotKind::Fetch, message.donor, self_, ++last_id_};
    attempts_ = 0;
    fetch(effects);
  }
}

void Compactor::receive_from_service(const SnapshotMessage& message, Outside& out,
                                     agent::Effects& effects) {
  if (message.kind == SnapshotKind::Piece)
    return effects.send(agent::Route{{message.receiver.value}}, text_of(message));
  if (!fetching_ || fetching_->id != message.id) return;
  if (message.kind == SnapshotKind::Installed) {
    fetching_.reset();
    skip_to_snapshot(message, out, effects);
  } else if (std::exchange(fetching_->offset, message.offset) != message.offset) {
    attempts_ = 0;
    fetch(effects);
  }
}

void Compactor::fetch(agent::Effects& effects) {
  effects.send(agent::Route{{fetching_->donor.value}}, text_of(*fetching_));
  const base::Duration timeout = ++attempts_ * kFetchTimeout;
  effects.timer(kRetry, timeout, timeout);
}

void Compactor::retry(agent::Effects& effects) {
  if (attempts_ == kFetchAttemptsMax) fetching_.reset();  // the next offer starts another transfer
  if (fetching_) fetch(effects);
}

/// The service has made the snapshot durable. It may include later slots too; the service
/// recognizes their writes as duplicates, as it does after a restart.
void Compactor::skip_to_snapshot(const SnapshotMessage& installed, Outside& out,
                                 agent::Effects& effects) {
  if (installed.slot <= member_.learner().next()) return;
  effects.count_state("snapshot installed");
  effects.note(base::Severity::Info, fmt::format("installed a snapshot of {} bytes from replica {}",
                                                 installed.size, installed.donor.value));
  servant_.restart(installed.data);
  roster_.before_early_truncation(out);
  // see replication/paxos/journal.hpp
  out.keep(FieldWriter().word("from").number(installed.slot).take());
  const bool was_candidate = member_.leader().phase() != Leader::Phase::Passive;
  member_.skip_to(installed.slot, out);
  if (was_candidate) member_.campaign(out);
}

}  // namespace ovid::paxos
