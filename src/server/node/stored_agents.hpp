#pragma once
// A store that is not open, seen as the data of named agents ("kvs_replica-300"). On disk a value
// belongs to a place, and the store's identity lists the names in the order of their places.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/contents.hpp"
#include "drivers/disk/folder.hpp"

namespace ovid::app {

/// The agent at place 1 in every box of a service.
inline constexpr const char* kSupervisorName = "supervisor";
/// Such a store holds the streams of the supervisor instead of named agents.
bool is_service_store(const store::Identity& identity);

struct StoredAgent {
  std::string name;
  store::AgentValues values{};  ///< views into a LoadedStore
};

struct LoadedStore {
  std::string path;
  std::vector<disk::FileBytes> files;
  store::Contents contents{};
  std::vector<StoredAgent> agents{};  ///< by place, including those without values

  /// Empty if the store does not list the agent.
  store::AgentValues values_of(const std::string& agent) const;
};

/// The subdirectories of a data directory that contain a store, or cannot be read: those of nodes
/// by id, then those of boxes by name, including SERVICE/BOX.
std::vector<std::string> stores_in(const std::string& data);
/// Reads only the last header and needs no lock. Empty if there is no readable store.
store::Identity peek_identity(const std::string& path);
std::vector<std::string> agent_names(const store::Identity& identity);
/// "kvs_replica" for "kvs_replica-300".
std::string_view type_of_agent(std::string_view name);

/// Has no agents if there is no store. Throws base::CannotStart if the store is damaged.
LoadedStore load_store(const disk::Folder& folder);
/// Atomically replaces the store by one of this box with `loaded.agents`. The folder must be
/// locked.
void save_store(const disk::Folder& folder, const LoadedStore& loaded, const std::string& box,
                std::uint64_t salt);

}  // namespace ovid::app
