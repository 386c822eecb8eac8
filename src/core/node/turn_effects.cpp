#include "core/node/turn_effects.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "core/base/check.hpp"

namespace ovid::node {
namespace {

/// A client that has read this many bytes since the last look is making progress.
constexpr std::size_t kProgressBytes = std::size_t{64} << 10;
/// A node that leaves looks more often than this, if it is on time.
constexpr base::Duration kLookMax = std::chrono::milliseconds(10);
/// What is held leaves all at once. It must not be more than a client may leave unread.
constexpr std::size_t kHeldBytesMax = agent::kLocalBytesMax / 2;

}  // namespace

TurnEffects::TurnEffects(const Services& services, Routes& routes, link::LinkManager& links)
    : services_(services),
      routes_(routes),
      links_(links),
      peers_(links.config().longest_silence(), 1, links.config().ping),
      clients_(links.config().silence, kProgressBytes, kLookMax),
      held_bytes_max_(std::min(links.config().unacked_bytes_max, kHeldBytesMax)) {}

base::Time TurnEffects::later(base::Duration min, base::Duration max) {
  return now_ + services_.random.between(min, max);
}

void TurnEffects::reply(agent::AgentId from, base::ClientId client, base::Rope text) {
  if (held_.waits(from)) return held_.hold(from, HeldReply{client, std::move(text)});
  reply_now(client, std::move(text));
}

void TurnEffects::reply_now(base::ClientId client, base::Rope text) {
  if (services_.stream.wants<observe::Replied>())
    services_.stream.tell(observe::Replied{client, base::flatten(text)});
  services_.outside.reply(client, std::move(text));
}

void TurnEffects::append(agent::AgentId from, std::string_view value) {
  services_.store->append(from, value);
  keep(from);
}

void TurnEffects::checkpoint(agent::AgentId from, std::string_view value) {
  services_.store->checkpoint(from, value);
  keep(from);
}

/// The next sync makes the value durable.
void TurnEffects::keep(agent::AgentId from) {
  unsynced_ = true;
  held_.wait_for(from, syncs_ + 1);
}

void TurnEffects::stored(std::uint64_t sync) {
  base::check(sync <= syncs_, "a sync that has begun");
  synced_ = sync;
  held_.release(sync, [this](agent::AgentId from, HeldEffect effect) {
    if (auto* message = std::get_if<HeldMessage>(&effect))
      return routes_.release(from, std::move(*message));
    auto& reply = std::get<HeldReply>(effect);
    reply_now(reply.client, std::move(reply.text));
  });
}

void TurnEffects::note(const std::string& agent, base::Severity severity, std::string_view text) {
  if (services_.stream.wants<observe::AgentNote>())
    services_.stream.tell(observe::AgentNote{agent, severity, std::string(text)});
}

void TurnEffects::crash(const std::string& agent, agent::Crash how) {
  services_.stream.tell(observe::NodeCrashes{agent, how == agent::Crash::WhenSent});
  end(how == agent::Crash::AtOnce ? Life::Ended : Life::Leaves);
}

void TurnEffects::end(Life life) {
  life_ = life;
  if (life == Life::Ended) services_.outside.crash();
  if (life == Life::Leaves) links_.hurry();
}

void TurnEffects::fail(const std::string& why) {
  life_ = Life::Ended;
  services_.stream.tell(observe::NodeFailed{why});
  services_.outside.fail(why);
}

void TurnEffects::leave() {
  if (life_ == Life::Ended) return;
  routes_.turn_ends();
  if (std::exchange(unsynced_, false)) services_.store->sync(++syncs_);
  links_.withhold_acknowledgements(holds_much());
  links_.flush(now_);
  services_.outside.send_replies();
  if (life_ == Life::Leaves && !waits()) end(Life::Ended);
}

/// A leaving node waits until everything is durable, and for acknowledgements and replies. For
/// peers that acknowledge nothing it waits no longer than the longest silence limit. How long it
/// waits for clients depends on the length of the replies, but not on clients that do not read.
bool TurnEffects::waits() {
  if (held_.waits()) return true;
  const bool for_peers = peers_.waits(links_.owed(), now_);
  const bool for_clients = clients_.waits(services_.outside.reply_bytes_left(), now_);
  return for_peers || for_clients;
}

}  // namespace ovid::node
