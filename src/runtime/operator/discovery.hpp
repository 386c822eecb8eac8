#pragma once

// Decides whether a box belongs to its grid, and which peers it connects to. It follows the
// supervisor's layout, and asks other boxes whenever that may be out of date. A new or wiped box
// learns its node id this way, and one that missed a change its new peers, or that it was removed.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/random.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "runtime/operator/requests.hpp"

namespace ovid::app {

inline constexpr const char* kNewKeyRemedy =
    "if `ovid apply` lacks a majority, restart all boxes with the new file and --trust-local-keys";

/// It outlives a restart of the node.
struct KnownGrid {
  rpc::Members members{};
  bool joined = false;  ///< the box's store belongs to that grid
};

class Discovery {
 public:
  /// Of each rpc::Join.
  static constexpr base::Duration kTimeout = std::chrono::seconds(5);

  enum class State : std::uint8_t {
    Searching,   ///< for a grid, without peers: its node id may be another box's
    Excluded,    ///< a grid exists that has not admitted it
    Connecting,  ///< to the members, or to the boxes of its file in order to found the grid
    Rejected,    ///< the same, but a member rejects its key, so it may have been removed
    Renumbered,  ///< the node must restart with another id
    Removed,
  };

  class Host : public base::RandomSource {
   public:
    virtual base::Time now() const = 0;
    /// Those of the local file.
    virtual std::vector<std::string> file_boxes() const = 0;
    /// The node id that the box must have, given what is known of the grid.
    virtual cluster::BoxNumber number() const = 0;
    /// Sends rpc::Join to a box of the local file or a peer. Exactly one hear() follows while
    /// is_asking() holds.
    virtual void ask(const std::string& box) = 0;
    /// The known members or their files have changed.
    virtual void reload() = 0;
    /// The state or the peers have changed.
    virtual void reconfigure() = 0;
    virtual void log(const std::string& text) = 0;
    /// Ends the node, in the state Renumbered or Removed.
    virtual void stop() = 0;
  };

  struct Identity {
    std::string service;
    std::string box;
    cluster::BoxNumber number = 0;  ///< of the running node
  };

  /// Borrows the references.
  Discovery(Identity self, KnownGrid& known, const cluster::Supervisor& supervisor, Host& host)
      : self_(std::move(self)), known_(known), supervisor_(supervisor), host_(host) {}

  /// Once, before anything else.
  void start();
  /// After each turn of the supervisor. True if its layout has changed.
  bool follow_layout();
  /// At least once a second.
  void tick();
  void hear(const rpc::Delivery& delivery);

  State state() const { return state_; }
  /// For the state; empty if it is a normal one.
  const std::string& reason() const { return reason_; }
  /// False if its callers might reach an agent that runs elsewhere by now.
  bool may_serve() const;
  /// With this box.
  const std::map<std::string, cluster::BoxNumber>& peers() const { return peers_; }
  /// Removed boxes, which stay connected until they have had time to get the last layout.
  const std::set<std::string>& departing() const { return departing_; }
  bool is_asking() const { return is_asking_; }

 private:
  /// What the boxes that were asked together have replied so far.
  struct Round {
    std::size_t pending = 0;
    std::size_t unfounded = 0;
    bool found_grid = false;
    std::string rejected_by{};  // a box that does not accept this box's key
  };

  bool has_current_layout() const;
  void ask_around();
  void finish_round();
  void learn(rpc::Members members);
  void review();
  void enter(State state, const std::string& reason = "");

  const Identity self_;
  KnownGrid& known_;
  const cluster::Supervisor& supervisor_;
  Host& host_;
  State state_ = State::Searching;
  std::string reason_;
  cluster::Version followed_ = 0;  // of the supervisor's layout
  std::map<std::string, cluster::BoxNumber> peers_;
  std::set<std::string> departing_;
  base::Time departures_due_ = base::kNever;  // also of this box
  cluster::BoxNumber rejected_by_ = 0;        // in the state Rejected
  bool is_asking_ = false;
  Round round_;
  base::Time next_round_{};
};

}  // namespace ovid::app
