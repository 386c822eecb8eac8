#include "replication/paxos/journal.hpp"

#include <algorithm>
#include <limits>
#include <stdexcept>
#include <utility>

#include "ovid/agent/effects.hpp"
#include "replication/paxos/fields.hpp"

namespace ovid::paxos {
namespace {

std::string accept_record(const PValue& accepted) {
  return FieldWriter()
      .word("accept")
      .word(text_of(accepted.ballot))
      .number(accepted.slot)
      .string(accepted.command)
      .take();
}

[[noreturn]] void refuse() {
  throw std::runtime_error("this node's store holds a record that Paxos did not write");
}

}  // namespace

void Journal::recover(const agent::Recovered& kept) {
  if (kept.checkpoint) read(*kept.checkpoint);
  for (const std::string_view records : kept.appended) read(records);
}

void Journal::read(std::string_view records) {
  bytes_ += records.size();
  FieldReader from(records);
  while (from.more()) {
    const std::string_view kind = from.word();
    if (kind == "promise") {
      acceptor_.promise(from.ballot());
    } else if (kind == "accept") {
      const Ballot ballot = from.ballot();
      const Slot slot = from.number();
      acceptor_.restore({ballot, slot, from.command()});
    } else if (kind == "decide") {
      const Slot slot = from.number();
      learner_.learn({slot, from.command()});
    } else if (kind == "chosen") {
      const Slot slot = from.number();
      if (slot < learner_.next()) continue;
      const auto accepted = acceptor_.accepted().find(slot);
      if (accepted == acceptor_.accepted().end()) refuse();
      learner_.learn({accepted->first, accepted->second.command});
    } else if (kind == "roster") {
      roster_ = from.command();
    } else if (kind == "epoch") {
      enter_epoch(from.number());
    } else if (kind == "from") {
      learner_.begin_at(from.number());
    } else {
      refuse();
    }
  }
  if (!from.ok()) refuse();
}

void Journal::add(std::string_view record) {
  if (!unwritten_.empty()) unwritten_ += ' ';
  unwritten_ += record;
}

void Journal::promise() {
  add(FieldWriter().word("promise").word(text_of(acceptor_.promised())).take());
}

void Journal::accept(const PValue& accepted) {
  add(accept_record(accepted));
}

void Journal::decide(const Decision& decision) {
  FieldWriter record;
  if (acceptor_.has(decision.slot, decision.command))
    record.word("chosen").number(decision.slot);
  else
    record.word("decide").number(decision.slot).string(decision.command);
  add(record.take());
}

void Journal::set_roster(std::string roster) {
  roster_ = std::move(roster);
  add(FieldWriter().word("roster").string(roster_).take());
}

bool Journal::enter_epoch(Slot first) {
  if (first <= epoch_) return false;
  epoch_ = first;
  acceptor_.forget(std::numeric_limits<Slot>::max());
  learner_.discard_from(first);
  return true;
}

void Journal::begin_epoch(Slot first) {
  if (enter_epoch(first)) add(FieldWriter().word("epoch").number(first).take());
}

std::string Journal::records_from(Slot first) const {
  Journal all(acceptor_, learner_);
  if (epoch_ != kFirstSlot) all.add(FieldWriter().word("epoch").number(epoch_).take());
  all.promise();
  for (const auto& [slot, accepted] : acceptor_.accepted())
    if (slot >= first) all.accept(accepted);
  if (!roster_.empty()) all.set_roster(roster_);
  const auto& decided = learner_.decided();
  for (auto each = decided.lower_bound(first); each != decided.end(); ++each)
    all.decide({each->first, each->second});
  return std::move(all.unwritten_);
}

void Journal::write(Outside& out) {
  if (unwritten_.empty()) return;
  bytes_ += unwritten_.size();
  out.keep(std::exchange(unwritten_, {}));
  if (bytes_ < bytes_max_) return;
  const std::string all =
      FieldWriter().word("from").number(learner_.first()).word(records_from(kFirstSlot)).take();
  bytes_ = 0;
  bytes_max_ = std::max(checkpoint_bytes_, 2 * all.size());
  // Otherwise the records stay, until the state is shorter.
  if (all.size() > agent::kValueBytesMax) return;
  out.keep_only(all);
  out.count_state("log checkpointed");
}

}  // namespace ovid::paxos
