#pragma once

// The implementation of the supervisor: dispatches events, and does the work of a turn at its end.
// The requests of operators are served in operator_requests.cpp.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "replication/cluster/box/disk_monitor.hpp"
#include "replication/cluster/box/generations.hpp"
#include "replication/cluster/box/peers.hpp"
#include "replication/cluster/box/purger.hpp"
#include "replication/cluster/box/relays.hpp"
#include "replication/cluster/box/replicas.hpp"
#include "replication/cluster/box/router.hpp"
#include "replication/cluster/box/supervisor.hpp"

namespace ovid::cluster {

class Box final : public Supervisor, private Context {
 public:
  Box(Settings given, DiskSpace space);

  void step(const agent::Event& event, agent::Effects& effects) override;
  void attach(agent::Platform& node) override { platform = &node; }
  Calls& calls() override { return router_; }
  const Layout& layout() const override { return latest; }
  const Reports& reports() const override { return up; }
  Reports refreshed_reports() override;
  void request_progress() override;
  std::map<GroupId, GroupMetrics> metrics() const override;
  std::map<GroupId, std::uint64_t> joined_reads() const override { return router_.joined_reads(); }
  Term* term(GroupId group) override { return replicas_.term(group); }
  bool drain() override;
  void shut_down(std::function<bool()> has_requests) override;
  bool may_exit() const override { return may_exit_; }
  void backup(GroupId group, std::function<void(std::optional<Capture>)> done) override;
  void release(base::PieceStream values) override;
  PurgeStatus purge(std::uint64_t token) override { return purger_.request(token); }
  Refusal apply(const Spec& target, Version seen, bool delete_data, std::uint64_t token,
                bool rebalance) override;
  Refusal abort() override;
  Refusal resume(const std::string& agent) override;
  Refusal upgrade(Level level, std::uint64_t token) override;
  Refusal restore(const AgentImages& data, bool delete_data, std::uint64_t token) override;
  Refusal stage(const RestoredShards& shards, AgentImages own, std::uint64_t token) override;
  void unstage(std::uint64_t token) override { replicas_.unstage(token); }
  Refusal restore_staged(const RestoredShards& shards, bool delete_data,
                         std::uint64_t token) override;

 private:
  struct Held {
    Barrier writes;
    BoxNumber to;
    std::string message;
  };

  void post(BoxNumber to, std::string message) override;
  void post_durably(BoxNumber to, std::string message) override;
  void post_results(BoxNumber to, Message&& results) override;
  void perform(agent::Effect effect) override;
  void count_state(std::string_view name) override { effects_->count_state(name); }

  void start(const agent::Start& start);
  void receive(BoxNumber from, std::string_view text);
  void warn_of_malformed(BoxNumber from);
  void receive_for_group(BoxNumber from, Message message, std::string_view text);
  void receive_local();
  void adopt(Layout next);
  void update_pledge();
  void warn_of_file();
  std::string missing_type(const Spec& spec) const;
  /// Why an agent that runs here would drop messages after the change; empty if none would.
  std::string removed_route(const Report& own) const;
  void end_turn();
  /// False once there is nothing more to do in this turn.
  bool work(const StoreStamp& stamp);
  void continue_shutdown();
  void tick();
  void watch_disk();
  void read_peer_clocks();
  void review();
  void publish(const StoreStamp& stamp);
  void feed_terminal();
  /// Null unless the controller's leader is here. Asks for a lost controller to be rebuilt.
  Term* controller(Refusal& refusal);

  agent::Effects* effects_ = nullptr;  // during a step
  agent::AgentId place_;
  const std::uint64_t fingerprint_;
  Peers peers_;
  SnapshotRoom room_;
  Replicas replicas_{*this, room_};
  Router router_{*this};
  Relays relays_{*this, replicas_, router_};
  Purger purger_{*this, replicas_, router_, room_};
  DiskMonitor disk_;
  std::optional<Generations> generations_;
  std::deque<std::variant<std::string, Message>> local_;  // messages to this box
  std::deque<Held> held_;
  std::deque<std::string> typed_;  // entries for the interactive agent
  // Decided by this box alone, because there is no controller: at founding, or to rebuild it.
  std::optional<Layout> fallback_layout_;
  Barrier layout_written_;
  // No log has the fallback layout, so no peer may see it before this has passed.
  Barrier fallback_written_;
  Version drained_ = 0;
  bool needs_review_ = true;
  bool needs_report_ = true;
  std::string obstacle_;                                 // to founding, as last logged
  std::map<std::string, std::string> script_obstacles_;  // under the latest layout
  int ticks_ = 0;
  base::Time tick_at_{};
  base::Time wake_at_ = base::kNever;
  std::function<bool()> has_requests_;
  base::Time draining_since_ = base::kNever;
  base::Time shutdown_until_ = base::kNever;  // set during the first phase of a shutdown
  Barrier applied_at_shutdown_;               // the decisions until then
  bool may_exit_ = false;
};

}  // namespace ovid::cluster
