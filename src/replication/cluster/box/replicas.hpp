#pragma once

// The replicas that one box hosts, created and deleted as the layout says.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "replication/cluster/replica/replica.hpp"

namespace ovid::cluster {

class Replicas {
 public:
  Replicas(Context& box, SnapshotRoom& room) : box_(box), room_(room) {}

  /// During Start.
  void recover();
  /// Follows the latest layout. `before` is the version that this store had until now.
  void update(Version before, std::uint64_t store);
  /// Keeps the images from which this box founds groups in the change with this token.
  void stage(std::uint64_t token, AgentImages data) { staged_[token] = std::move(data); }
  void unstage(std::uint64_t token) { staged_.erase(token); }

  /// Applies slots that had to wait, until the turn has used its budget. The replica that exhausts
  /// it goes last in the next turn. It also frees some garbage. False if there was no such work.
  bool apply_backlogs();

  Replica* find(GroupId group);
  /// Null unless the group's leader is here.
  Term* term(GroupId group);
  std::map<GroupId, Replica>& all() { return replicas_; }
  const std::map<GroupId, Replica>& all() const { return replicas_; }

 private:
  Replica& create(GroupId group, ReplicaId id);
  std::optional<Image> take_first_image(const GroupPlan& plan);

  Context& box_;
  SnapshotRoom& room_;
  std::map<GroupId, Replica> replicas_;
  std::map<std::uint64_t, AgentImages> staged_;  // by token
  GroupId last_to_apply_ = 0;
};

}  // namespace ovid::cluster
