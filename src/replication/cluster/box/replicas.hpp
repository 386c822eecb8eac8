#pragma once

// The replicas that one box hosts, created and deleted as the layout says.

#include <cstdint>
#include <map>
#include <utility>

#include "replication/cluster/replica/replica.hpp"

namespace ovid::cluster {

class Replicas {
 public:
  explicit Replicas(Context& box) : box_(box) {}

  /// During Start.
  void recover();
  /// Follows the latest layout. `before` is the version that this store had until now.
  void update(Version before, std::uint64_t store);
  /// The data for the restored groups of the change with this token.
  void stage(std::uint64_t token, AgentImages data) { staged_ = {token, std::move(data)}; }

  /// Applies slots that had to wait, until the turn has used its budget. The replica that exhausts
  /// it goes last in the next turn. False if no replica had any.
  bool apply_backlogs();

  Replica* find(GroupId group);
  /// Null unless the group's leader is here.
  Term* term(GroupId group);
  std::map<GroupId, Replica>& all() { return replicas_; }
  const std::map<GroupId, Replica>& all() const { return replicas_; }

 private:
  Replica& create(GroupId group, ReplicaId id);

  Context& box_;
  std::map<GroupId, Replica> replicas_;
  std::pair<std::uint64_t, AgentImages> staged_;
  GroupId last_to_apply_ = 0;
};

}  // namespace ovid::cluster
