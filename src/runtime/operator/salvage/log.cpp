#include "runtime/operator/salvage/log.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <stdexcept>
#include <tuple>
#include <utility>
#include <variant>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/paxos/fields.hpp"

namespace ovid::salvage {
namespace {

using cluster::Part;

/// One of replication/paxos/journal.hpp.
struct JournalRecord {
  std::string_view kind{};
  paxos::Ballot ballot{};
  paxos::Slot slot = 0;
  std::string_view command{};
};

std::vector<JournalRecord> journal_records(std::string_view records) {
  std::vector<JournalRecord> all;
  paxos::FieldReader from(records);
  while (from.more()) {
    JournalRecord& record = all.emplace_back(JournalRecord{from.word()});
    const bool has_command = record.kind == "accept" || record.kind == "decide";
    if (record.kind == "accept" || record.kind == "promise") record.ballot = from.ballot();
    if (has_command || record.kind == "chosen" || record.kind == "epoch" || record.kind == "from")
      record.slot = from.number();
    else if (record.kind != "promise")
      from.fail();
    if (has_command) record.command = from.string();
  }
  if (!from.ok()) throw std::runtime_error("malformed record in a Paxos journal");
  return all;
}

/// Ends at an entry that continues in the next part.
void read_entries(std::string_view bytes, Batch& batch) {
  for (base::FieldReader from(bytes); from.more();) {
    const std::string_view text = from.string();
    if (!from.ok()) return;
    batch.entries.push_back(cluster::decode_stored<cluster::Entry>(text));
    batch.transcripts.push_back(from.string());
  }
}

}  // namespace

class SalvagedLog::Reader {
 public:
  explicit Reader(SalvagedLog& log) : log_(log) {}

  void skip_gap() {
    may_be_later_ = true;
    since_gap_.clear();
  }

  void read(const JournalRecord& record) {
    if (record.kind == "accept") {
      since_gap_[record.slot] = add(record, false);
    } else if (record.kind == "decide") {
      add(record, true);
    } else if (record.kind == "chosen") {
      log_.decided_end_ = std::max(log_.decided_end_, record.slot + 1);
      // After a gap it may refer to a lost record.
      if (const auto last = since_gap_.find(record.slot); last != since_gap_.end())
        last->second->decided = true;
    } else if (record.kind == "epoch") {
      log_.epochs_.insert(epoch_ = record.slot);
      may_be_later_ = false;
      since_gap_.clear();
    }
  }

 private:
  Vote* add(const JournalRecord& record, bool decided) {
    const Vote vote{epoch_, may_be_later_, decided, record.ballot, record.command};
    return &log_.votes_.emplace(record.slot, vote)->second;
  }

  SalvagedLog& log_;
  std::uint64_t epoch_ = paxos::kFirstSlot;
  bool may_be_later_ = false;
  std::map<paxos::Slot, Vote*> since_gap_;  // accepted last
};

/// Decides which parts have taken effect. Where slots are missing or undecided, a part's parent is
/// no longer enough for that, and the evidence comes from later parts.
class SalvagedLog::Linker {
 public:
  explicit Linker(const cluster::LogPosition& start) : start_(start) {}

  /// In ascending order.
  void add(paxos::Slot slot, std::string_view command, bool is_decided) {
    Candidate& added = slots_.emplace_back(Candidate{slot, command, is_decided});
    if (!command.empty()) added.part = cluster::decode_stored<Part>(command);
    if (is_decided) last_decided_ = slot;
  }

  std::vector<Link> links(paxos::Slot decided_end) {
    weigh_evidence();
    std::vector<Link> links;
    Link next;
    std::uint64_t tip = start_.part;
    paxos::Slot expected = start_.next;
    std::set<std::uint64_t> voided;
    bool is_in_doubt = false;  // whether `tip` is the last part that has taken effect
    const auto skip_to = [&](paxos::Slot slot) {
      if (slot <= expected) return;
      if (next.lost == 0) next.first_lost = expected;
      next.lost += slot - expected;
    };
    for (const Candidate& each : slots_) {
      skip_to(each.slot);
      expected = each.slot + 1;
      const bool continues = each.part && each.part->parent == tip;
      const bool may_resume = each.part && !voided.contains(each.part->parent) &&
                              (next.lost > 0 || (is_in_doubt && each.slot <= last_decided_));
      const bool is_certain = each.is_proven() || (continues && each.is_decided && !is_in_doubt);
      if (!is_certain && (each.is_passed_over || !(continues || may_resume))) {
        if (each.part) voided.insert(each.part->id);
        is_in_doubt |= !each.is_decided;
        continue;
      }
      if (continues) next = {};  // what is missing was void
      if (!continues && next.lost == 0) next = {.lost = 1, .first_lost = each.slot - 1};
      next.slot = each.slot;
      next.command = each.command;
      links.push_back(std::exchange(next, {}));
      tip = each.part->id;
      is_in_doubt = !each.is_proven() && (is_in_doubt || !each.is_decided || !continues);
    }
    skip_to(decided_end);
    next.slot = std::max(expected, decided_end);
    if (next.lost > 0) links.push_back(next);
    return links;
  }

 private:
  /// More than any leader proposes before it has applied the first.
  static constexpr std::size_t kPipelinedBatchesMax = 16;
  static constexpr paxos::Slot kNoSlot = ~paxos::Slot{0};

  struct Candidate {
    bool is_proven() const { return batches > kPipelinedBatchesMax; }

    paxos::Slot slot = 0;
    std::string_view command{};
    bool is_decided = false;
    std::optional<Part> part{};   // nullopt: a no-op
    std::size_t batches = 0;      // in the longest line that begins with it
    bool is_passed_over = false;  // by a later part that has taken effect
  };

  void weigh_evidence() {
    std::map<std::uint64_t, Candidate*> by_id;
    for (Candidate& each : slots_)
      if (each.part) by_id[each.part->id] = &each;
    // Only a new leader skips slots, and it has applied them all.
    paxos::Slot void_from = kNoSlot;
    const Candidate* later = nullptr;
    bool precedes_proof = false;  // and only decided slots lie in between
    for (auto each = slots_.rbegin(); each != slots_.rend(); later = &*each++) {
      precedes_proof &= later && later->slot == each->slot + 1;
      each->is_passed_over = each->slot >= void_from || precedes_proof;
      if (each->part) {
        each->batches += each->part->last ? 1U : 0U;
        const auto parent = by_id.find(each->part->parent);
        if (parent != by_id.end())
          parent->second->batches = std::max(parent->second->batches, each->batches);
        if (each->slot < void_from)
          void_from = parent != by_id.end()               ? parent->second->slot + 1
                      : each->part->parent == start_.part ? start_.next
                                                          : kNoSlot;
      }
      precedes_proof = each->is_proven() || (precedes_proof && each->is_decided);
    }
  }

  const cluster::LogPosition& start_;
  std::vector<Candidate> slots_;
  paxos::Slot last_decided_ = 0;
};

void SalvagedLog::add(std::span<const store::Salvaged> journal) {
  Reader reader(*this);
  for (const store::Salvaged& each : journal) {
    if (!each.bytes) reader.skip_gap();
    for (const JournalRecord& record : journal_records(each.bytes.value_or("")))
      reader.read(record);
  }
}

void SalvagedLog::add_doubtful(std::string_view records) {
  for (const JournalRecord& record : journal_records(records))
    if (record.kind == "chosen" || record.kind == "decide")
      decided_end_ = std::max(decided_end_, record.slot + 1);
}

std::vector<Link> SalvagedLog::links_from(const cluster::LogPosition& position) const {
  Linker linker(position);
  for (auto each = votes_.lower_bound(position.next); each != votes_.end();) {
    const paxos::Slot slot = each->first;
    const auto later = epochs_.upper_bound(slot);
    const std::uint64_t epoch =
        std::max(position.epoch, later == epochs_.begin() ? 0 : *std::prev(later));
    const auto rank = [epoch](const Vote& vote) {
      return std::tuple(std::max(vote.epoch, epoch), vote.epoch >= epoch && vote.decided,
                        vote.ballot);
    };
    const Vote* best = nullptr;
    for (; each != votes_.end() && each->first == slot; ++each) {
      const Vote& vote = each->second;
      if ((vote.epoch >= epoch || vote.may_be_later) && (!best || rank(vote) > rank(*best)))
        best = &vote;
    }
    if (best) linker.add(slot, best->command, std::get<1>(rank(*best)));
  }
  std::vector<Link> links = linker.links(decided_end_);
  paxos::Slot next = position.next;
  for (const Link& link : links) {
    base::check(link.slot >= next, "the links of a log ascend from its position");
    base::check(!link.command.empty() || (link.lost > 0 && &link == &links.back()),
                "only the losses at the end of a log have a link without a command");
    next = link.slot + 1;
  }
  return links;
}

bool has_commands(std::string_view records) {
  return std::ranges::any_of(journal_records(records),
                             [](const auto& each) { return !each.command.empty(); });
}

bool has_accept(std::string_view records) {
  return std::ranges::any_of(journal_records(records), [](const auto& each) {
    return each.kind == "accept" && !each.command.empty();
  });
}

LogOwner owner_of(std::string_view records, OpenBatches& open) {
  LogOwner owner;
  for (const JournalRecord& record : journal_records(records)) {
    if (record.command.empty()) continue;
    const auto part = cluster::decode_stored<Part>(record.command);
    if (part.label) return {part.label->grid, part.label->group};
    if (!part.first && !open.contains(part.parent)) continue;
    std::string batch = part.first ? std::string() : std::move(open.extract(part.parent).mapped());
    batch += part.bytes;
    Batch read;
    read_entries(batch, read);
    for (const cluster::Entry& entry : read.entries) {
      if (const auto* calls = std::get_if<cluster::Requests>(&entry)) owner.group = calls->group;
      if (const auto* packet = std::get_if<cluster::Packet>(&entry)) owner.group = packet->group;
    }
    if (!part.last) open[part.id] = std::move(batch);
  }
  return owner;
}

std::vector<Batch> batches_of(std::span<const Link> links, std::string partial) {
  std::vector<Batch> batches;
  Batch next;
  const auto finish = [&](bool is_cut) {
    next.is_cut = is_cut;
    next.bytes = base::Bytes::of(std::exchange(partial, {}));
    read_entries(next.bytes.view(), next);
    batches.push_back(std::exchange(next, {}));
  };
  for (std::size_t i = 0; i < links.size(); ++i) {
    if (links[i].lost > 0 && !partial.empty()) finish(true);
    if (links[i].command.empty()) break;
    const auto part = cluster::decode_stored<Part>(links[i].command);
    next.follows_gap |= links[i].lost > 0;
    if (!part.first && partial.empty()) continue;  // its beginning is lost
    if (part.first) {
      partial.clear();
      next.first_link = i;
      next.label = part.label;
      // Programs that write braces raise a log above the first level before anything else.
      next.level = part.label ? part.label->level : links[i].command.starts_with('{') ? 2 : 1;
    }
    partial += part.bytes;
    if (part.last) finish(false);
  }
  return batches;
}

}  // namespace ovid::salvage
