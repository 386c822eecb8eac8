#pragma once

// The run of a service file: every box runs the real supervisor, and plugins drive and check it.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "replication/cluster/box/supervisor.hpp"
#include "verify/sim/service/checkers/cost_checker.hpp"
#include "verify/sim/service/checkers/group_checker.hpp"
#include "verify/sim/service/checkers/inspection.hpp"
#include "verify/sim/service/plugin.hpp"
#include "verify/sim/service/run.hpp"
#include "verify/sim/service/scenario.hpp"

namespace ovid::service_sim {

class AgentNetwork;

/// Its `grid` is Scenario::united().
class ServiceRun final : public Run {
 public:
  ServiceRun(Scenario varied, std::uint64_t of);

  /// Ends the run with this violation, unless there is one already.
  void fail(std::string what) { groups.broken(std::move(what)); }
  /// Calls a member of all plugins.
  template <typename Member, typename... Arguments>
  void tell(Member member, const Arguments&... arguments) {
    for (const auto& plugin : plugins_) ((*plugin).*member)(arguments...);
  }
  void lost(std::uint64_t trace_id) {
    for (const auto& plugin : plugins_) plugin->lost(trace_id);
  }
  /// Precondition: a box has started.
  sim::Control& world() const { return *world_; }
  /// Begins a fault now, unless the campaign has none of its kind or it would end too late.
  bool try_inject(const sim::Action& fault);
  config::PhysicalId id_of(const std::string& agent) const { return ids_.at(agent); }
  /// For one more client of this agent.
  app::WorkloadContext new_context(config::PhysicalId agent) {
    return context_of(agent, ++incarnations_);
  }
  /// The plugin of this type; null if there is none.
  template <typename Type>
  Type* find() const {
    for (const auto& each : plugins_)
      if (auto* found = dynamic_cast<Type*>(each.get())) return found;
    return nullptr;
  }
  using Run::invariants_of;
  std::string describe() const override;
  /// Permits a wipe, and remembers it, if the grid survives it.
  bool permit_redundant_wipe(cluster::BoxNumber box);

  const Scenario scenario;
  const app::RandomBelow random;
  GroupChecker groups;
  bool holds_clients = false;  ///< no box serves them yet
  bool has_few_calls = false;  ///< The default workload of an application has been ended early.

 private:
  friend class SimulatedBox;

  std::vector<node::Hosted> make_box(const sim::Birth& birth) override;
  bool permit_wipe(base::NodeId box) override;
  bool restless() const override { return true; }
  std::optional<std::string> pending() const override;
  bool defers_liveness(const std::string& type) const override;
  std::optional<std::string> finish() override;
  std::string builtin_check(config::PhysicalId agent) const override;
  bool is_deployed(config::PhysicalId agent) const override;

  void add_kind(const std::string& type, const app::AgentKind& kind);
  cluster::Settings settings_of(const std::string& box, cluster::Observer& observer);
  void check_invariants(const std::string& name, const agent::Event& event,
                        const cluster::Step& step);

  bool is_inspected(const std::string& agent) const;

  Inspection inspection_;
  sim::Control* world_ = nullptr;
  std::map<std::string, config::PhysicalId> ids_;
  std::map<std::string, cluster::Kind> cluster_kinds_;  // by type
  std::vector<std::unique_ptr<Plugin>> plugins_;
  AgentNetwork* network_ = nullptr;                      // one of them
  std::map<std::string, std::string> pending_requests_;  // by box, as of its last tick
  int incarnations_ = 0;                                 // of clients
};

/// One process of a box: its supervisor, and the clients that are connected to it. Owned by its
/// node.
class SimulatedBox final : public agent::Agent, private cluster::Observer {
 public:
  SimulatedBox(ServiceRun& run, cluster::BoxNumber node);

  cluster::Supervisor& supervisor() { return *supervisor_; }
  /// Whether this box is a member of a grid that has the agent, as far as it knows.
  bool serves(const std::string& agent) const;
  void add(std::unique_ptr<Client> client) { clients_.push_back(std::move(client)); }

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

  const cluster::BoxNumber number;
  const std::string name;
  bool is_draining = false;                  ///< it has had the signal, and still serves
  std::optional<base::Time> stopping_since;  ///< a shutdown has begun
  std::size_t open_calls = 0;                ///< of its clients
  std::size_t calls_cut_short = 0;           ///< by the timeout of the shutdown

 private:
  void tick();
  void handle(const agent::Event& event, agent::Effects& effects);
  void stepped(const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override;
  void applied(const cluster::Machine& machine) override {
    for (const auto& plugin : run_.plugins_) plugin->applied(machine);
  }
  void decided(cluster::GroupId group, paxos::Slot slot, std::string_view command) override {
    run_.groups.decided(group, slot, command);
    run_.tell(&Plugin::decided, group, slot, command);
  }
  void proposed(cluster::GroupId group, const cluster::Voters& voters) override {
    run_.groups.proposed(group, voters);
    for (const auto& plugin : run_.plugins_) plugin->proposed(*this, group, voters);
  }
  void batched(std::string_view entries, std::size_t limit) override {
    cost_.batched(entries, limit);
  }
  void queued(const std::deque<std::string>& entries, std::size_t read_batches,
              std::size_t limit) override {
    cost_.queued(entries, limit);
    cost_.queued_reads(read_batches, run_.scenario.boxes.size());
  }
  void requested(cluster::BoxNumber from, const cluster::Fetch& fetch) override {
    cost_.requested(from, fetch, run_.world().now());
  }
  void received(cluster::BoxNumber from, const cluster::Chunk& chunk) override {
    cost_.received(from, chunk);
  }
  void disconnected(cluster::BoxNumber peer) override { cost_.disconnected(peer); }
  std::chrono::microseconds cost_of(const cluster::Machine& machine,
                                    const cluster::Step& step) override;
  void transmits(const cluster::Machine& machine, cluster::Packet& packet) override;
  base::Duration timer_duration(const cluster::Machine& machine, const cluster::Operation& timer,
                                std::uint64_t ordinal, base::Duration drawn) override;

  ServiceRun& run_;
  CostChecker cost_{[this](const std::string& what) { run_.fail("box " + name + ": " + what); }};
  const std::unique_ptr<cluster::Supervisor> supervisor_;
  std::vector<std::unique_ptr<Client>> clients_;
  cluster::Report reported_;
  bool is_refused_ = false;  // its program is too old, and the process is about to end
};

}  // namespace ovid::service_sim
