#pragma once
// A store that is not open, seen as the data of named agents ("kvs_replica-300"). On disk a value
// belongs to a place, and the store's identity lists the names in the order of their places.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "platform/disk/loaded_store.hpp"

namespace ovid::app {

struct StoredAgent {
  std::string name;
  store::AgentValues values{};  ///< views into a LoadedStore
};

/// By place, including those without values.
std::vector<StoredAgent> agents_in(const disk::LoadedStore& loaded);

struct AgentStore {
  disk::LoadedStore store;
  std::vector<StoredAgent> agents = agents_in(store);

  /// Empty if the store does not list the agent.
  store::AgentValues values_of(const std::string& agent) const;
};

std::vector<std::string> agent_names(const store::Identity& identity);
/// "kvs_replica" for "kvs_replica-300".
std::string_view type_of_agent(std::string_view name);

/// Atomically replaces the store by one of this box with `loaded.agents`. The folder must be
/// locked.
void save_store(const disk::Folder& folder, const AgentStore& loaded, const std::string& box,
                std::uint64_t salt);

}  // namespace ovid::app
