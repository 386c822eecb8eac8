// The members of Box that serve an operator's requests: a backup, or a change of the layout.

#include "replication/cluster/box/box.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/restore_refusal.hpp"
#include "replication/cluster/layout/upgrade.hpp"

namespace ovid::cluster {
namespace {

/// A box knows only its own code.
FounderCode code_known_to(const Context& box) {
  return [&box](BoxNumber founder, const std::string& agent) -> std::optional<Kind> {
    if (founder != box.self) return std::nullopt;
    return *box.settings.find_kind(box.latest.spec.agents.at(agent).type);
  };
}

/// A layout of an earlier release lacks the hosts of the boxes, which a restore needs for
/// placement.
Layout latest_with_hosts(const Context& box) {
  Layout layout = box.latest;
  for (const auto& each : box.settings.spec.hosts)
    if (layout.spec.boxes.contains(each.first)) layout.spec.hosts.insert(each);
  return layout;
}

}  // namespace

void Box::backup(GroupId group, std::function<void(std::optional<Capture>)> done) {
  Term* term = group == latest.controller() ? nullptr : replicas_.term(group);
  if (!term) return done(std::nullopt);
  term->reads().add([this, group, done = std::move(done)](std::optional<Image> image) {
    if (!image) return done(std::nullopt);
    image->time = replicas_.term(group)->timekeeper().estimate();
    done(Capture{*std::move(image), coverage_of(*replicas_.find(group)->layout(), group)});
  });
}

void Box::release(base::PieceStream values) {
  garbage.append(std::move(values));
}

Term* Box::controller(Refusal& refusal) {
  if (!is_lost(latest, up, latest.controller())) return replicas_.term(latest.controller());
  for (const auto& [number, report] : up)
    if (number < self || report.version != latest.version) return nullptr;
  refusal = rebuild_objections(latest, up);
  if (refusal.empty()) fallback_layout_ = replace_controller(latest, up);
  return nullptr;
}

Box::Refusal Box::apply(const Spec& target, Version seen, bool delete_data, std::uint64_t token,
                        bool rebalance) {
  Refusal refusal;
  Term* term = controller(refusal);
  if (!term || latest.token == token || seen > latest.version) return refusal;
  // The command of an earlier release sends no hosts.
  Spec located = target;
  if (located.hosts.empty()) located.hosts = latest_with_hosts(*this).spec.hosts;
  Change change = plan_change(latest, std::move(located), rebalance);
  refusal = objections(latest, change, up, delete_data);
  if (const std::string missing = missing_type(target); !missing.empty())
    refusal.push_back(missing);
  const bool was_rebuilt = latest.groups.at(latest.controller()).created == latest.version;
  if (refusal.empty() && seen != latest.version && !was_rebuilt)
    refusal.emplace_back("the grid has changed meanwhile; run the command again");
  if (refusal.empty()) term->configure(begin_change(latest, std::move(change), token));
  return refusal;
}

Box::Refusal Box::abort() {
  Refusal refusal;
  Term* term = controller(refusal);
  if (!term || latest.aborted) return refusal;
  if (!latest.change) return {"no change is running"};
  term->configure(abort_change(latest));
  return {};
}

Box::Refusal Box::resume(const std::string& agent) {
  Refusal refusal;
  Term* term = controller(refusal);
  if (term && latest.change) return {kChangeRunning};
  if (term) term->configure(resumed(latest, agent));
  return refusal;
}

Box::Refusal Box::upgrade(Level level, std::uint64_t token) {
  if (is_lost(latest, up, latest.controller()))
    return {"the controller has lost its data; rebuild it with `ovid apply` first"};
  Term* term = replicas_.term(latest.controller());
  if (!term || latest.token == token) return {};
  Refusal refusal = upgrade_objections(latest, up, level);
  if (refusal.empty()) term->configure(begin_upgrade(latest_with_hosts(*this), level, token));
  return refusal;
}

Box::Refusal Box::stage(const RestoredShards& shards, AgentImages own, std::uint64_t token) {
  if (latest.token == token) return {};
  const Layout layout = latest_with_hosts(*this);
  if (const base::Error error = founding_refusal(layout, up, shards, code_known_to(*this)))
    return {error.text()};
  replicas_.stage(token, std::move(own));
  return {};
}

Box::Refusal Box::restore_staged(const RestoredShards& shards, bool delete_data,
                                 std::uint64_t token) {
  Refusal refusal;
  Term* term = controller(refusal);
  if (!term || latest.token == token || (latest.change && latest.aborted)) return refusal;
  const Layout layout = latest_with_hosts(*this);
  if (const base::Error error = restore_refusal(layout, up, shards)) return {error.text()};
  const std::optional<base::Duration> wall = clocks.earliest_wall();
  if (!wall) return {};
  Layout next = begin_restore(layout, up, shards, delete_data, token);
  next.change->restored_at = *wall;
  term->configure(next);
  return {};
}

Box::Refusal Box::restore(const AgentImages& data, bool delete_data, std::uint64_t token) {
  const RestoredShards shards = shards_of(data, self);
  Refusal refusal;
  if (!controller(refusal)) return refusal;
  if (!latest.change) refusal = stage(shards, data, token);
  return refusal.empty() ? restore_staged(shards, delete_data, token) : refusal;
}

}  // namespace ovid::cluster
