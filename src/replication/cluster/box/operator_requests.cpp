// The members of Box that serve an operator's requests: a backup, or a change of the layout.

#include "replication/cluster/box/box.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/restore_refusal.hpp"
#include "replication/cluster/layout/upgrade.hpp"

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
  for (const auto& [number, report] : up)
    if (number < self || report.version != latest.version) return nullptr;
  refusal = rebuild_objections(latest, up);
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
  if (refusal.empty()) term->configure(begin_upgrade(latest, level, token));
  return refusal;
}

Box::Refusal Box::restore(const AgentImages& data, bool delete_data, std::uint64_t token) {
  Refusal refusal;
  Term* term = controller(refusal);
  if (!term || latest.token == token || (latest.change && latest.aborted)) return refusal;
  const auto own_code = [this](const std::string& agent) {
    return settings.find_kind(latest.spec.agents.at(agent).type);
  };
  if (std::string why = restore_refusal(latest, up, data, self, own_code); !why.empty())
    return {why};
  // An agent starts before its group has a majority of clocks. The start of a keyed agent needs no
  // date, and its group would count its age from this one.
  const std::optional<base::Duration> wall = clocks.earliest_wall();
  if (!wall) return {};
  AgentImages dated = data;
  for (auto& [agent, images] : dated)
    for (Image& image : images)
      if (image.time.unix_time == base::Duration() &&
          latest.spec.agents.at(agent).logging != Logging::Keyed)
        image.time.unix_time = *wall;
  const Voters founder{{self, generations_->store()}};
  if (term->configure(begin_restore(latest, data, founder, delete_data, token)))
    replicas_.stage(token, std::move(dated));
  return {};
}

}  // namespace ovid::cluster
