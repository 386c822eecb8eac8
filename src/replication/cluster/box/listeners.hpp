#pragma once

// Brings the notices of agents to the listeners of one box. The box keeps one request open at the
// leader of each shard that has a watched slot. The leader answers it when there are notices, so an
// idle group sends nothing, and a slow box is not flooded. To stop listening, the box stops asking.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

class Listeners {
 public:
  explicit Listeners(Context& box) : box_(box) {}

  void add(base::ClientId id, std::string agent, Calls::OnNotice on_notice);
  void remove(base::ClientId id) { listeners_.erase(id); }
  /// See Calls::watch.
  void watch(base::ClientId id, std::uint16_t slot);
  void unwatch(base::ClientId id, std::uint16_t slot);

  void receive(const Notices& notices);
  /// After reports or the layout have changed.
  void review();
  /// Sends requests, and tells listeners of gaps and of new leaders.
  void flush();

 private:
  struct Listener {
    std::string agent;
    std::shared_ptr<Calls::OnNotice> on_notice;
    std::map<std::uint16_t, std::size_t> watches{};  // by slot
  };
  struct Stream {
    std::string agent;
    SlotSet slots{};
    SlotSet gained{};  // The listeners have yet to get a Start for these slots.
    base::Time watched_at{};
    std::optional<std::uint64_t> next{};  // nullopt: from wherever the leader is
    std::optional<Leadership> leader{};
    Version leader_version = 0;  // of its layout
    base::Time led_at{};         // when it was last known to have a leader
    std::uint64_t request = 0;   // the open one, at `leader`; 0: none
    Version asked_version = 0;   // leader_version when it was last sent
    base::Time asked_at{};
  };
  struct Followed {
    GroupId first_shard = 0;  // the owner of slot 0
    bool has_gap = false;
    bool has_new_leader = false;
  };

  bool is_watched(const GroupPlan& plan) const;
  void follow_layout();
  void open_streams();
  void tell(const std::string& agent, const Notice& notice);

  Context& box_;
  std::map<base::ClientId, Listener> listeners_;
  std::map<std::string, Followed> agents_;
  std::map<GroupId, Stream> streams_;
  Version followed_ = 0;        // the layout that streams_ reflects
  std::uint64_t revision_ = 0;  // of that layout
  std::uint64_t requests_ = 0;
  bool lacks_streams_ = false;
  bool has_work_ = false;
};

}  // namespace ovid::cluster
