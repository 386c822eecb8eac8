#include "replication/config/type_reader.hpp"

#include <algorithm>
#include <cstdint>
#include <stdexcept>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "replication/config/type_advice.hpp"

namespace ovid::config {
namespace {

std::string names_of(std::span<const AgentType> types) {
  std::vector<std::string> names;
  for (const AgentType& each : types) {
    if (!each.built) continue;
    names.push_back(each.name);
    names.insert(names.end(), each.aliases.begin(), each.aliases.end());
  }
  if (std::ranges::any_of(types, [](const AgentType& each) { return each.load != nullptr; }))
    names.insert(names.end(),
                 {R"("python:module.Class")", R"("worker:program")", R"("exec:./program")"});
  return names.empty() ? "none" : either_of(names);
}

}  // namespace

const AgentType* find_type(std::span<const AgentType> types, const std::string& name) {
  for (const AgentType& each : types)
    if (each.load && name.starts_with(each.name)) return &each.load(name);
  const auto found = std::find_if(types.begin(), types.end(), [&name](const AgentType& each) {
    return each.name == name ||
           std::find(each.aliases.begin(), each.aliases.end(), name) != each.aliases.end();
  });
  return found == types.end() ? nullptr : &*found;
}

const AgentType* read_type(std::span<const AgentType> types, const Json& agent, const Json* type,
                           Complaints& complaints) {
  const AgentType* found = nullptr;
  if (type) {
    try {
      found = find_type(types, type->text);
    } catch (const std::runtime_error& error) {
      complaints.add(type->line, "type", base::on_one_line(error.what()), type_advice(type->text));
      return nullptr;
    }
  }
  if (found && found->built) return found;
  if (!type)
    complaints.add(agent.line, "type", "missing", names_of(types));
  else if (type->kind != Json::Kind::Text)
    complaints.add_unfit(*type, "type", names_of(types));
  else if (type->text.starts_with("python:"))
    complaints.add(type->line, "type",
                   "this program cannot run Python agents: use an `ovid` that has the feature "
                   "`python`, from ./demo or from a wheel (docs/start/install.md)",
                   "");
  else if (const std::string meant = type_advice(type->text); !meant.empty())
    complaints.add(type->line, "type", "unknown type " + base::shown(type->text), meant);
  else
    complaints.add(
        type->line, "type",
        (found ? "known type, not in this build: " : "unknown type ") + base::shown(type->text),
        names_of(types));
  return nullptr;
}

std::vector<RequiredRoute> required_routes(const AgentType& type, const Attributes& attributes) {
  std::vector<RequiredRoute> routes;
  for (const VirtualId id : type.destinations) routes.push_back({id, "routes"});
  for (const AttributeRule& rule : type.attributes)
    if (rule.kind == AttributeKind::Destinations && attributes.has(rule.name))
      for (const std::int64_t id : attributes.numbers(rule.name))
        routes.push_back({{static_cast<std::uint16_t>(id)}, "attrs." + rule.name});
  return routes;
}

void check_counts(const AgentType& type, const AgentPlan& plan, const Json& attrs,
                  Complaints& complaints) {
  for (const AttributeRule& rule : type.attributes) {
    const auto route = rule.agents_of ? plan.routes.find(*rule.agents_of) : plan.routes.end();
    if (route == plan.routes.end() || !plan.attributes.has(rule.name)) continue;
    const std::int64_t said = plan.attributes.number(rule.name);
    const std::size_t routed = route->second.size();
    if (said != static_cast<std::int64_t>(routed))
      complaints.add(attrs.line, "attrs." + rule.name,
                     fmt::format("{} is not the number of agents that {} stands for", said,
                                 rule.agents_of->value),
                     std::to_string(routed));
  }
}

}  // namespace ovid::config
