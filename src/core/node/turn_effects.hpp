#pragma once
// The effects of a node's agents in a turn. They leave in the order of the contract
// (agent/effects.hpp), and not before what they depend on is durable (held_effects.hpp).

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/link/link_manager.hpp"
#include "core/node/held_effects.hpp"
#include "core/node/patience.hpp"
#include "core/node/routes.hpp"
#include "core/node/services.hpp"
#include "ovid/agent/effects.hpp"
#include "ovid/base/bytes.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::node {

enum class Life : std::uint8_t {
  Runs,
  Leaves,  ///< crashed "when sent": waits for its peers' acknowledgements, and for its replies
  Ended,
};

/// Owned by a node; its seats call it, after they have checked the contract. Holds the state of the
/// node, because agents can end it.
class TurnEffects final : public agent::Platform {
 public:
  /// All arguments are borrowed.
  TurnEffects(const Services& services, Routes& routes, link::LinkManager& links);

  Life life() const { return life_; }
  /// False as soon as no agent of the node may be stepped and no call has an effect.
  bool obeys() const { return life_ == Life::Runs; }

  void begin(base::Time now) { now_ = now; }
  /// Of the present turn.
  base::Time now() const override { return now_; }
  /// A time in [min, max] from now.
  base::Time later(base::Duration min, base::Duration max);

  /// False if too many bytes wait for agents of this node already.
  bool send(agent::AgentId from, const agent::Destination& to, std::string_view contents) {
    if (held_.waits(from)) [[unlikely]]
      return routes_.hold(from, to, contents, held_);
    return routes_.send(from, to, contents);
  }
  /// Text to a client of this agent.
  void reply(agent::AgentId from, base::ClientId client, base::Rope text);
  void append(agent::AgentId from, std::string_view value);
  void checkpoint(agent::AgentId from, std::string_view value);
  /// `agent` is its name in the log.
  void note(const std::string& agent, base::Severity severity, std::string_view text);
  /// `agent` is its name.
  void crash(const std::string& agent, agent::Crash how);
  void fail(const std::string& why);

  /// This sync and all earlier ones are over: what has waited for them leaves with this turn.
  void stored(std::uint64_t sync);
  /// True while so much is held that no more should be caused: clients' lines are not read, and
  /// records of peers are not acknowledged.
  bool holds_much() const { return held_.bytes() >= held_bytes_max_; }

  /// Called at the end of the turn: begins to make durable what was appended in it, and sends what
  /// is not held.
  void leave();
  /// Until when a leaving node waits for acknowledgements if no more arrive; kNever for all other
  /// nodes.
  base::Time deadline() const { return peers_.deadline(); }

 private:
  // agent::Platform
  Recovery recover(agent::StreamId stream) override { return services_.store->recover({stream}); }
  std::vector<std::string> read_back(agent::StreamId stream, std::size_t part) override {
    return obeys() ? services_.store->read_back({stream}, part) : std::vector<std::string>();
  }
  bool purge(std::uint64_t mark) override { return obeys() && services_.store->purge(mark); }
  void write(agent::StreamId stream, std::string_view value) override {
    if (obeys()) append({stream}, value);
  }
  void replace(agent::StreamId stream, std::string_view value) override {
    if (obeys()) checkpoint({stream}, value);
  }
  std::uint64_t written() const override { return syncs_ + (unsynced_ ? 1 : 0); }
  std::uint64_t durable() const override { return synced_; }

  void end(Life life);
  void keep(agent::AgentId from);
  void reply_now(base::ClientId client, base::Rope text);
  bool waits();

  const Services services_;
  Routes& routes_;
  link::LinkManager& links_;
  Patience peers_;    // the wait of a leaving node for acknowledgements
  Patience clients_;  // and its wait for clients to read replies
  Life life_ = Life::Runs;
  base::Time now_{};
  HeldEffects held_;
  const std::size_t held_bytes_max_;
  std::uint64_t syncs_ = 0;   // begun so far
  std::uint64_t synced_ = 0;  // completed
  bool unsynced_ = false;     // something was appended since the last one
};

}  // namespace ovid::node
