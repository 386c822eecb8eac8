#pragma once
// The simulator's driver of one node; for real nodes this is net::Loop. Holds the node's process,
// which can be killed, stopped and started again, and what outlives the process: clock and disk.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/link/receiver.hpp"
#include "core/node/node.hpp"
#include "core/node/sources.hpp"
#include "verify/sim/control.hpp"
#include "verify/sim/disk.hpp"
#include "verify/sim/faults/kill_point.hpp"
#include "verify/sim/local_clock.hpp"
#include "verify/sim/network/network.hpp"
#include "verify/sim/network/network_end.hpp"
#include "verify/sim/network/processes.hpp"
#include "verify/sim/observer.hpp"

namespace ovid::sim {

/// How well the machine serves the process.
struct Service {
  base::Duration late_max{};  ///< maximum delay of a wake-up
  base::Duration slow_by{};   ///< minimum time between two messages that are read; 0: not slow
};

/// A process that starts.
struct Birth {
  /// Implicit, for callers that know no lives.
  Birth(base::NodeId of, int which = 1) : node(of), life(which) {}
  operator base::NodeId() const { return node; }

  base::NodeId node;
  int life;                    ///< of the node's processes, from 1
  Control* control = nullptr;  ///< set by the world
};

class Host final : private link::Transport,
                   private node::Outside,
                   private node::Sources,
                   private node::Store,
                   private observe::Reader {
 public:
  /// Makes the agents of a node that starts, with their promises. Called for each new process.
  using MakeAgents = std::function<std::vector<node::Hosted>(const Birth&)>;

  Host(const link::Config& config, MakeAgents make_agents, Agenda& agenda, Network& network,
       SeededRandom& random, Observer& observer);
  ~Host() override;

  base::NodeId id() const { return config_.self; }
  Processes::Condition condition() const { return condition_; }
  /// How many processes there have been, the present one included.
  int life() const { return life_; }
  const link::Config& config() const { return config_; }
  // The next three ask the process. Precondition: condition() is not Gone.
  base::Incarnation incarnation() const { return node_->incarnation(); }
  link::PeerState peer(base::NodeId id) const { return node_->peer(id); }
  /// How many records peers have not acknowledged.
  std::uint64_t owed() const { return node_->owed(); }
  LocalClock& clock() { return clock_; }
  Service& service() { return service_; }
  Disk& disk() { return disk_; }
  /// Whether an agent of the present process needs a store.
  bool keeps_values() const { return keeps_values_; }

  /// Wraps the services of each process that starts from now on.
  void put_between(node::Between between) { between_ = std::move(between); }
  void start();
  void kill();
  /// The present process will be killed at this point, inside a turn. Replaces an earlier kill
  /// point.
  void kill_inside_turn(const KillPoint& point) { kill_point_ = point; }
  void stop();
  void proceed();

  /// Whether the process has ended because of its disk.
  bool disk_failed() const { return disk_failed_; }
  /// Why the process has ended, if an agent has broken the contract; otherwise empty.
  const std::string& failure() const { return failure_; }
  /// Whether that failure is the refusal to run on an older copy of the disk.
  bool refused_rollback() const { return refused_rollback_; }

  /// A line from a client; waits while the node does not accept lines.
  void line(std::string text);
  /// Whether a line waits and the node can read it.
  bool has_line() const {
    return condition_ == Processes::Condition::Running && !lines_.empty() && node_->accepts_lines();
  }
  /// Whether a report of the network waits for the node.
  bool has_report() const { return end_.has_report(); }
  /// The client disconnects. Later lines come from another one.
  void change_client();
  void report(base::NodeId peer, Report what);
  /// Asks for a turn at `at`, or as soon after that as the machine serves the process.
  void wake(base::Time at);
  /// Whether an agenda's Wake that happens now is still wanted. It is not if the host had an
  /// earlier turn and now waits for a later one.
  bool turn_is_due() const {
    return condition_ == Processes::Condition::Running && agenda_.now() >= wake_at_;
  }
  void turn();
  /// A turn will come soon. Only loads memory into the processor's caches.
  void expect_turn() const;

 private:
  class Observed;
  struct Connects {};
  struct Disconnects {};
  struct FromClient {
    base::ClientId client;
    std::variant<std::string, Connects, Disconnects> what;  // a line, or one of the two
  };

  // link::Transport
  void connect(base::NodeId peer, const link::AttemptLimits& limits) override;
  bool send(base::NodeId peer, const wire::Envelope& envelope, const base::Bytes& body) override;
  // node::Outside
  void reply(base::ClientId client, base::Rope text) override;
  void send_replies() override;
  std::size_t reply_bytes_left() override { return 0; }
  void crash() override;
  void fail(const std::string& why) override;
  // node::Sources
  bool give_stored(node::Node& to) override;
  void give_reports(link::Receiver& to) override;
  void tell_socket_event(base::NodeId peer, Report what);
  void give_messages(link::Receiver& to) override;
  void give_lines(node::Node& to) override;
  // node::Store
  node::Recovery recover(agent::AgentId agent) override { return disk_.recover(agent); }
  std::vector<std::string> read_back(agent::AgentId agent, std::size_t part) override {
    return disk_.read_back(agent, part);
  }
  bool purge(std::uint64_t sync) override { return disk_.purge(sync); }
  void append(agent::AgentId agent, std::string_view value) override;
  void checkpoint(agent::AgentId agent, std::string_view value) override;
  void sync(std::uint64_t number) override;
  // observe::Reader
  void read(const observe::Event& event) override {
    if (!killed()) observer_.happened(*this, event);
  }

  void disk_fails(const std::string& why);
  /// The node has reached this place of its turn. It may be killed here.
  void pass(Moment moment);
  void pass_after_records();
  /// Whether the process was killed in this turn. What the node still does then has no effect, and
  /// observers do not see it.
  bool killed() const { return unfinished_.has_value(); }
  void end_process();
  void expect_message(std::size_t others) const;

  const link::Config config_;
  const MakeAgents make_agents_;
  node::Between between_;
  Agenda& agenda_;
  Network& network_;
  SeededRandom& random_;
  Observer& observer_;
  observe::Stream stream_;
  LocalClock clock_;
  Service service_;
  Disk disk_;

  // The process.
  Processes::Condition condition_ = Processes::Condition::Gone;
  std::unique_ptr<node::Node> node_;
  NetworkEnd end_;
  std::deque<FromClient> lines_;
  std::vector<base::Rope> replies_;
  base::Time wake_at_ = base::kNever;  // earliest Wake on the agenda
  base::Time taken_at_{};              // when the last message was read
  base::Time not_read_until_{};        // until then no message is read
  bool keeps_values_ = false;
  bool disk_failed_ = false;
  bool crashed_ = false;       // by one of its agents, in this turn
  bool records_sent_ = false;  // since Moment::RecordsSent was last passed
  std::optional<KillPoint> kill_point_;
  std::optional<Unfinished> unfinished_;  // set if the process was killed in this turn
  std::string failure_;
  bool refused_rollback_ = false;
  std::uint64_t client_ = 1;  // id of the present client
  int life_ = 0;
};

}  // namespace ovid::sim
