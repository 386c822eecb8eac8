#include "agents/legacy_json/box/box_data.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/legacy_json/box/placement.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"

namespace ovid::app {
namespace {

std::string as_shell_word(const std::string& word) {
  if (word.find_first_of(" \t\n!\"#$&'()*;<>?[\\]`{|}~") == std::string::npos) return word;
  std::string quoted = "'";
  for (const char each : word) quoted += each == '\'' ? "'\\''" : std::string(1, each);
  return quoted + "'";
}

bool has_route_to(const config::AgentPlan& from, config::PhysicalId to) {
  return std::ranges::any_of(from.routes, [to](const auto& route) {
    return std::ranges::count(route.second, to, &config::Target::agent) > 0;
  });
}

/// The store is not locked, so its box may be writing it. In doubt, there is data.
bool may_hold_data(const std::string& path, const std::string& agent) try {
  return AgentStore{load_store(disk::Folder(path))}.values_of(agent).count() > 0;
} catch (const std::runtime_error&) {
  return true;
}

}  // namespace

BoxData::BoxData(compat::BoxInDirectory box, const std::vector<node::Hosted>& agents, Warn warn)
    : box_(std::move(box)), warn_(std::move(warn)), directories_(box_.stores) {
  const config::Configuration& grid = box_.grid;
  std::erase_if(directories_, [](const std::string& name) {
    const std::size_t colon = name.rfind(':');
    return colon == std::string::npos || !base::numbers::whole<int>(name.substr(colon + 1));
  });
  for (const config::Box& each : grid.boxes) homes_.push_back(each.name);
  for (const std::string& directory : directories_)
    if (const auto owner = box_.find_box(directory);
        owner && std::ranges::count(directories_, homes_[*owner]) == 0)
      homes_[*owner] = directory;
  for (const auto& [id, plan] : grid.agents) ids_[compat::hosted_name(id, plan)] = id;
  for (const node::Hosted& each : agents)
    if (each.agent->needs_store()) stateful_.insert(each.name);
}

void BoxData::adapt(const disk::Folder& folder, const store::Identity& owner, std::uint64_t salt) {
  AgentStore own;  // stays empty if nothing has changed
  if (disk::peek_identity(path()) != owner) {
    own = {load_store(folder)};
    added_ = stateful_;
    for (const StoredAgent& each : own.agents) added_.erase(each.name);
  }
  find_departed(own);
  for (const std::string& directory : directories_)
    if (path_of(directory) != path()) find_elsewhere(directory);
  find_empty_partners(own);
  if (!conflicts_.empty())
    throw base::CannotStart(fmt::format(
        "the data in {} does not match the configuration. If it belongs to another service, use a "
        "separate directory: --data DIR (ovid grid FILE -- --data DIR). Otherwise:\n  {}",
        box_.data, fmt::join(conflicts_, "\n  ")));
  if (own.store.files.empty()) return;
  std::vector<StoredAgent> agents;
  for (const std::string& name : agent_names(owner)) agents.push_back({name, own.values_of(name)});
  own.agents = std::move(agents);
  save_store(folder, own, owner.grid, salt);
}

void BoxData::warn_of_unused_data() {
  try {
    if (!disk::peek_identity(path()).agents.empty())
      find_departed({load_store(disk::Folder(path()))});
  } catch (const std::runtime_error& error) {
    warn_(error.what());
  }
  for (const std::string& each : conflicts_) warn_(each);
}

/// Data in this box's store whose agent was moved, renumbered or removed.
void BoxData::find_departed(const AgentStore& own) {
  const std::string& home = homes_[box_.box];
  for (const auto& [agent, values] : own.agents) {
    if (values.count() == 0 || is_at_home(home, agent)) continue;
    std::string advice = "which is no longer configured. To set it aside";
    std::string target = fmt::format("{}.retired/{}", home, agent);
    if (const auto id = ids_.find(agent); id != ids_.end()) {
      advice = "which is now in another box. To move it (then copy it, if that box is remote)";
      target = fmt::format("{}/{}", homes_[box_.grid.agents.at(id->second).box], agent);
    } else if (const std::string successor = take_added_like(agent); !successor.empty()) {
      advice = "which is no longer configured. If it was renumbered";
      target = fmt::format("{}/{}", home, successor);
    }
    conflicts_.push_back(
        fmt::format("{} holds data of {}, {}: {}", path(), agent, advice,
                    command({"--move", fmt::format("{}/{}", home, agent), "--to", target})));
  }
}

/// Data in another store that the configuration does not use, and that may be this box's.
void BoxData::find_elsewhere(const std::string& directory) {
  for (const std::string& agent : agent_names(disk::peek_identity(path_of(directory)))) {
    const bool is_ours = stateful_.contains(agent);
    const bool may_be_renumbered =
        !ids_.contains(agent) &&
        std::ranges::count(added_, type_of_agent(agent), type_of_agent) > 0;
    if (!(is_ours || may_be_renumbered) || !may_hold_data(path_of(directory), agent)) continue;
    // With another address and another id, it is more likely the data of another service.
    const bool is_conflict =
        is_ours ? added_.erase(agent) > 0 : std::ranges::count(homes_, directory) > 0;
    const std::string heir =
        is_ours ? agent : *std::ranges::find(added_, type_of_agent(agent), type_of_agent);
    const std::string text =
        fmt::format("{} holds data of {} that this configuration does not use. To use it here: {}",
                    path_of(directory), agent,
                    command({"--move", fmt::format("{}/{}", directory, agent), "--to",
                             fmt::format("{}/{}", homes_[box_.box], heir)}));
    if (is_conflict) {
      added_.erase(heir);
      conflicts_.push_back(text);
    } else {
      warn_(text);
    }
  }
}

/// Agents that exchange messages may depend on each other's state: a replica discards the log
/// entries that its service has applied, so an empty service beside it has lost them.
void BoxData::find_empty_partners(const AgentStore& own) {
  const auto& plans = box_.grid.agents;
  for (const std::string& agent : added_) {
    const config::PhysicalId id = ids_.at(agent);
    const auto partner = std::ranges::find_if(own.agents, [&](const StoredAgent& each) {
      if (each.values.count() == 0 || !ids_.contains(each.name)) return false;
      const config::PhysicalId other = ids_.at(each.name);
      return has_route_to(plans.at(other), id) || has_route_to(plans.at(id), other);
    });
    if (partner == own.agents.end()) continue;
    conflicts_.push_back(
        fmt::format("{} would start empty, but is connected to {}, which has data. Undo the edit "
                    "if they are a replica and its service. If their data is independent: {}",
                    agent, partner->name,
                    command({"--create", fmt::format("{}/{}", homes_[box_.box], agent)})));
  }
}

/// An added agent of the same type; empty if there is none.
std::string BoxData::take_added_like(const std::string& agent) {
  const auto found = std::ranges::find(added_, type_of_agent(agent), type_of_agent);
  return found == added_.end() ? "" : added_.extract(found).value();
}

bool BoxData::is_at_home(const std::string& directory, const std::string& agent) const {
  const auto id = ids_.find(agent);
  return id != ids_.end() && homes_[box_.grid.agents.at(id->second).box] == directory;
}

std::string BoxData::path_of(const std::string& directory) const {
  return box_.data + "/" + directory;
}

std::string BoxData::command(const std::vector<std::string>& arguments) const {
  std::string line = as_shell_word(program_invocation_name) + " data " + as_shell_word(box_.data);
  for (const std::string& each : arguments) line += " " + as_shell_word(each);
  return line;
}

}  // namespace ovid::app
