#include "labs/paxos/lab_node.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/numbers.hpp"
#include "core/wire/master_line.hpp"

namespace ovid::paxos {
namespace {

constexpr agent::TimerId kHeldGets{100};
/// So long the answer to `get` waits for a first text.
constexpr base::Duration kHoldMax = std::chrono::seconds(2);

}  // namespace

/// What one step does. If the node is to die when it sends a message of some kind, nothing leaves
/// after that message.
class LabNode::Doing final : public Outside {
 public:
  Doing(LabNode& node, agent::Effects& effects) : node_(node), effects_(effects) {}

  void send(const std::vector<MemberId>& to, const Message& message) override {
    if (dying_) return;
    const auto trap = node_.crash_at_.find(message.index());
    if (trap == node_.crash_at_.end() || node_.is_redundant(message)) return give(to, message);
    if (!trap->second) {
      give(to, message);
      effects_.crash(agent::Crash::WhenSent);
      return;
    }
    dying_ = true;
    std::vector<MemberId> others = *trap->second;
    if (std::erase(others, node_.self_) > 0) to_itself_ = message;
    give(others, message);
  }

  void keep(std::string_view record) override {
    if (!dying_ || to_itself_) effects_.append(record);
  }
  void keep_only(std::string_view records) override {
    if (!dying_) effects_.checkpoint(records);
  }
  void set(Alarm alarm, base::Duration min, base::Duration max) override {
    effects_.timer({static_cast<std::uint32_t>(alarm)}, min, max);
  }
  void apply(Slot slot, const Command& command) override { node_.apply(slot, command, *this); }

  void reply(base::ClientId client, std::string text) {
    if (!dying_) effects_.reply(client, {base::Bytes::of(std::move(text))});
  }
  agent::Effects& effects() { return effects_; }

  /// After everything else: the message has to arrive at this node as well, if it is for it.
  void finish() {
    if (!dying_) return;
    if (to_itself_) node_.member_->receive({node_.self_, *to_itself_}, *this);
    effects_.crash(agent::Crash::WhenSent);
  }

 private:
  void give(const std::vector<MemberId>& to, const Message& message) {
    const std::string text = encode({node_.self_, message});
    for (const MemberId each : to) effects_.send(agent::Address{base::NodeId{each.value}}, text);
  }

  LabNode& node_;
  agent::Effects& effects_;
  bool dying_ = false;
  std::optional<Message> to_itself_;  // the last message, if this node is among its receivers
};

void LabNode::step(const agent::Event& event, agent::Effects& effects) {
  Doing doing(*this, effects);
  std::visit(base::Match{
                 [&](const agent::Start& e) { start(e, doing); },
                 [&](const agent::Message& e) { message(e.contents, doing); },
                 [&](const agent::Timer& e) { timer(e.id, doing); },
                 [&](const agent::PeerUp& e) {
                   up_.insert({e.peer.value});
                   unheard_.reset();
                   member_->up({e.peer.value}, doing);
                 },
                 [&](const agent::PeerDown& e) {
                   up_.erase({e.peer.value});
                   if (unheard_) unheard_->erase({e.peer.value});
                   member_->down({e.peer.value}, doing);
                 },
                 [&](const agent::Line& e) { line(e, doing); },
                 [&](const agent::ClientGone& e) {
                   held_gets_.erase(e.client);
                   settling_.erase(e.client);
                   ours_.erase(e.client);
                 },
                 [](const auto&) {},
             },
             event);
  settle(doing);
  doing.finish();
}

void LabNode::start(const agent::Start& start, Doing& doing) {
  self_ = {start.self.node.value};
  nodes_ = start.nodes;
  Group group{self_, {}};
  for (int id = 0; id < nodes_; ++id) group.members.push_back({static_cast<std::uint16_t>(id)});
  member_ = std::make_unique<Member>(std::move(group), Propose::Self);
  member_->start(*start.recovered, doing);
}

void LabNode::message(std::string_view contents, Doing& doing) {
  const auto letter = decode(contents);
  if (!letter)
    return doing.effects().note(base::Severity::Warning, "dropped what is no message of Paxos");
  member_->receive(*letter, doing);
  const auto* told = std::get_if<Told>(&letter->message);
  if (told && unheard_ && told->round == round_ &&
      (member_->learner().next() >= told->end || !sees_majority()))
    unheard_->erase(letter->from);
}

void LabNode::timer(agent::TimerId id, Doing& doing) {
  if (id != kHeldGets) return member_->ring(static_cast<Alarm>(id.value), doing);
  for (const base::ClientId client : std::exchange(held_gets_, {}))
    doing.reply(client, fmt::format("chatLog {}\n", log_));
}

void LabNode::line(const agent::Line& line, Doing& doing) {
  std::visit(base::Match{
                 [&](const SayMessage& e) { say(line.client, e, doing); },
                 [&](const GetLog&) { show_log(line.client, doing); },
                 [&](const AskSettled&) { settling_.insert(line.client); },
                 [&](const CrashNow&) { doing.effects().crash(agent::Crash::AtOnce); },
                 [&](const CrashAt& e) { crash_at_[e.kind] = e.to; },
                 [&](const UnknownLine&) {
                   const std::string what = "unknown line: " + wire::excerpt(line.text);
                   doing.effects().note(base::Severity::Warning, what);
                   if (ours_.contains(line.client))
                     doing.reply(line.client, wire::error_line(what));
                 },
             },
             parse_lab_command(line.text, nodes_));
}

void LabNode::say(base::ClientId client, const SayMessage& message, Doing& doing) {
  if (const auto known = slots_.find(message.mid); known != slots_.end())
    return doing.reply(client, fmt::format("ack {} {}\n", message.mid, known->second));
  const auto [asked, is_new] = asked_.try_emplace(message.mid);
  asked->second.insert(client);
  if (!is_new) return;
  // An active leader would not send the message at which it is to die.
  if (crash_at_.contains(Message(P1a{}).index())) member_->campaign(doing);
  member_->propose(fmt::format("{} {}", message.mid, message.text), doing);
}

bool LabNode::is_redundant(const Message& message) const {
  const auto is_decided = [&](Slot slot) { return member_->learner().decision(slot) != nullptr; };
  return std::visit(base::Match{
                        [&](const P1a&) { return asked_.empty(); },
                        [&](const P2a& m) { return asked_.empty() || is_decided(m.proposal.slot); },
                        [&](const Decision& m) { return asked_.empty() || is_decided(m.slot); },
                        [&](const P2b& m) { return is_decided(m.slot); },
                        [](const auto&) { return false; },
                    },
                    message);
}

void LabNode::show_log(base::ClientId client, Doing& doing) {
  if (!slots_.empty()) return doing.reply(client, fmt::format("chatLog {}\n", log_));
  if (held_gets_.empty()) doing.effects().timer(kHeldGets, kHoldMax, kHoldMax);
  held_gets_.insert(client);
}

void LabNode::apply(Slot slot, const Command& command, Doing& doing) {
  if (command == kNoOp) return;
  const std::size_t blank = command.find(' ');
  const auto mid = base::numbers::whole<std::int64_t>(std::string_view(command).substr(0, blank));
  if (!mid || !slots_.emplace(*mid, slot).second) return;
  if (slots_.size() > 1) log_ += ',';
  log_.append(command, blank + 1);
  for (const base::ClientId client : asked_[*mid])
    doing.reply(client, fmt::format("ack {} {}\n", *mid, slot));
  asked_.erase(*mid);
  if (held_gets_.empty()) return;
  doing.effects().cancel(kHeldGets);
  timer(kHeldGets, doing);
}

void LabNode::settle(Doing& doing) {
  if (settling_.empty()) return;
  if (!member_->idle() && sees_majority()) {
    unheard_.reset();
    return;
  }
  if (!unheard_) {
    unheard_ = up_;
    doing.send({up_.begin(), up_.end()}, Ask{member_->learner().next(), ++round_});
  }
  if (!unheard_->empty()) return;
  unheard_.reset();
  std::set<MemberId> all = up_;
  all.insert(self_);
  std::string ids;
  for (const MemberId each : all) ids += fmt::format("{}{}", ids.empty() ? "" : ",", each.value);
  for (const base::ClientId client : std::exchange(settling_, {})) {
    ours_.insert(client);
    doing.reply(client, fmt::format("settled {}\n", ids));
  }
}

}  // namespace ovid::paxos
