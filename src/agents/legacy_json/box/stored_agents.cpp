#include "agents/legacy_json/box/stored_agents.hpp"

#include <algorithm>
#include <utility>

#include "core/base/numbers.hpp"
#include "core/store/recovery.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/disk/writer.hpp"

namespace ovid::app {

store::AgentValues AgentStore::values_of(const std::string& agent) const {
  const auto found = std::ranges::find(agents, agent, &StoredAgent::name);
  return found == agents.end() ? store::AgentValues{} : found->values;
}

/// The name of a type may itself contain commas; every name but the chatroom's ends with an id.
std::vector<std::string> agent_names(const store::Identity& identity) {
  std::vector<std::string> names;
  std::string name;
  for (const char each : identity.agents) {
    if (each == ',' && (name == "chatroom" || type_of_agent(name) != name))
      names.push_back(std::exchange(name, {}));
    else
      name += each;
  }
  if (!name.empty()) names.push_back(name);
  return names;
}

std::string_view type_of_agent(std::string_view name) {
  const std::size_t dash = name.rfind('-');
  return base::numbers::whole<std::uint16_t>(name.substr(dash + 1)) ? name.substr(0, dash) : name;
}

std::vector<StoredAgent> agents_in(const disk::LoadedStore& loaded) {
  std::vector<StoredAgent> agents;
  std::uint16_t place = 0;
  for (std::string& name : agent_names(loaded.contents.identity))
    agents.push_back({std::move(name), loaded.contents.values_of({place++})});
  return agents;
}

void save_store(const disk::Folder& folder, const AgentStore& loaded, const std::string& box,
                std::uint64_t salt) {
  store::Identity identity{.grid = box, .nodes = 1, .node = 0, .agents = {}};
  std::map<store::AgentNumber, store::AgentValues> values;
  std::uint16_t place = 0;
  for (const StoredAgent& agent : loaded.agents) {
    identity.agents += (place == 0 ? "" : ",") + agent.name;
    values[{place++}] = agent.values;
  }
  disk::Writer(folder).carry_out(
      store::replace(disk::views_of(loaded.store.files), identity, values, salt));
}

}  // namespace ovid::app
