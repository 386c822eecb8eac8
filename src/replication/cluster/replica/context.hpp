#pragma once

// What the replicas of one box share.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/agent/platform.hpp"
#include "core/base/piece_stream.hpp"
#include "core/base/random.hpp"
#include "core/base/text_hash.hpp"
#include "replication/cluster/machine/machine.hpp"
#include "replication/cluster/machine/quarantine.hpp"
#include "replication/cluster/replica/box_clocks.hpp"
#include "replication/cluster/replica/message.hpp"
#include "replication/cluster/replica/parked_replies.hpp"
#include "replication/cluster/replica/transfer_budget.hpp"

namespace ovid::cluster {

/// The interval of reports, heartbeats between groups, and timeouts.
inline constexpr base::Duration kTick = std::chrono::milliseconds(200);
/// However costly its steps are, a keyed group has no more slots that await their commit.
inline constexpr std::size_t kKeyedPipelineSlotsMax = 64;

/// Lets the simulator check what happens inside groups.
class Observer {
 public:
  virtual ~Observer() = default;
  /// A replica applies step number `machine.state().steps`, or a leader serves a read. Postponed
  /// steps are left out.
  virtual void stepped(const Machine& machine, const Input& input, const Step& step,
                       bool is_read) = 0;
  /// A replica has applied an entry, with or without steps.
  virtual void applied(const Machine& /*machine*/) {}
  virtual void decided(GroupId group, paxos::Slot slot, std::string_view command) = 0;
  virtual void proposed(GroupId group, const Voters& voters) = 0;
  // The cost of batches and transfers.
  virtual void batched(std::string_view /*entries*/, std::size_t /*limit*/) {}
  virtual void queued(const std::deque<std::string>& /*entries*/, std::size_t /*read_batches*/,
                      std::size_t /*limit*/) {}
  virtual void requested(BoxNumber /*from*/, const Fetch& /*fetch*/) {}
  virtual void received(BoxNumber /*from*/, const Chunk& /*chunk*/) {}
  virtual void disconnected(BoxNumber /*peer*/) {}
  /// May replace the cost of a step. It must be equal on all replicas and in every replay.
  virtual std::chrono::microseconds cost_of(const Machine& /*machine*/, const Step& step) {
    return step.cost;
  }
  /// A leader is about to send this packet. Messages that are removed from its end are offered
  /// again, at the latest after Term::transmit.
  virtual void transmits(const Machine& /*machine*/, Packet& /*packet*/) {}
  /// May choose another duration within the range of a timer, which is a step's `ordinal`th.
  virtual base::Duration timer_duration(const Machine& /*machine*/, const Operation& /*timer*/,
                                        std::uint64_t /*ordinal*/, base::Duration drawn) {
    return drawn;
  }
};

/// What a program has of one kind of agent.
struct Code {
  AgentVersion version = kFirstAgentVersion;
  std::uint64_t hash = 0;

  /// What a death is blamed on: this code with the attributes that have this hash.
  std::uint64_t with(std::uint64_t attributes) const {
    return attributes ^ hash ^ (std::uint64_t{version - kFirstAgentVersion} << 32);
  }
};

/// Implemented by the supervisor, which outlives its replicas.
class Context : public base::RandomSource {
 public:
  explicit Context(Settings given) : settings(std::move(given)) {}
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  /// To any box, this one included. Dropped if the box is down.
  virtual void post(BoxNumber to, std::string message) = 0;
  /// The same, once everything written so far is durable.
  virtual void post_durably(BoxNumber to, std::string message) = 0;
  /// Like post(), for Results and ReadResults. This box gets them without their being encoded.
  virtual void post_results(BoxNumber to, Message&& results) { post(to, encode(results)); }
  /// A note, text for the terminal, or the end of the box.
  virtual void perform(agent::Effect effect) = 0;
  virtual void count_state(std::string_view name) = 0;

  std::uint64_t next() final { return base::text_hash("random number", incarnation + ++draws_); }
  base::Time now() const { return platform->now(); }

  bool labels_records() const { return latest.level >= agent::kLabeledLevel; }

  Code code_of(const Wiring& wiring) const {
    return wiring.plan.agent == kController ? Code() : code_of(wiring.agent);
  }
  Code code_of(GroupId group) const {
    const auto agent = latest.spec.agents.find(latest.groups.at(group).agent);
    return agent == latest.spec.agents.end() ? Code() : code_of(agent->second);
  }
  Code code_of(const AgentSpec& agent) const {
    const Kind& kind = *settings.find_kind(agent.type);
    return {kind.version, kind.code_hash != 0 ? kind.code_hash : settings.program};
  }

  /// See Quarantine::hold.
  base::Duration hold(GroupId group, std::uint64_t attributes) {
    return quarantine.hold(group, attributes, now(),
                           [this](base::Duration least) { return between(least, 2 * least); });
  }

  /// Prepares a result for being sent to a box.
  void park_if_large(BoxNumber to, Result& result) {
    if (to != self && ParkedReplies::is_large(result))
      result = parked.park(std::move(result.text), {self, next()}, now());
  }

  const Settings settings;
  agent::Platform* platform = nullptr;
  BoxNumber self = 0;
  std::uint64_t incarnation = 0;
  bool draining = false;       ///< see Supervisor::drain
  bool stopping = false;       ///< see Supervisor::shut_down
  base::Duration turn_cost{};  ///< of the steps in the current phase; see Box::end_turn
  const Layout& latest = latest_;
  const Reports& up = up_;           ///< of the boxes that are up, this one included
  std::set<std::string> backlogged;  ///< the agents of which a shard reports a full backlog
  base::PieceStream garbage;         ///< The box frees this discarded state over several turns.
  TransferBudget transfers;
  ParkedReplies parked;
  Quarantine quarantine;
  BoxClocks clocks{*this};

 protected:
  Layout latest_;
  Reports up_;

 private:
  std::uint64_t draws_ = 0;
};

}  // namespace ovid::cluster
