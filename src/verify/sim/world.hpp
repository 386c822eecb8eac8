#pragma once
// A simulated grid: real nodes on a virtual network and clock, with scheduled faults, clients and
// checkers. Runs in one thread. The same options and actions give exactly the same run on every
// machine.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "verify/sim/checkers/checkers.hpp"
#include "verify/sim/checkers/convergence_checker.hpp"
#include "verify/sim/checkers/liveness_checker.hpp"
#include "verify/sim/faults/action.hpp"
#include "verify/sim/faults/action_state.hpp"
#include "verify/sim/faults/fault_injector.hpp"
#include "verify/sim/faults/outsiders.hpp"
#include "verify/sim/faults/sequence.hpp"
#include "verify/sim/host.hpp"
#include "verify/sim/lives.hpp"
#include "verify/sim/network/network.hpp"
#include "verify/sim/network/processes.hpp"
#include "verify/sim/witness.hpp"

namespace ovid::sim {

struct WorldOptions {
  int nodes = 5;
  std::uint64_t seed = 1;
  Host::MakeAgents make_agents;
  link::Config links;                      ///< self and nodes are filled in
  std::optional<link::Config> promised{};  ///< for the checked promises, if not `links`
  Traits network{};
  SyncTime sync{};                    ///< of all nodes' disks
  double broadcasts_per_s = 0;        ///< of all nodes together, bursts included
  base::Duration broadcasts_until{};  ///< since the beginning; the end of all workloads
  std::size_t long_text_bytes = kLongTextBytes;
  bool creatures = false;  ///< the agents are creatures (zoo.hpp)
  bool restless = false;   ///< agents send all the time, so some records are always under way
  /// Until this time since the beginning creatures may crash. If it is not 0, a node that ends by
  /// itself is started again soon; otherwise it stays away.
  base::Duration crashes_until{};
  /// Check that the grid is healthy (healthy_checker.hpp). The actions are lines, or make paths
  /// poor.
  bool healthy = false;
  /// Lines that clients send at random times to get the answers, if the agents are not creatures.
  std::vector<std::string> questions{};
  /// Called at this time since the beginning. May be empty.
  std::function<void()> calm{};
  base::Duration calm_at{};
  /// Says at the end of the run what the agents have done wrong all together. May be empty.
  std::function<std::optional<std::string>()> judge{};
  /// Wraps the services of each process, for example to record it. May be empty.
  std::function<node::Services(base::NodeId, const node::Services&)> between{};
  /// Gets a recording of the run (recording.hpp). May be empty.
  record::Writer::Output record{};
  bool broadcasts = true;          ///< see OutsiderOptions
  bool kills_inside_turns = true;  ///< until crashes_until
  /// Decides whether a disk may be wiped now. Empty: always.
  std::function<bool(base::NodeId)> permit_wipe{};
  /// Describes a request that still needs a reply. The run is extended until there is none, and
  /// fails if that takes more than 30 s without Control::note_progress(). May be empty.
  std::function<std::optional<std::string>()> unanswered{};
  observe::Names names{};  ///< for the trace, findings and the recording
  /// The actions are a user's, so faults may begin late or never end.
  bool scenario = false;
  bool traces_links = true;  ///< the trace has the events of nodes, besides those of agents
};

class World final : private Processes, private Control {
 public:
  /// The actions are in the order of their times.
  World(const WorldOptions& options, std::vector<Action> actions, Trace trace = nullptr);

  /// Continues until `end` since the beginning, or until a promise is broken.
  void run(base::Duration end);
  /// After run(): the first action that has not begun; null if all have.
  const Action* left() const { return sequence_.left(); }
  /// After run(): checks the promise of convergence (convergence_checker.hpp), that silence limits
  /// have returned (limit_checker.hpp) and, if asked for, that everything has arrived
  /// (healthy_checker.hpp). Then the judge is asked. A scenario, unless it is `healthy`, has only
  /// the checks of its workload and its judge, for which the run is extended.
  void check_convergence();
  /// Call last: completes the recording, if one is wanted.
  void finish_recording();

  const std::optional<std::string>& violation() const { return checkers_.findings.first(); }
  std::uint64_t delivered() const { return checkers_.sessions.delivered(); }
  LivenessCounts liveness_counts() const { return liveness_.counts(); }
  base::Duration elapsed() const { return agenda_.now().time_since_epoch(); }
  /// A hash of everything that has happened.
  std::uint64_t trace_hash() const { return witness_.hash(); }
  /// The processes that were killed inside a turn, in the order in which it happened.
  const std::vector<Killed>& killed() const { return witness_.killed(); }

 private:
  using Kind = Event::Kind;

  // Processes
  Condition condition(base::NodeId node) const override;
  void report(base::NodeId node, base::NodeId peer, Report what) override;
  void wake(base::NodeId node) override;

  // Control
  base::Time now() const override { return agenda_.now(); }
  bool idle() override { return now() >= base::Time(options_.broadcasts_until); }
  void inject(Action action) override { injected_.push_back(std::move(action)); }
  base::Time last_fault(base::NodeId node) const override;
  base::Time last_path_fault(base::NodeId a, base::NodeId b) const override;
  bool traces_agents() const override { return witness_.has_output(); }
  void trace_agents(std::span<observe::AgentEvent> events) override { witness_.agents(events); }
  bool has_had_fault() const override;
  bool is_blocked(base::NodeId from, base::NodeId to) const override {
    return from != to && (network_.blocked(from, to) || network_.holds(from, to));
  }
  void wake_at(base::NodeId node, base::Time at) override { host(node).wake(at); }
  void note_progress() override { last_progress_ = now().time_since_epoch(); }
  void restrict_losses(const PermitLoss& permit) override { lives_.restrict_losses(permit); }
  std::vector<store::File> files_of(base::NodeId node) override {
    return host(node).disk().files();
  }
  bool is_fast() const override;
  void on_shutdown(const std::function<void(const Action&)>& handler) override {
    injector_.on_shutdown = handler;
  }

  base::Time last_action(const std::function<bool(const Action&)>& matches) const;
  void begin_injected();
  void check_links();
  void finish_scenario();
  void await_replies();
  void happen(const Event& event);
  void expect(const Event& soon);
  void turn(Host& host);

  Host& host(base::NodeId id) { return *hosts_[id.value]; }

  const WorldOptions options_;
  const Limits limits_;
  std::vector<Action> actions_;  // in the order of their times
  Agenda agenda_;
  SeededRandom random_;  // of the network and the nodes
  Checkers checkers_;
  Network network_;
  Witness witness_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::vector<ActionState> states_;  // by action
  LivenessChecker liveness_;
  ConvergenceChecker convergence_;
  Outsiders outsiders_;
  Lives lives_;
  FaultInjector injector_;
  Sequence sequence_;
  std::vector<Action> injected_;  // not yet in actions_
  base::Duration last_progress_{};
  std::vector<base::Time> started_at_;  // by node: its latest process
};

}  // namespace ovid::sim
