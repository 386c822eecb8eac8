#include "labs/three_phase_commit/process.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/shown.hpp"
#include "labs/three_phase_commit/words.hpp"

namespace ovid::three_phase_commit {
namespace {

using namespace std::chrono_literals;

/// So long a process that has been started looks for others before it believes to be alone.
constexpr agent::TimerId kLook{0};
constexpr base::Duration kLookFor = 500ms;
/// A member of the group that cannot be seen after so long has died.
constexpr agent::TimerId kUnseen{1};
constexpr base::Duration kUnseenAfter = 900ms;
constexpr agent::TimerId kSettle{2};
constexpr base::Duration kSettleAgain = 10ms;
constexpr std::size_t kReportFieldBytes = 512;

}  // namespace

void Process::step(const agent::Event& event, agent::Effects& effects) {
  std::visit(base::Match{
                 [&](const agent::Start& e) { begin(e, effects); },
                 [&](const agent::Message& e) { receive(e, effects); },
                 [&](const agent::PeerUp& e) { come(e.peer, effects); },
                 [&](const agent::PeerDown& e) { go(e, effects); },
                 [&](const agent::Line& e) { read(e, effects); },
                 [&](const agent::ClientCame& e) { announcer_.come(e.client, effects); },
                 [&](const agent::ClientGone& e) {
                   announcer_.go(e.client);
                   settling_.go(e.client);
                 },
                 [&](const agent::Timer& e) {
                   if (e.id == kLook) looks_ = false;
                   if (e.id == kUnseen) lose_unseen(effects);
                   choose(effects);
                 },
                 [](const auto&) {},
             },
             event);
  end_step(effects);
}

void Process::begin(const agent::Start& start, agent::Effects& effects) {
  self_ = start.self.node;
  nodes_ = static_cast<std::size_t>(start.nodes);
  // As if the last process had led: the first election begins with 0.
  lost_ = {0, {static_cast<std::uint16_t>(start.nodes - 1)}};
  journal_.begin(start.recovered.value_or(agent::Recovered{}), effects);
  last_term_ = journal_.last().id.term.number;
  if (const auto& pending = journal_.pending())
    last_term_ = std::max(last_term_, pending->transaction.id.term.number);
  participant_.begin(self_);
  requests_.begin(self_, journal_.life());
  effects.timer(kLook, kLookFor, kLookFor);
  choose(effects);
}

void Process::receive(const agent::Message& message, agent::Effects& effects) {
  const auto read = decode(message.contents);
  if (!read)
    return effects.note(base::Severity::Warning,
                        fmt::format("message of {} ignored: {}", message.from.node.value,
                                    base::shown(message.contents)));
  std::visit([&](const auto& e) { hear(message.from.node, e, effects); }, *read);
}

void Process::come(base::NodeId peer, agent::Effects& effects) {
  peers_.come(peer);
  unseen_.erase(peer);
  std::visit([&](const auto& e) { send(peer, e, effects); }, greeting());
}

void Process::go(const agent::PeerDown& news, agent::Effects& effects) {
  const base::NodeId peer = news.peer;
  // Its next process may be a member already, whom the coordinator has seen sooner.
  const bool may_be_member = news.cause == base::EndCause::NewIncarnation && !coordinator_ &&
                             !follows(peer) && journal_.group().live.contains(peer);
  if (may_be_member) await(peer, effects);
  peers_.go(peer);
  settling_.lose(peer);
  if (follows(peer)) {
    lost_ = *leader_;
    leader_.reset();
    place_ = Place::Outside;
  }
  choose(effects);
  if (!may_be_member) journal_.lose(peer, effects);
  if (coordinator_) coordinator_->lose(peer, effects);
}

void Process::await(base::NodeId member, agent::Effects& effects) {
  unseen_.insert(member);
  effects.timer(kUnseen, kUnseenAfter, kUnseenAfter);
}

void Process::lose_unseen(agent::Effects& effects) {
  unseen_.clear();
  const Processes up = peers_.up();
  for (const base::NodeId each : Processes(journal_.group().live))
    if (each != self_ && !up.contains(each)) journal_.lose(each, effects);
}

void Process::read(const agent::Line& line, agent::Effects& effects) {
  const auto command = read_master_command(line.text);
  if (!command) {
    const std::string what = fmt::format("unknown line: {}", base::shown(line.text));
    effects.note(base::Severity::Warning, what);
    if (settling_.is_ours(line.client))
      effects.reply(line.client, {base::Bytes::of(fmt::format("error {}\n", what))});
    return;
  }
  std::visit(base::Match{
                 [&](const Operation& e) {
                   // A report has the operation and two lists of processes, 4 bytes for each.
                   if (line.text.size() + 8 * nodes_ + kReportFieldBytes > agent::kContentsBytesMax)
                     return effects.reply(line.client, {base::Bytes::of("ack abort\n")});
                   requests_.add(line.client, e);
                   pass_on(effects);
                 },
                 [&](const Get& e) {
                   const auto url = journal_.playlist().url_of(e.song);
                   effects.reply(line.client,
                                 {base::Bytes::of(fmt::format("resp {}\n", url.value_or("NONE")))});
                 },
                 [&](const VoteNo&) { participant_.refuse_next(); },
                 [&](const CrashNow&) { effects.crash(agent::Crash::AtOnce); },
                 [&](const ArmCrash& e) { crashes_.arm(e.at, e.reached); },
                 [&](const AskSettled&) { settling_.wait(line.client); },
             },
             *command);
}

/// Finds out whom to follow, or whether to lead. Called whenever something has changed.
void Process::choose(agent::Effects& effects) {
  const std::optional<Lead> leader = peers_.leader();
  const Greeting own = greeting();
  if (leader && (!coordinator_ || prevails(*leader, std::get<Lead>(own)))) {
    if (leader_ != leader->term) follow(*leader, effects);
  } else if (!leader_ && peers_.all_alone()) {
    // A member knows who is there, but may not see all of them yet: two who have just returned and
    // see only the coordinator must not both lead when it dies. Others look for a while, or until
    // all are there.
    const Standing standing = journal_.standing();
    const bool sees_all = standing == Standing::Member
                              ? unseen_.empty()
                              : !looks_ || peers_.up().size() + 1 == nodes_;
    if (sees_all)
      if (peers_.next_after(lost_, self_, standing) == self_) lead(effects);
  }
  greet(effects);
}

void Process::follow(const Lead& lead, agent::Effects& effects) {
  coordinator_.reset();
  leader_ = lead.term;
  place_ = Place::Outside;
  last_term_ = std::max(last_term_, lead.term.number);
  send(lead.term.coordinator, journal_.report(lead.term), effects);
  requests_.take_back();
}

void Process::lead(agent::Effects& effects) {
  leader_ = Term{++last_term_, self_};
  place_ = Place::Outside;
  coordinator_.emplace(self_, *leader_, Coordinator::Parts{journal_, crashes_, announcer_});
  greet(effects);
  coordinator_->begin(peers_.up(), effects);
  requests_.take_back();
}

/// A new coordinator first finishes what the last one has left, which may be one of the requests.
void Process::pass_on(agent::Effects& effects) {
  if (place_ != Place::Outside) requests_.pass_on(leader_->coordinator, effects);
}

Greeting Process::greeting() const {
  const Standing standing = journal_.standing();
  if (coordinator_) return Lead{coordinator_->term(), standing == Standing::Member};
  return Here{standing, leader_.has_value(), lost_};
}

void Process::greet(agent::Effects& effects) {
  const Greeting now = greeting();
  if (std::exchange(greeted_, now) == now) return;
  std::visit([&](const auto& e) { effects.broadcast(encode(e)); }, now);
}

void Process::hear(base::NodeId from, const Here& here, agent::Effects& effects) {
  peers_.greet(from, here);
  if (follows(from)) {  // it has found a coordinator that prevails
    leader_.reset();
    place_ = Place::Outside;
  }
  choose(effects);
}

void Process::hear(base::NodeId from, const Lead& lead, agent::Effects& effects) {
  peers_.greet(from, lead);
  last_term_ = std::max(last_term_, lead.term.number);
  choose(effects);
}

void Process::hear(base::NodeId from, const Decision& decision, agent::Effects& effects) {
  if (!follows(from)) return;
  participant_.hear(from, decision, effects);
  // The others end the transaction when its master has an answer.
  if (!coordinator_ && decision.request.origin != self_) crashes_.end(effects);
}

void Process::hear(base::NodeId from, const Finished&, agent::Effects& effects) {
  if (!follows(from)) return;
  requests_.answer_decided(effects);
  crashes_.end(effects);
  pass_on(effects);
}

void Process::hear(base::NodeId from, const Fetch&, agent::Effects& effects) {
  if (follows(from)) send_state(journal_, from, effects);
}

void Process::hear(base::NodeId from, const State& state, agent::Effects& effects) {
  if (coordinator_) return coordinator_->hear(from, state, effects);
  if (!follows(from)) return;
  state_.begin(state);
  finish_state(from, effects);
}

void Process::hear(base::NodeId from, const Songs& songs, agent::Effects& effects) {
  if (coordinator_) return coordinator_->hear(from, songs, effects);
  if (!follows(from)) return;
  state_.add(songs);
  finish_state(from, effects);
}

void Process::finish_state(base::NodeId from, agent::Effects& effects) {
  if (state_.finish(journal_, effects)) send(from, Applied{journal_.last().id}, effects);
}

void Process::hear(base::NodeId from, const Members& members, agent::Effects& effects) {
  if (!follows(from)) return;
  place_ = Place::Inside;
  journal_.join(members.group, effects);
  send(from, Applied{journal_.last().id}, effects);  // once that is durable
  unseen_ = members.group.live;
  unseen_.erase(self_);
  for (const base::NodeId each : peers_.up()) unseen_.erase(each);
  effects.timer(kUnseen, kUnseenAfter, kUnseenAfter);
  for (const Decision& each : journal_.take_decisions()) note(each, effects);
  requests_.answer_decided(effects);
  if (coordinator_)
    coordinator_->joined(effects);
  else
    crashes_.end(effects);
  pass_on(effects);
}

void Process::hear(base::NodeId from, const Blocked&, agent::Effects& effects) {
  if (!follows(from)) return;
  place_ = Place::Waiting;
  pass_on(effects);
}

/// Decisions may have been made by any role.
void Process::end_step(agent::Effects& effects) {
  for (const Decision& each : journal_.take_decisions()) note(each, effects);
  journal_.tidy(effects);
  greet(effects);
  if (settling_.go_on(self_, condition(), peers_.up(), effects))
    effects.timer(kSettle, kSettleAgain, kSettleAgain);
}

void Process::note(const Decision& decision, agent::Effects& effects) {
  requests_.decided(decision);
  if (coordinator_) coordinator_->forget(decision.request);
  effects.note(base::Severity::Debug, text_of(decision));
}

Settling::Condition Process::condition() const {
  const bool blocked = place_ == Place::Waiting;
  const bool quiet = place_ == Place::Inside && !journal_.pending() && requests_.empty() &&
                     (!coordinator_ || coordinator_->is_quiet());
  return {quiet || blocked, blocked, journal_.last().id.number};
}

}  // namespace ovid::three_phase_commit
