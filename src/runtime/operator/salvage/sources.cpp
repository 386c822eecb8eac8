#include "runtime/operator/salvage/sources.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "replication/cluster/box/offline_box.hpp"
#include "runtime/operator/salvage/shard.hpp"

namespace ovid::salvage {
namespace {

cluster::SlotSet common_slots(const cluster::SlotSet& left, const cluster::SlotSet& right) {
  return cluster::without(left, cluster::without(left, right));
}

/// A slot has one owner under each version of the layout, and each owner begins with all that the
/// one before had. So the shard that served it under the latest version has the latest data.
void keep_latest_claims(std::vector<Shard>& shards) {
  struct Claim {
    std::tuple<cluster::Version, bool, bool> rank;
    Shard* shard;
    cluster::SlotSet slots;
  };
  std::vector<Claim> claims;
  for (Shard& each : shards) {
    const cluster::SlotSet held = std::exchange(each.image.slots, {});
    const bool is_whole = !each.report.has_losses();
    claims.push_back({{each.version, true, is_whole}, &each, common_slots(held, each.served)});
    claims.push_back({{each.version, false, is_whole}, &each, cluster::without(held, each.served)});
  }
  std::ranges::stable_sort(claims, std::greater(), &Claim::rank);
  cluster::SlotSet unclaimed(1);
  for (const Claim& claim : claims) {
    for (const agent::SlotRange slots : common_slots(claim.slots, unclaimed))
      claim.shard->image.slots = cluster::with(claim.shard->image.slots, slots);
    unclaimed = cluster::without(unclaimed, claim.slots);
  }
}

/// The groups of one agent in one grid.
class AgentGroups {
 public:
  AgentGroups(const GridRecords& grid, const Request& request, SalvagedAgent& result)
      : grid_(grid), request_(request), result_(result) {
    for (const cluster::Version version : grid.stored)
      if (grid.layouts.at(version).spec.agents.contains(request.agent))
        latest_ = grid.layouts.at(version);
    know_type(latest_);
    for (const auto& [id, records] : grid.groups) {
      const bool is_listed = latest_.groups.contains(id);
      if (!is_listed && records.snapshots.empty()) continue;
      const cluster::Layout& layout = is_listed ? latest_ : records.snapshots[0].header.layout;
      const cluster::GroupPlan& plan = layout.groups.at(id);
      if (plan.agent != request.agent) continue;
      if (!is_listed && latest_.grid != 0 && plan.created <= latest_.version) {
        retire(plan.slots);
        continue;
      }
      know_type(layout);
      names_[id] = layout.group_name(id);
    }
  }

  std::set<std::uint64_t> calls() const {
    std::set<std::uint64_t> all;
    for (const auto& [id, name] : names_) all.merge(logged_calls(grid_.groups.at(id)));
    return all;
  }

  std::vector<Shard> rebuild() {
    cluster::OfflineBox box({}, request_.find_kind);
    box.quarantine.open(request_.progress);
    std::vector<Shard> shards;
    cluster::Version replaced_before = 0;
    for (const auto& [id, name] : names_) {
      std::optional<Shard> shard =
          rebuild_shard({box, grid_, id, name, request_.skips, request_.cross_checks});
      if (!shard) {
        result_.report.warnings.push_back(name + ": no replica has a usable snapshot");
        continue;
      }
      if (latest_.groups.contains(id) && latest_.version >= shard->version)
        shard->plan = latest_.groups.at(id);
      if (shard->plan.restored) continue;  // it has never served
      if (shard->plan.founders.empty())    // a restore has created it
        replaced_before = std::max(replaced_before, shard->plan.created);
      shards.push_back(*std::move(shard));
    }
    std::erase_if(shards, [&](const Shard& each) {
      if (each.plan.created < replaced_before) retire(each.image.slots);
      return each.plan.created < replaced_before;
    });
    keep_latest_claims(shards);
    collect_partial_imports(shards);
    return shards;
  }

 private:
  void know_type(const cluster::Layout& layout) {
    const auto found = layout.spec.agents.find(request_.agent);
    if (found == layout.spec.agents.end()) return;
    if (!result_.type.empty() && result_.type != found->second.type)
      throw std::runtime_error("the directories hold agents of different types");
    result_.type = found->second.type;
  }

  /// The latest come first.
  void collect_partial_imports(std::vector<Shard>& shards) {
    std::multimap<cluster::Version, cluster::Image, std::greater<>> ranked;
    for (Shard& each : shards)
      if (each.partial_import) ranked.emplace(each.version, *std::move(each.partial_import));
    for (auto& [version, image] : ranked) result_.partial_imports.push_back(std::move(image));
  }

  void retire(const cluster::SlotSet& slots) {
    for (const agent::SlotRange each : slots)
      result_.retired = cluster::with(result_.retired, each);
  }

  const GridRecords& grid_;
  const Request& request_;
  SalvagedAgent& result_;
  cluster::Layout latest_;  // The latest layout with the agent; empty if all are lost.
  std::map<cluster::GroupId, std::string> names_;
};

/// Before anything is executed, because the call that was meant may never end.
void require_calls(std::span<const AgentGroups> grids, const Request& request,
                   const std::string& type) {
  const cluster::Kind* kind = request.find_kind(type);
  if (!kind || !kind->is_store) throw std::runtime_error("only calls to a kvs can be left out");
  std::set<std::uint64_t> logged;
  for (const AgentGroups& groups : grids) logged.merge(groups.calls());
  for (const std::uint64_t name : request.skips)
    if (!logged.contains(name))
      throw std::runtime_error(
          fmt::format("the log of {} has no call {:016x}", request.agent, name));
}

}  // namespace

SalvagedAgent salvage_agent(std::span<const Directory> directories, const Request& request) {
  SalvagedAgent result;
  const std::vector<GridRecords> records = sort_records(directories, result.report);
  if (records.size() > 1)
    result.report.warnings.emplace_back(
        "the directories belong to different grids; using the first, and the others only for the "
        "hash slots that it lacks");
  std::vector<AgentGroups> grids;
  for (const GridRecords& grid : records) grids.emplace_back(grid, request, result);
  if (!request.skips.empty() && !result.type.empty()) require_calls(grids, request, result.type);
  std::set<std::uint64_t> unskipped = request.skips;
  for (AgentGroups& groups : grids) {
    if (missing_slots(result.images).empty()) break;
    for (Shard& shard : groups.rebuild()) {
      for (const std::uint64_t name : shard.skipped) unskipped.erase(name);
      fill_missing_slots(result.images, {std::move(shard.image)});
      result.report.add(shard.report);
    }
  }
  if (!unskipped.empty() && !result.type.empty())
    throw std::runtime_error(fmt::format(
        "call {:016x} cannot be left out: a snapshot has its effects, or its grid is not used",
        *unskipped.begin()));
  std::size_t slots = cluster::count_of(missing_slots(result.images));
  for (const cluster::Image& image : result.images) slots += cluster::count_of(image.slots);
  base::check(slots == agent::kHashSlots, "salvaged images have no slot in common");
  return result;
}

cluster::SlotSet missing_slots(std::span<const cluster::Image> images) {
  cluster::SlotSet missing(1);
  for (const cluster::Image& image : images) missing = cluster::without(missing, image.slots);
  return missing;
}

void fill_missing_slots(std::vector<cluster::Image>& images, std::vector<cluster::Image> more) {
  for (cluster::Image& image : more) {
    image.slots = common_slots(image.slots, missing_slots(images));
    if (!image.slots.empty()) images.push_back(std::move(image));
  }
}

}  // namespace ovid::salvage
