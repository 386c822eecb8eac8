#pragma once

// Nodes of the mesh library on the simulator's network. A machine has one address and runs one node
// at a time, whose id may differ from life to life. So a node can move, or claim another's id.

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/node/node.hpp"
#include "core/node/sources.hpp"
#include "sdk/mesh/bridge/bridge.hpp"
#include "verify/sim/network/network_end.hpp"

namespace ovid::mesh {

/// Throws std::runtime_error with the text unless the promise holds.
void require(bool holds, const std::string& broken);

class World : private sim::Processes {
 public:
  /// One life of a node.
  class Process final : private link::Transport, private node::Outside, private node::Sources {
   public:
    Process(World& world, int machine, const Options& options, const link::Config& links);

    const int machine;
    const int id;
    Queues queues;
    std::optional<Membership> membership;
    std::map<int, std::string> addresses;  // The members that it dials, and itself.
    std::string failure;
    int frames_sent = 0;

   private:
    friend World;
    void turn();
    void apply_addresses();
    void connect(base::NodeId peer, const link::AttemptLimits& limits) override;
    bool send(base::NodeId peer, const wire::Envelope& envelope, const base::Bytes& body) override;
    void reply(base::ClientId, base::Rope) override {}
    void send_replies() override {}
    std::size_t reply_bytes_left() override { return 0; }
    void crash() override {}
    void fail(const std::string& why) override { failure = why; }
    void give_reports(link::Receiver& to) override;
    void give_messages(link::Receiver& to) override;
    void give_lines(node::Node&) override {}

    World& world_;
    sim::NetworkEnd end_;
    observe::Stream stream_;
    std::optional<std::map<int, std::string>> next_addresses_;
    std::map<base::NodeId, base::NodeId> dialed_;  // The peer that it expects on each machine.
    base::Time wake_at_ = base::kNever;
    std::optional<node::Node> node_;
  };

  World(int machines, std::uint64_t seed);

  static std::string address_of(int machine);
  base::Time now() const { return agenda_.now(); }
  /// Returns null if the machine runs no node.
  Process* at(int machine) { return processes_[static_cast<std::size_t>(machine)].get(); }
  sim::Network& network() { return network_; }

  /// In a fixed mesh, a node's id is its machine.
  Process& start(int machine, const Options& options, int nodes_here = 1,
                 const std::function<void(link::Config&)>& change = {});
  void kill(int machine);
  /// Blocks or opens both directions between two machines.
  void separate(int a, int b, bool separates);
  void pass(base::Duration duration);

 private:
  struct Request {
    int from = 0;
    std::string to;
    std::string text;
    base::Time asked_at;
  };

  Condition condition(base::NodeId machine) const override;
  void report(base::NodeId machine, base::NodeId peer, link::Report what) override;
  void wake(base::NodeId machine) override { wake_at(machine.value, now()); }
  void wake_at(int machine, base::Time time);
  /// Returns false while the request still waits.
  bool settle(const Request& request);

  sim::Agenda agenda_;
  sim::SeededRandom random_;
  sim::Network network_;
  std::vector<std::unique_ptr<Process>> processes_;
  std::vector<Request> requests_;
};

}  // namespace ovid::mesh
