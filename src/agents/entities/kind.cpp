#include "agents/entities/kind.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "agents/entities/host/host.hpp"
#include "agents/entities/requests.hpp"
#include "agents/entities/workload.hpp"

namespace ovid::entities {
namespace {

agent::Scope scope_in(Partition partition, bool read_only) {
  const std::uint16_t slot = slot_of(partition);
  return {.slots = {slot, static_cast<std::uint16_t>(slot + 1)}, .read_only = read_only};
}

agent::Scope scope_of(const Schema& schema, std::string_view text) {
  if (const auto request = parse_request(text)) {
    const auto* visit = std::get_if<Visit>(&*request);
    return scope_in(partition_of(*request), visit && visit->action == Visit::Action::List);
  }
  const auto parsed = parse_call(text);
  const Call* call = std::get_if<Call>(&parsed);
  if (!call) return scope_in(0, true);
  // A method that this code does not know may be a write in the code of the leader.
  const Schema::Type* type = schema.type_named(call->entity.type);
  const Schema::Method* method = type ? type->method_named(call->method) : nullptr;
  return scope_in(partition_of(call->entity.key),
                  method && method->access == Schema::Access::Query);
}

/// No agent may have a route to an application, because it could pose as a relay.
std::vector<config::WiringError> check_isolation(const config::Configuration& grid,
                                                 config::PhysicalId id) {
  if (!grid.is_service())
    return {{"type", "an application needs a service file", "an agent class"}};
  const config::AgentPlan& plan = grid.agents.at(id);
  if (!plan.routes.empty())
    return {{"routes", "an application has no routes or peers", "tasks, to reach other services"}};
  for (const auto& [other, sender] : grid.agents)
    for (const auto& [route, targets] : sender.routes)
      if (std::ranges::count(targets, id, &config::Target::agent) > 0)
        return {{"type", "an application cannot receive messages from " + sender.name,
                 "no route to " + plan.name}};
  return {};
}

}  // namespace

bool passes_pause(std::string_view request) {
  const auto parsed = parse_request(request);
  return parsed && std::holds_alternative<Visit>(*parsed);
}

app::AgentKind kind_of(const std::string& type, std::shared_ptr<Application> application,
                       std::uint32_t version, std::uint32_t code_hash) {
  app::AgentKind kind{
      .type = {.name = type,
               .attributes = Limits::rules(),
               .protocol = type,
               .check_wiring = check_isolation},
      .make = [=](const config::Attributes& attributes) -> std::unique_ptr<agent::Agent> {
        return std::make_unique<Host>(application, version, code_hash, attributes);
      },
      .version = version,
      .code_hash = code_hash};
  kind.traits.volatile_state = false;
  kind.traits.scope = [application](std::string_view text) {
    return scope_of(application->schema(), text);
  };
  kind.calls = [application, version, formats = std::make_shared<std::optional<StringFormats>>()](
                   const app::WorkloadContext& context) {
    return default_workload({application, version, formats, context.random});
  };
  kind.application = std::move(application);
  return kind;
}

cluster::FindKind with_runners(cluster::FindKind find_kind, FindRunner find_runner) {
  return [known = std::make_shared<std::map<std::string, cluster::Kind>>(),
          find_kind = std::move(find_kind),
          find_runner = std::move(find_runner)](const std::string& type) -> const cluster::Kind* {
    if (const auto found = known->find(type); found != known->end()) return &found->second;
    const cluster::Kind* original = find_kind(type);
    if (!original) return nullptr;
    cluster::Kind& kind = known->emplace(type, *original).first->second;
    kind.make = [make = original->make, type, find_runner](const std::string& name,
                                                           const config::Attributes& attributes) {
      std::unique_ptr<agent::Agent> agent = make(name, attributes);
      if (auto* host = dynamic_cast<Host*>(agent.get()))
        host->use(find_runner(name, type, host->application()));
      return agent;
    };
    return &kind;
  };
}

}  // namespace ovid::entities
