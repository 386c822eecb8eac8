#pragma once

// The agent that runs one box of a service file. It founds the grid, follows its layout, hosts a
// replica of each group that is placed here, and forwards calls from outside.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/platform.hpp"
#include "replication/cluster/layout/calls.hpp"
#include "replication/cluster/layout/fence.hpp"
#include "replication/cluster/layout/restore_plan.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::cluster {

class Term;

/// Owned by its node, at the same place in every box, and used on the loop's thread inside a turn.
/// Lines of agent::kTerminal go to the first interactive agent of the box.
class Supervisor : public agent::Agent {
 public:
  bool needs_store() const final { return true; }
  /// For node::Hosted::attach.
  virtual void attach(agent::Platform& platform) = 0;

  virtual Calls& calls() = 0;
  /// Until the box has joined a grid, it has only the `spec` of the local file.
  virtual const Layout& layout() const = 0;
  /// With this box's own, once it has started. The counters of its own groups are up to 200 ms old.
  /// Those of other groups are as old as the last request_progress().
  virtual const Reports& reports() const = 0;
  /// A copy in which this box's own counters are current.
  virtual Reports refreshed_reports() = 0;
  /// Asks the peers for the counters that their reports have left out.
  virtual void request_progress() = 0;
  virtual std::map<GroupId, GroupMetrics> metrics() const = 0;
  /// Returns the reads of this box's clients that GroupMetrics::reads of the leader lacks, because
  /// it counts a joined call once.
  virtual std::map<GroupId, std::uint64_t> joined_reads() const = 0;
  /// For the simulator. Null unless the group's leader is here.
  virtual Term* term(GroupId group) = 0;

  /// Call it in each turn before shut_down(), until it returns true. Meanwhile the box starts no
  /// task, lets others take over what it leads, and finishes its running tasks, for at most their
  /// drain time (replication/cluster/layout/relay.hpp). It serves calls as usual.
  virtual bool drain() = 0;
  /// Begins a planned exit. Other boxes take over what this one leads, the log slots that it has
  /// applied become durable, and open calls get their results. After kShutdownTimeout it stops
  /// waiting, and the remaining calls fail. Callers should accept no more requests. `has_requests`
  /// may be empty, and tells whether they still hold some.
  virtual void shut_down(std::function<bool()> has_requests) = 0;
  /// The shutdown is complete, and every call has its result.
  virtual bool may_exit() const = 0;
  static constexpr base::Duration kShutdownTimeout = std::chrono::milliseconds(700);

  struct Capture {
    Image image;
    Coverage coverage;
  };
  /// On the group's leader: a linearizable image, or nullopt if this box does not lead.
  virtual void backup(GroupId group, std::function<void(std::optional<Capture>)> done) = 0;
  /// Frees the values of an abandoned image over several turns.
  virtual void release(base::PieceStream values) = 0;
  /// Removes from this box's disk all data that was deleted before the first call with this token.
  /// Repeat the call until the purge has ended.
  virtual PurgeStatus purge(std::uint64_t token) = 0;

  // Requests to the leader of the controller group. Each returns the reasons for a refusal. An
  // empty result promises nothing: repeat the request, at the current leader, until the layout
  // shows `token` (random, not 0) or `aborted`. If the controller is_lost(), send the request to
  // the box with the lowest number, which rebuilds it.
  using Refusal = std::vector<std::string>;
  /// `seen` is the version that the operator has compared the file with.
  virtual Refusal apply(const Spec& target, Version seen, bool delete_data, std::uint64_t token,
                        bool rebalance) = 0;
  virtual Refusal abort() = 0;
  /// Lets a paused application run. The layout then shows that, and no token.
  virtual Refusal resume(const std::string& agent) = 0;
  /// Raises the level of the grid.
  virtual Refusal upgrade(Level level, std::uint64_t token) = 0;
  /// Replaces the data of all these agents, or of none. The shards of each must cover each slot
  /// once. The change aborts if a founder lacks its images when it learns of the change. Without
  /// `delete_data`, it also aborts if an agent has been used by the time that it stops.
  virtual Refusal restore_staged(const RestoredShards& shards, bool delete_data,
                                 std::uint64_t token) = 0;
  /// Does the same with this box as the founder of all shards, and stages their images.
  virtual Refusal restore(const AgentImages& data, bool delete_data, std::uint64_t token) = 0;
  Refusal restore(const std::string& agent, const std::vector<Image>& shards, bool delete_data,
                  std::uint64_t token) {
    return restore(AgentImages{{agent, shards}}, delete_data, token);
  }

  /// Gives a founder its images for the restore with this token. The box keeps them in memory until
  /// that restore begins, or until unstage(). A token must always stand for the same data.
  virtual Refusal stage(const RestoredShards& shards, AgentImages own, std::uint64_t token) = 0;
  virtual void unstage(std::uint64_t token) = 0;
};

std::unique_ptr<Supervisor> make_supervisor(Settings settings);

/// Reads a stream from the store of a box that is not running.
using ReadStream = std::function<agent::Recovery(agent::StreamId)>;

/// Its `grid` is 0 if the box has not joined one.
Layout stored_layout(const ReadStream& read);

/// Starts the agent from each image, as a restore would. Returns the failure, if any.
std::string rehearse_start(const Spec& spec, const std::string& agent,
                           const std::vector<Image>& images, const FindKind& find_kind,
                           const LoadImage& load = std::identity());

}  // namespace ovid::cluster
