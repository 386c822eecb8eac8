#include "core/node/routes.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "core/base/counted.hpp"
#include "core/node/address_prefix.hpp"
#include "core/wire/body.hpp"

namespace ovid::node {
namespace {

using observe::DropReason;

/// Limited, so that agents that send to each other without end do not delay everything else.
constexpr std::size_t kLocalPerTurn = 64;

static_assert(agent::kContentsBytesMax + kAddressPrefixBytesMax <= wire::kContentsBytesMax);

/// Of a message to the own node.
std::size_t cost_of(std::string_view contents) {
  return contents.size() + agent::kLocalMessageBytes;
}

/// nullopt: everybody.
std::optional<base::NodeId> node_of(const agent::Destination& to) {
  const auto* address = std::get_if<agent::Address>(&to);
  return address ? std::optional(address->node) : std::nullopt;
}

}  // namespace

Routes::Routes(base::NodeId self, std::size_t agents, link::LinkManager& links,
               observe::Stream& stream)
    : self_(self), agents_(agents), links_(links), drops_(stream) {
  base::check(agents >= 1 && agents <= kAgentsMax, "agents of a node");
}

bool Routes::send(agent::AgentId from, const agent::Destination& to, std::string_view contents) {
  if (is_local(to)) {
    if (!has_room(cost_of(contents))) return false;
    add_local({{self_, from}, std::get<agent::Address>(to).agent, std::string(contents)});
  } else if (reaches(to)) {
    contents = addressed(from, to, contents);
    const auto* address = std::get_if<agent::Address>(&to);
    address ? links_.send(address->node, contents) : links_.broadcast(contents);
  }
  return true;
}

bool Routes::hold(agent::AgentId from, const agent::Destination& to, std::string_view contents,
                  HeldEffects& held) {
  if (is_local(to)) {
    if (!has_room(cost_of(contents))) return false;
    held_bytes_ += cost_of(contents);
    held.hold(from, HeldMessage{to, std::string(contents), {}});
  } else if (reaches(to)) {
    held.hold(from, HeldMessage{to, std::string(contents), links_.hold(node_of(to))});
  }
  return true;
}

void Routes::release(agent::AgentId from, HeldMessage message) {
  if (!is_local(message.to))
    return links_.release(node_of(message.to), message.moment,
                          addressed(from, message.to, message.contents));
  released_bytes_ += cost_of(message.contents);
  add_local({{self_, from},
             std::get<agent::Address>(message.to).agent,
             std::move(message.contents),
             true});
}

bool Routes::is_local(const agent::Destination& to) const {
  const auto* address = std::get_if<agent::Address>(&to);
  return address && address->node == self_;
}

void Routes::add_local(Local message) {
  local_bytes_ += cost_of(message.contents);
  local_.push_back(std::move(message));
}

/// False for a message that is dropped. Where nodes host one agent, all do, and records cannot name
/// another. Otherwise the receiver knows how many it hosts, but the id must fit into the prefix.
bool Routes::leads_to_an_agent(const agent::Destination& to) {
  const auto* address = std::get_if<agent::Address>(&to);
  const std::size_t hosted = agents_ == 1 ? 1 : kAgentsMax;
  if (!address || address->agent.value < hosted) return true;
  drops_.count(address->node, DropReason::NoSuchAgent, [address, hosted] {
    return fmt::format("a message for agent {}, but nodes of this grid host at most {}",
                       address->agent.value, base::counted(hosted, "agent"));
  });
  return false;
}

/// False for a message that is dropped, also because its node is not up.
bool Routes::reaches(const agent::Destination& to) {
  if (!leads_to_an_agent(to)) return false;
  const auto node = node_of(to);
  if (!node || links_.is_up(*node)) return true;
  drops_.count(node, DropReason::NotUp, "a message for a node that is not up");
  return false;
}

/// The contents of the record: with the addresses of both agents, if nodes host several. Valid
/// until the next call.
std::string_view Routes::addressed(agent::AgentId from, const agent::Destination& to,
                                   std::string_view contents) {
  if (agents_ == 1) return contents;
  const auto* address = std::get_if<agent::Address>(&to);
  outgoing_ = address_prefix({address ? address->agent : from, from});
  return outgoing_.append(contents);
}

std::optional<Routes::Arrival> Routes::arrived(base::NodeId from, std::string_view contents) {
  const auto prefix = take_address_prefix(contents);
  if (!prefix) {
    drops_.count(from, DropReason::NoSuchAgent, [this] {
      return fmt::format("a record without the addresses that a node with {} agents needs",
                         agents_);
    });
    return std::nullopt;
  }
  if (!hosts(prefix->to, from)) return std::nullopt;
  return Arrival{{from, prefix->from}, prefix->to, contents};
}

std::size_t Routes::local_due() const {
  return std::min(local_.size(), kLocalPerTurn);
}

std::optional<Routes::Local> Routes::take_local() {
  Local message = std::move(local_.front());
  local_.pop_front();
  local_bytes_ -= cost_of(message.contents);
  if (message.was_held) released_bytes_ -= cost_of(message.contents);
  if (!hosts(message.to, self_)) return std::nullopt;
  return message;
}

/// False for a message that is dropped.
bool Routes::hosts(agent::AgentId to, base::NodeId from) {
  if (to.value < agents_) return true;
  drops_.count(from, DropReason::NoSuchAgent, [this, to] {
    return fmt::format("a message for agent {}, but this node hosts {}", to.value,
                       base::counted(agents_, "agent"));
  });
  return false;
}

}  // namespace ovid::node
