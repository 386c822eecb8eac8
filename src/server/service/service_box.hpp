#pragma once

// What surrounds the supervisor in a real process: it keeps the box's peers, keys and gateways in
// line with the layout, and serves operators.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/operator_server.hpp"

#include "gateways/gateways.hpp"
#include "server/options/node_options.hpp"
#include "server/service/gateway_settings.hpp"
#include "server/service/member_discovery.hpp"
#include "server/service/probe_socket.hpp"
#include "server/service/readiness.hpp"

namespace ovid::app {

/// Appends the supervisor to the agents of a node.
cluster::Supervisor& add_supervisor(std::vector<node::Hosted>& agents, const NodeOptions& options);

/// What a box knows of its grid when its node starts. It outlives a restart of the node.
struct GridKnowledge {
  rpc::Members members{};
  bool joined = false;  ///< the box's store belongs to that grid

  /// Takes over the layout of a recovered store, if it has one. Throws base::CannotStart.
  void recover(node::Store& store);
  /// The box's number in the grid, or else its rank in the local file.
  base::NodeId node_id(const BoxOptions& box) const;
};

/// Used on the loop's thread, and destroyed before the loop.
class ServiceBox final : private net::Source {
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
  };

  /// Opens the gateways, or throws base::CannotStart.
  explicit ServiceBox(const Parts& parts);
  ~ServiceBox() override;

  enum class State : std::uint8_t {
    Searching,   ///< for a grid, without peers: its node id may be another box's
    Excluded,    ///< a grid exists that has not admitted it
    Connecting,  ///< to the members, or to the boxes of its file in order to found the grid
    Renumbered,  ///< it stops the loop; the node must restart with another id
    Removed,     ///< it stops the loop
  };
  State state() const { return state_; }

 private:
  Wait wait(bool) override { return {.deadline = next_tick_}; }
  void read(const Turn&) override {}
  void flush(base::Time now) override;

  void release_memory(base::Time now);
  void follow_layout();
  void discover_members(base::Time now);
  void hear(const MemberDiscovery::Round& round);
  void learn(rpc::Members members);
  void reload_local_file();
  void reconfigure();
  void enter(State state, const std::string& reason = "");
  void update_peers();
  void update_gateways();
  OperatorServer::Condition condition() const;

  const Parts parts_;
  const std::string name_;
  config::Configuration local_;
  std::vector<config::Configuration> applied_;  // the files of the known members
  State state_ = State::Searching;
  std::string reason_;             // for the state, unless it is a normal one
  cluster::Version followed_ = 0;  // of the supervisor's layout
  std::set<std::string> agents_;   // of that layout
  std::map<base::NodeId, net::Member> peers_;
  base::Time departures_due_ = base::kNever;  // removed boxes, this one too, stay until then
  base::Time next_tick_{};
  base::Time next_discovery_{};
  base::Time trim_due_{};
  std::uint64_t state_bytes_peak_ = 0;  // since the last trim
  rpc::Errors gateway_errors_;
  rpc::Errors gateway_warnings_;
  LocalGatewaySettings local_gateways_;
  gateways::Gateways gateways_;
  OperatorServer operators_;
  std::optional<MemberDiscovery> discovery_;
  std::optional<ProbeSocket> probe_socket_;
};

}  // namespace ovid::app
