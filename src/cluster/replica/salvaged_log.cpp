#include "cluster/replica/salvaged_log.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>

#include "cluster/layout/codec.hpp"
#include "paxos/fields.hpp"

namespace ovid::cluster {
namespace {

/// Makes the batches after a missing slot take effect, although they name what they must follow.
class Splicer {
 public:
  void skip() {
    has_skipped_ = true;
    doubtful_batches_ = kDoubtfulBatches;
    parent_ = 0;
  }

  std::string splice(std::string_view command, const LogPosition& at) {
    if (!has_skipped_ || command.empty()) return std::string(command);
    Part part = decode_stored<Part>(command);
    if (part.first ? doubtful_batches_ == 0 && !accepted_.contains(part.parent)
                   : part.parent != parent_)
      return {};
    accepted_.insert(part.id);
    if (part.first && doubtful_batches_ > 0) --doubtful_batches_;
    parent_ = part.id;
    if (part.first) batch_.clear();
    batch_ += part.bytes;
    if (!part.last) return {};
    base::FieldWriter spliced;
    for (base::FieldReader from(batch_); from.more();) {
      Entry entry = decode_stored<Entry>(from.string());
      if (auto* requests = std::get_if<Requests>(&entry)) requests->after = 0;
      spliced.string(encode(entry)).string(from.string());
    }
    return encode(Part{at.part, part.id, true, true, spliced.take()});
  }

 private:
  /// Soon after a gap, a void batch cannot be told from one whose parent is lost. Both are applied.
  static constexpr int kDoubtfulBatches = 16;

  bool has_skipped_ = false;
  int doubtful_batches_ = 0;
  std::set<std::uint64_t> accepted_;  // parts
  std::uint64_t parent_ = 0;
  std::string batch_;
};

}  // namespace

/// Reads the records of paxos/journal.hpp, with gaps.
class SalvagedLog::Reader {
 public:
  void gap() {
    may_be_later_ = true;
    since_gap_.clear();
  }

  void read(std::string_view records) {
    paxos::FieldReader from(records);
    while (from.more()) {
      const std::string_view kind = from.word();
      if (kind == "accept") {
        const paxos::Ballot ballot = from.ballot();
        const paxos::Slot slot = from.number();
        since_gap_[slot] = add(slot, {.ballot = ballot, .command = from.string()});
      } else if (kind == "decide") {
        const paxos::Slot slot = from.number();
        add(slot, {.decided = true, .command = from.string()});
      } else if (kind == "chosen") {
        // After a gap it may refer to a lost record.
        if (const auto last = since_gap_.find(from.number()); last != since_gap_.end())
          last->second->decided = true;
      } else if (kind == "epoch") {
        epoch_ = from.number();
        may_be_later_ = false;
        since_gap_.clear();
        votes.erase(votes.lower_bound(epoch_), votes.end());
      } else if (kind == "promise" || kind == "from") {
        from.word();
      } else {
        from.fail();
      }
    }
    if (!from.ok()) throw std::runtime_error("malformed record in a Paxos journal");
  }

  Votes votes;

 private:
  Vote* add(paxos::Slot slot, Vote vote) {
    vote.epoch = epoch_;
    vote.may_be_later = may_be_later_;
    return &votes.emplace(slot, vote)->second;
  }

  std::uint64_t epoch_ = paxos::kFirstSlot;
  bool may_be_later_ = false;
  std::map<paxos::Slot, Vote*> since_gap_;  // accepted last
};

void SalvagedLog::add(std::span<const store::Salvaged> journal) {
  Reader reader;
  for (const store::Salvaged& each : journal) each.bytes ? reader.read(*each.bytes) : reader.gap();
  votes_.merge(reader.votes);
}

SalvagedLog::Votes::const_iterator SalvagedLog::next_vote(paxos::Slot first,
                                                          std::uint64_t epoch) const {
  const auto rank = [epoch](const Vote& vote) {
    return std::tuple(std::max(vote.epoch, epoch), vote.epoch >= epoch && vote.decided,
                      vote.ballot);
  };
  auto best = votes_.end();
  for (auto each = votes_.lower_bound(first); each != votes_.end(); ++each) {
    if (best != votes_.end() && best->first != each->first) break;
    if (each->second.epoch < epoch && !each->second.may_be_later) continue;
    if (best == votes_.end() || rank(each->second) > rank(best->second)) best = each;
  }
  return best;
}

SalvagedLog::Replay SalvagedLog::replay(Applier& applier, bool skips) const {
  const LogPosition& at = applier.position();
  Replay result;
  Splicer splicer;
  auto vote = next_vote(at.next, at.epoch);
  for (; vote != votes_.end(); vote = next_vote(at.next, at.epoch)) {
    if (vote->first == at.next) {
      applier.apply(splicer.splice(vote->second.command, at), nullptr, true);
      continue;
    }
    if (!skips) break;
    if (result.skipped++ == 0) result.first_skipped = at.next;
    splicer.skip();
    applier.apply({}, nullptr, true);
  }
  for (; vote != votes_.end(); vote = next_vote(vote->first + 1, at.epoch)) ++result.unapplied;
  return result;
}

}  // namespace ovid::cluster
