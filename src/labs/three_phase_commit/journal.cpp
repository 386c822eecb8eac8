#include "labs/three_phase_commit/journal.hpp"

#include <array>
#include <stdexcept>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "labs/three_phase_commit/words.hpp"

namespace ovid::three_phase_commit {
namespace {

constexpr std::array<std::string_view, 7> kRecords{"life",      "live",  "start", "yes",
                                                   "precommit", "abort", "commit"};
/// So many bytes of records, and twice as many as the playlist has, are worth a checkpoint.
constexpr std::size_t kAppendedMin = std::size_t{64} << 10;

void check_read(bool right) {
  if (!right)
    throw std::runtime_error("this node's store holds a record that this agent did not write");
}

}  // namespace

void Journal::begin(const agent::Recovered& recovered, agent::Effects& effects) {
  if (recovered.checkpoint) read_checkpoint(*recovered.checkpoint);
  for (const std::string_view record : recovered.appended) carry_out(record);
  write("life", effects);
}

/// The log is read with the code that carries it out at first, so both come to the same state.
void Journal::write(std::string_view record, agent::Effects& effects) {
  effects.append(record);
  carry_out(record);
}

void Journal::carry_out(std::string_view record) {
  appended_ += record.size();
  Words words(record);
  const auto kind = words.choice<std::size_t>(kRecords);
  check_read(kind < 3 || kind > 4 || pending_);
  switch (kind) {
    case 0:
      ++life_;
      break;
    case 1:
      group_ = words.group();
      met_ |= group_.live.size() > 1;
      break;
    case 2:
      pending_ = Pending{words.transaction()};
      break;
    case 3:
      pending_->phase = Phase::Uncertain;
      break;
    case 4:
      pending_->phase = Phase::Committable;
      break;
    default: {
      last_ = Words(record).decision();
      if (last_.outcome == Outcome::Commit) {
        check_read(pending_ && pending_->transaction.id == last_.id);
        playlist_.apply(pending_->transaction.request.operation);
      }
      pending_.reset();
      return;
    }
  }
  check_read(words.complete());
}

/// Who knows of no decision and has never met anybody has nothing that a group could miss.
Standing Journal::standing() const {
  if (last_.id.number == 0 && !pending_ && !met_) return Standing::Fresh;
  return joined_ ? Standing::Member : Standing::Recovered;
}

void Journal::join(const Group& group, agent::Effects& effects) {
  joined_ = true;
  if (group != group_) write("live " + text_of(group), effects);
}

/// After a total failure, the sets that the processes have written tell who was the last to fail. A
/// process that has only returned is not yet among those that can be the last.
void Journal::lose(base::NodeId process, agent::Effects& effects) {
  if (!joined_ || !group_.live.contains(process)) return;
  Group left = group_;
  left.live.erase(process);
  write("live " + text_of(left), effects);
}

void Journal::start(const Transaction& transaction, agent::Effects& effects) {
  write("start " + text_of(transaction), effects);
}

void Journal::vote_yes(agent::Effects& effects) {
  write("yes", effects);
}

void Journal::precommit(agent::Effects& effects) {
  write("precommit", effects);
}

void Journal::decide(const Decision& decision, agent::Effects& effects) {
  write(text_of(decision), effects);
  decisions_.push_back(decision);
}

void Journal::adopt(const Decision& last, Playlist playlist, agent::Effects& effects) {
  last_ = last;
  playlist_ = std::move(playlist);
  pending_.reset();
  decisions_.push_back(last);
  write_checkpoint(effects);
}

void Journal::tidy(agent::Effects& effects) {
  if (!pending_ && appended_ > kAppendedMin && appended_ / 2 > playlist_.bytes())
    write_checkpoint(effects);
}

void Journal::write_checkpoint(agent::Effects& effects) {
  std::string text = fmt::format("{} {} {}", life_, text_of(group_), text_of(last_));
  for (const auto& [song, url] : playlist_.songs()) text += fmt::format(" {} {}", song, url);
  effects.checkpoint(text);
  appended_ = 0;
}

void Journal::read_checkpoint(std::string_view text) {
  Words words(text);
  life_ = words.number();
  group_ = words.group();
  last_ = words.decision();
  while (words.more()) {
    std::string song(words.word());
    playlist_.apply({std::move(song), std::string(words.word())});
  }
  check_read(words.complete());
}

}  // namespace ovid::three_phase_commit
