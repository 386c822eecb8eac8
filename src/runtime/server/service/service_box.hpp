#pragma once

// What surrounds the supervisor in a real process: it keeps the box's peers, keys and gateways in
// line with the layout, runs its task workers, and serves operators.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/cannot_start.hpp"
#include "core/store/contents.hpp"
#include "runtime/gateways/gateways.hpp"
#include "runtime/operator/discovery.hpp"
#include "runtime/operator/operator_server.hpp"
#include "runtime/operator/shutdown.hpp"
#include "runtime/server/options/node_options.hpp"
#include "runtime/server/service/call_meters.hpp"
#include "runtime/server/service/gateway_settings.hpp"
#include "runtime/server/service/key_endorsements.hpp"
#include "runtime/server/service/member_discovery.hpp"
#include "runtime/server/service/probe_socket.hpp"
#include "runtime/server/service/readiness.hpp"
#include "runtime/workers/box_workers.hpp"
#include "runtime/workers/code_monitor.hpp"

namespace ovid::app {

/// A restart does not help, unlike with a port that is taken.
struct InvalidSecret : base::CannotStart {
  using CannotStart::CannotStart;
};

/// Appends the supervisor to the agents of a node. It borrows the workers and the stream.
cluster::Supervisor& add_supervisor(std::vector<node::Hosted>& agents, const NodeOptions& options,
                                    workers::BoxWorkers& workers, observe::Stream& stream,
                                    cluster::TraceSink* trace = nullptr);

/// What a box knows of its grid when its node starts.
struct GridKnowledge : KnownGrid {
  /// Takes over the layout of a recovered store, if it has one. Throws base::CannotStart.
  void recover(const store::Contents& contents);
  /// The box's number in the grid, or else its rank in the local file.
  base::NodeId node_id(const BoxOptions& box) const;
};

/// Used on the loop's thread, and destroyed before the loop.
class ServiceBox final : private net::Source, private Discovery::Host, private Shutdown::Host {
 public:
  /// All borrowed.
  struct Parts {
    const NodeOptions& options;
    GridKnowledge& known;
    cluster::Supervisor& supervisor;
    net::Loop& loop;
    zmq::context_t& context;
    observe::Stream& stream;
    Log& log;
    Readiness& readiness;
    workers::BoxWorkers& workers;
  };

  /// Opens the gateways, or throws base::CannotStart.
  explicit ServiceBox(const Parts& parts);
  ~ServiceBox() override;

  using State = Discovery::State;
  State state() const { return discovery_.state(); }
  /// For a signal that ends the box: stops the loop after a shutdown of the supervisor. True if the
  /// box should not wait for that, because an earlier signal has had no effect in time.
  bool terminate();
  bool is_terminating() const { return shutdown_.is_signalled(); }

 private:
  Wait wait(bool) override { return {.deadline = std::min(next_tick_, shutdown_.deadline())}; }
  void read(const Turn& turn) override { shutdown_.begin_turn(turn.now); }
  void flush(base::Time now) override;

  std::uint64_t next() override;
  base::Time now() const override;
  std::vector<std::string> file_boxes() const override;
  cluster::BoxNumber number() const override;
  void ask(const std::string& box) override;
  void reload() override;
  void reconfigure() override;
  void log(const std::string& text) override;
  void stop() override { parts_.loop.stop(); }

  void begin_drain() override;
  bool drain() override;
  void begin_handover() override;
  bool may_exit() const override { return parts_.supervisor.may_exit(); }
  bool is_delivering(base::Time now) override { return gateways_.is_delivering(now); }
  void stop_reading() override { gateways_.stop_reading(); }

  void serve(const net::OperatorRequest& request);
  void release_memory(base::Time now);
  void follow_layout();
  void reload_local_file();
  void read_applied_files();
  void update_peers();
  void seek_endorsements();
  void accept_endorsements(const std::string& box);
  bool has_unapplied_key() const;
  void update_gateways();
  OperatorServer::Condition condition() const;

  const Parts parts_;
  const std::string name_;
  config::Configuration local_;
  std::vector<config::Configuration> applied_;  // the files of the known members
  std::set<std::string> agents_;                // of the supervisor's layout
  std::map<base::NodeId, net::Member> peers_;
  base::Time members_due_{};
  base::Time next_tick_{};
  base::Time trim_due_{};
  Shutdown shutdown_{*this};
  std::uint64_t state_bytes_peak_ = 0;  // since the last trim
  rpc::Errors gateway_errors_;
  rpc::Errors gateway_warnings_;
  LocalGatewaySettings local_gateways_;
  CallMeters meters_;
  workers::CodeMonitor code_;
  gateways::Gateways gateways_;
  OperatorServer operators_;
  KeyEndorsements endorsements_;
  Discovery discovery_;
  std::optional<MemberDiscovery> inquiries_;
  std::optional<ProbeSocket> probe_socket_;
};

}  // namespace ovid::app
