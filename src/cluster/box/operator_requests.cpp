// The members of Box that serve an operator's requests: backup, apply, abort, upgrade and restore.

#include <algorithm>

#include "cluster/box/box.hpp"
#include "cluster/layout/agent_versions.hpp"
#include "cluster/layout/controller.hpp"
#include "cluster/layout/planner.hpp"
#include "cluster/layout/scripts.hpp"
#include "cluster/layout/upgrade.hpp"

namespace ovid::cluster {

void Box::backup(GroupId group, std::function<void(std::optional<Capture>)> done) {
  Term* term = group == latest.controller() ? nullptr : replicas_.term(group);
  if (!term) return done(std::nullopt);
  term->reads().add([this, group, done = std::move(done)](std::optional<Image> image) {
    if (!image) return done(std::nullopt);
    image->time = replicas_.term(group)->timekeeper().estimate();
    done(Capture{*std::move(image), coverage_of(*replicas_.find(group)->layout(), group)});
  });
}

Term* Box::controller(Refusal& refusal) {
  if (!is_lost(latest, up, latest.controller())) return replicas_.term(latest.controller());
  for (const auto& [name, number] : latest.spec.boxes) {
    if (!up.contains(number))
      refusal.push_back("the controller has lost its data, and rebuilding it needs box " + name +
                        "; start it, with an empty directory if need be");
    else if (number < self || up.at(number).version != latest.version)
      return nullptr;
  }
  if (refusal.empty()) fallback_layout_ = replace_controller(latest, up);
  return nullptr;
}

Box::Refusal Box::apply(const Spec& target, Version seen, bool delete_data, std::uint64_t token) {
  Refusal refusal;
  Term* term = controller(refusal);
  if (!term || latest.token == token || seen > latest.version) return refusal;
  Change change = plan_change(latest, target);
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

Box::Refusal Box::upgrade(Level level, std::uint64_t token) {
  if (is_lost(latest, up, latest.controller()))
    return {"the controller has lost its data; rebuild it with `ovid apply` first"};
  Term* term = replicas_.term(latest.controller());
  if (!term || latest.token == token) return {};
  Refusal refusal = upgrade_objections(latest, up, level);
  if (refusal.empty()) term->configure(begin_upgrade(latest, level, token));
  return refusal;
}

Box::Refusal Box::restore(const std::string& agent, const std::vector<Image>& shards,
                          bool delete_data, std::uint64_t token) {
  Refusal refusal;
  Term* term = controller(refusal);
  if (!term || latest.token == token || (latest.change && latest.aborted)) return refusal;
  std::vector<SlotSet> slots(shards.size());
  std::ranges::transform(shards, slots.begin(), &Image::slots);
  refusal = objections_to_restore(latest, agent, slots);
  for (const Image& each : shards)
    if (each.level > latest.level) return {data_too_new(each.level, latest.level)};
  if (!refusal.empty()) return refusal;
  const Kind& kind = *settings.find_kind(latest.spec.agents.at(agent).type);
  if (const std::string why = version_refusal(shards, agent, kind); !why.empty())
    return {"box " + settings.box + ": " + why};
  if (const std::string why = missing_route(latest.spec, agent, kind); !why.empty())
    return {"box " + settings.box + " cannot restore: " + why};
  const Layout next =
      begin_restore(latest, agent, slots, {{self, generations_->store()}}, delete_data, token);
  for (const auto& [group, goal] : next.change->goals)
    for (const BoxNumber box : goal.boxes)
      if (goal.agent == agent && !up.contains(box))
        return {"box " + latest.box_name(box) +
                " is down; start it, with an empty directory if need be"};
  if (std::string why = script_objection(next, *next.change, up); !why.empty()) return {why};
  const bool would_switch =
      std::ranges::any_of(shards, [&](const Image& each) { return each.version < kind.version; });
  for (const auto& [group, goal] : next.change->goals) {
    if (!would_switch || goal.agent != agent) continue;
    const std::string why = founder_refusal(latest, up, agent, goal.boxes, kind.version);
    if (!why.empty()) return {"box " + settings.box + " cannot restore: " + why};
  }
  // The agent starts before its group has a majority of clocks.
  const std::optional<base::Duration> wall = clocks.earliest_wall();
  if (!wall) return {};
  std::vector<Image> dated = shards;
  for (Image& image : dated)
    if (image.time.unix_time == base::Duration()) image.time.unix_time = *wall;
  if (term->configure(next)) replicas_.stage(token, std::move(dated));
  return {};
}

}  // namespace ovid::cluster
