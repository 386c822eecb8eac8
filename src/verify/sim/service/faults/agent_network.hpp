#pragma once

// The network between the agents of a service, with the faults of message_faults.hpp.
//
// On the ordered network a delayed message stays in its sender's channel, which keeps the contract.
// On the unreliable one this plugin carries all messages, and hands each to its receiver's leader
// as an entry of the log. Either way, all replicas of an agent see the same inputs.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "verify/sim/service/faults/message_faults.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

base::Finding unconnected_route_warning(const std::string& agent, std::uint64_t route);
/// The text has no number of messages, so that equal findings of several runs can be counted.
base::Finding discard_warning(const std::string& sender, const cluster::Discard& discard);

class AgentNetwork final : public Plugin {
 public:
  explicit AgentNetwork(ServiceRun& run);

  void turn_ends(SimulatedBox& box) override;
  void stepped(SimulatedBox& box, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override;
  void applied(const cluster::Machine& machine) override;
  std::string describe() const override;

  // See cluster::Observer.
  void transmits(const cluster::Machine& machine, cluster::Packet& packet);
  base::Duration timer_duration(const cluster::Machine& machine, const cluster::Operation& timer,
                                std::uint64_t ordinal, base::Duration drawn) const;

 private:
  /// A planned fault that this run has. Its times are actual ones.
  struct Fault : MessageFault {
    std::size_t number = 0;
    std::set<std::uint64_t> drawn{};
    std::optional<std::size_t> usage{};  // once it has had an effect
  };
  struct Fate {
    bool is_lost = false;
    base::Duration due{};
    const Fault* holder = nullptr;
    std::vector<base::Duration> copies{};
  };
  /// A sender's group and life, and the number of one of its messages.
  using MessageId = std::tuple<cluster::GroupId, std::uint64_t, std::uint64_t>;
  /// What the leader of a group has to do at some time.
  struct Task {
    std::string entry{};  // to propose; if there is none, to transmit `held`
    MessageId held{};
    const Fault* holder = nullptr;
    std::optional<cluster::BoxNumber> source{};  // of a message
    std::uint64_t trace_id = 0;                  // of a message, unless it is a copy
  };

  base::Duration now() const { return run_.world().now().time_since_epoch(); }
  void advance();
  void use(Fault& fault);
  void fire_triggers(const cluster::Wiring& wiring, const cluster::Input& input,
                     const cluster::Step& step);
  void isolate(Fault& fault);
  std::uint64_t draw_for(Fault& fault);
  Fate fate_of(const std::string& from, const std::string& to);
  void send(SimulatedBox& box, const cluster::Machine& machine, const cluster::Operation& send);
  void carry(SimulatedBox& box, const cluster::Machine& machine, const cluster::RouteTarget& target,
             const std::string& text);
  void schedule(cluster::GroupId group, base::Duration due, Task task);

  ServiceRun& run_;
  const base::Duration until_;  // no fault lasts longer
  bool has_steady_timers_ = false;
  std::vector<std::string> names_;  // of the agents, by number
  std::map<std::string, std::size_t> numbers_;
  std::vector<Fault> faults_;    // in the order of their planned times
  std::size_t begun_ = 0;        // of them
  std::vector<Fault*> waiting_;  // for their triggers
  std::vector<Fault*> active_;
  Fault* isolation_ = nullptr;  // the latest with a trigger
  std::map<cluster::GroupId, std::multimap<base::Duration, Task>> tasks_;
  std::map<std::pair<cluster::GroupId, std::uint64_t>, std::uint64_t> steps_;  // seen, by life
  /// By sender, life and receiver: the last message whose fate is decided.
  std::map<std::tuple<cluster::GroupId, std::uint64_t, std::size_t>, std::uint64_t> decided_;
  std::set<MessageId> held_;
  std::uint64_t datagrams_ = 0;                    // of the current step
  std::map<std::string, std::size_t> step_bytes_;  // That step has sent so much to each agent.
};

}  // namespace ovid::service_sim
