#include "programs.hpp"

#include <algorithm>
#include <utility>

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

/// Each part of a long message differs from its neighbours.
std::string contents_of(std::uint64_t serial, std::size_t bytes) {
  std::string text = std::to_string(serial) + ' ';
  for (int run = 0; text.size() < bytes; ++run)
    text.append(std::min<std::size_t>(bytes - text.size(), 1009), static_cast<char>(run));
  return text;
}

}  // namespace

void Programs::start(int machine, int id) {
  Options options = options_;
  options.id = id;
  world_.start(machine, options);
  programs_[machine] = {};
}

/// Notes what the sender of each open channel knows at its end.
void Programs::settle(int machine) {
  for (const auto& [peer, channel] : programs_[machine].to)
    channel->unconfirmed = queues(machine).status(peer).unconfirmed;
}

void Programs::kill(int machine) {
  receive(machine);  // The inbox has all that the node has confirmed.
  settle(machine);
  world_.kill(machine);
  programs_.erase(machine);
}

void Programs::close(int machine, bool is_calm) {
  receive(machine);
  Queues& own = queues(machine);
  for (const auto& [peer, channel] : programs_[machine].to) channel->is_sender_closed = true;
  own.enter(Queues::Phase::Lingering);
  const Queues::Flush all = own.begin_flush();
  for (int wait = 0; wait < 20 && !own.is_settled(all); ++wait) world_.pass(10ms);
  own.enter(Queues::Phase::Leaving);
  for (int wait = 0; wait < 20 && own.may_have_sessions(); ++wait) world_.pass(10ms);
  own.enter(Queues::Phase::Stopped);
  settle(machine);
  for (const auto& [peer, channel] : programs_[machine].to)
    channel->must_end_cleanly = is_calm && channel->unconfirmed == 0;
  // A closing node confirms what it discards.
  for (auto [each, end] = toward_.equal_range(world_.at(machine)->id); each != end; ++each)
    each->second->is_abandoned = true;
  world_.kill(machine);
  programs_.erase(machine);
}

Sent Programs::send(int machine, std::vector<int> to, std::size_t bytes) {
  Queues& own = queues(machine);
  Program& program = programs_[machine];
  const std::string text = contents_of(++serial_, bytes);
  const Sent result =
      fills_batch(text.size()) ? own.send(to, own.copy(to, text)) : own.send(to, text);
  if (result == Sent::WouldBlock) ++blocked_sends;
  if (result != Sent::Queued) return result;
  for (const int peer : to.front() == kAllPeers ? own.alive() : to) {
    if (own.admits({&peer, 1}) == Sent::PeerDown) continue;
    Channel*& channel = program.to[peer];
    if (channel == nullptr) {
      channel = &channels_.emplace_back(Channel{world_.at(machine)->id});
      toward_.emplace(peer, channel);
    }
    channel->sent.push_back({serial_, text.size()});
    channel_of_[{serial_, peer}] = channel;
  }
  return result;
}

std::size_t Programs::receive(int machine, std::uint64_t count) {
  std::size_t cost = 0;
  for (; count > 0 && queues(machine).has_event(); --count) {
    Parts parts;
    Event event = queues(machine).receive(parts).value();
    if (const auto* up = std::get_if<PeerUp>(&event)) {
      require(programs_[machine].from.emplace(up->peer, nullptr).second, "a second PeerUp");
      check_turn(machine, up->peer);
    } else if (const auto* down = std::get_if<PeerDown>(&event)) {
      check(machine, *down);
      check_turn(machine, down->peer);
    } else {
      auto& message = std::get<Message>(event);
      if (!parts.empty()) message.bytes = joined(std::move(parts));
      check(machine, message);
      check_turn(machine, message.from);
      cost += cost_of(message.bytes.size());
    }
  }
  return cost;
}

void Programs::check(int machine, const Message& message) {
  const int id = world_.at(machine)->id;
  Channel* const channel = channel_of_.at({std::stoull(message.bytes), id});
  require(message.from == id || programs_[machine].from.contains(message.from),
          "a message lies outside a session");
  Channel* const previous = std::exchange(programs_[machine].from[message.from], channel);
  require(previous == (channel->received == 0 ? nullptr : channel), "sessions are mixed");
  const Sending& expected = channel->sent.at(channel->received++);
  require(message.bytes == contents_of(expected.serial, expected.bytes),
          "a message is out of order");
}

void Programs::check(int machine, const PeerDown& down) {
  Program& program = programs_[machine];
  ++downs;
  clean_exits += down.clean() ? 1 : 0;
  const auto inbound = program.from.extract(down.peer);
  require(!inbound.empty(), "a PeerDown has no PeerUp");
  if (const Channel* const channel = inbound.mapped(); channel != nullptr && down.clean())
    require(channel->is_sender_closed && channel->received == channel->sent.size(),
            "an exit is called clean, although the peer had more to send");
  else if (channel != nullptr)
    require(!channel->must_end_cleanly, "a clean exit looks like a crash: " + down.reason);
  const auto outbound = program.to.extract(down.peer);
  require(down.unconfirmed <= (outbound ? outbound.mapped()->sent.size() : 0),
          "more is unconfirmed than was sent");
  if (outbound) outbound.mapped()->unconfirmed = down.unconfirmed;
}

/// A confirmed message is in the inbox, so each other sender may go first at most once.
void Programs::check_turn(int machine, int served) {
  Program& program = programs_[machine];
  const int id = world_.at(machine)->id;
  program.overtaken.erase(served);
  for (const auto& [other, sender] : programs_) {
    const int peer = world_.at(other)->id;
    const auto channel = program.from.find(peer);
    if (peer == served || channel == program.from.end() || !sender.to.contains(id) ||
        sender.to.at(id) != channel->second || queues(other).admits({&id, 1}) == Sent::PeerDown)
      continue;
    const std::size_t confirmed = channel->second->sent.size() - queues(other).unconfirmed(id);
    if (confirmed > channel->second->received)
      require(++program.overtaken[peer] <= options_.nodes, "a busy peer delays another's message");
  }
}

void Programs::require_quiet_peers_confirmed() {
  for (const auto& [machine, program] : programs_)
    for (const auto& [peer, open] : program.to) {
      std::size_t unread = 0;  // The receiver has at most so much, with room for the notices.
      for (auto [each, end] = toward_.equal_range(peer); each != end; ++each) {
        const Channel& channel = *each->second;
        if (channel.sender != open->sender) continue;
        for (std::size_t next = channel.received; next < channel.sent.size(); ++next)
          unread += cost_of(channel.sent[next].bytes);
      }
      require(unread > Inbox::kReserve / 2 || queues(machine).unconfirmed(peer) == 0,
              "a quiet peer gets no confirmation");
    }
}

void Programs::require_nothing_lost() {
  for (const Channel& channel : channels_)
    require(channel.is_abandoned || channel.received + channel.unconfirmed >= channel.sent.size(),
            "a confirmed message is lost");
}

}  // namespace ovid::mesh
