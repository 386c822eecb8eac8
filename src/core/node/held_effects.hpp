#pragma once
// The effects that must not leave a node yet. From the moment an agent has appended a value until
// this value is durable, everything that the agent sends is held here, in order. What it sent
// before, and what other agents send, does not wait. (This is known as output commit: E. N.
// Elnozahy, L. Alvisi, Y.-M. Wang, D. B. Johnson, "A Survey of Rollback-Recovery Protocols in
// Message-Passing Systems", ACM Computing Surveys 34(3), 2002.)

#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "core/link/addressees.hpp"
#include "ovid/agent/address.hpp"
#include "ovid/base/bytes.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::node {

/// A message of an agent; see Routes::hold.
struct HeldMessage {
  agent::Destination to;
  std::string contents;
  link::Moment moment;  ///< names the sessions that it is for
};
struct HeldReply {
  base::ClientId client;
  base::Rope text;
};
using HeldEffect = std::variant<HeldMessage, HeldReply>;

/// Of all agents of a node, which owns it.
class HeldEffects {
 public:
  /// The agent has appended a value, which this sync of the store will make durable.
  void wait_for(agent::AgentId agent, std::uint64_t sync) { agents_[agent].sync = sync; }
  /// Whether what the agent does now is to be held.
  bool waits(agent::AgentId agent) const {
    return !agents_.empty() && agents_.find(agent) != agents_.end();
  }
  /// Whether any value is not durable yet.
  bool waits() const { return !agents_.empty(); }

  /// Precondition: the agent waits.
  void hold(agent::AgentId agent, HeldEffect effect);
  /// Memory of what is held.
  std::size_t bytes() const { return bytes_; }

  /// This sync and all earlier ones are over: calls `let_go(agent, effect)` for each effect that
  /// has waited for one of them, in the order of the agent's calls.
  template <typename F>
  void release(std::uint64_t sync, F&& let_go) {
    for (auto each = agents_.begin(); each != agents_.end();) {
      auto& [agent, waiting] = *each;
      for (auto& effects = waiting.effects; !effects.empty() && effects.front().sync <= sync;
           effects.pop_front()) {
        bytes_ -= cost_of(effects.front().effect);
        let_go(agent, std::move(effects.front().effect));
      }
      each = waiting.sync <= sync ? agents_.erase(each) : std::next(each);
    }
  }

 private:
  struct Held {
    std::uint64_t sync;  // that must be over before it leaves
    HeldEffect effect;
  };
  struct Waiting {
    std::uint64_t sync = 0;  // that makes the agent's last value durable
    std::deque<Held> effects;
  };
  static std::size_t cost_of(const HeldEffect& effect);

  std::map<agent::AgentId, Waiting> agents_;  // those with values that are not durable
  std::size_t bytes_ = 0;
};

}  // namespace ovid::node
