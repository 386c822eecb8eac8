#pragma once
// Observes what the nodes of a simulated grid do: tells the checkers, adds it to the hash of the
// run, and writes the trace and the recording, if they are wanted. Changes nothing.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "verify/sim/checkers/checkers.hpp"
#include "verify/sim/faults/action.hpp"
#include "verify/sim/faults/kill_point.hpp"
#include "verify/sim/host.hpp"
#include "verify/sim/recording.hpp"

namespace ovid::sim {

/// Gets a line for each thing that happened, without line end: actions, events of nodes, replies.
using Trace = std::function<void(const std::string&)>;

class Witness final : public Observer {
 public:
  Witness(Agenda& agenda, Checkers& checkers, Trace trace, std::optional<Recording> recording,
          bool traces_links = true)
      : agenda_(agenda),
        checkers_(checkers),
        trace_(std::move(trace)),
        recording_(std::move(recording)),
        traces_links_(traces_links) {}

  /// How often a node has seen a peer come up or go down.
  std::uint64_t changes() const { return changes_; }
  /// A hash of everything that has happened.
  std::uint64_t hash() const { return hash_; }
  /// The processes that were killed inside a turn, in the order in which it happened.
  const std::vector<Killed>& killed() const { return killed_; }
  /// Null if none is wanted.
  Recording* recording() { return recording_ ? &*recording_ : nullptr; }
  const observe::Names& names() const { return checkers_.findings.names(); }
  void trace(const std::string& line);
  /// The same, with the time before it.
  void tell(std::string_view what);
  bool has_output() const { return trace_ || recording_; }
  /// Stamps one step or event of agents.
  void agents(std::span<observe::AgentEvent> events);
  void action(const Action& action, bool ends);

  void event(Host& host, agent::AgentId agent, const agent::Event& event) override;
  void effect(Host& host, agent::AgentId agent, const agent::Effect& effect) override;
  void promise_broken(Host& host, agent::AgentId agent, const std::string& what) override;
  void ends(Host& host) override;
  void killed_inside_turn(Host& host, const Unfinished& unfinished) override;
  void sync_begins(Host& host) override { checkers_.contract.sync_begins(host); }
  void synced(Host& host, std::size_t values) override {
    checkers_.contract.synced(host, values, host.clock().local(agenda_.now()));
  }
  void disk_failed(Host& host, const std::string& why) override;
  void leaves(Host& host) override { checkers_.contract.leaves(host); }
  void reply(Host& host, const base::Rope& text) override;
  observe::Kinds kinds() const override;
  void happened(Host& host, const observe::Event& event) override;
  void packet(Host& host, const Packet& packet) override;

 private:
  void mix(std::uint64_t value);

  Agenda& agenda_;
  Checkers& checkers_;
  const Trace trace_;
  std::optional<Recording> recording_;
  const bool traces_links_;
  observe::AgentTrace agent_trace_;
  std::uint64_t changes_ = 0;
  std::uint64_t hash_ = 0;
  std::uint32_t left_ = 0;  // when the packet read last left its sender (wire::Envelope::sent)
  std::vector<Killed> killed_;
};

}  // namespace ovid::sim
