#pragma once

// Kinds that are loaded when a file names them, such as "python:tickets.Dispenser".

#include <map>
#include <set>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::app {

/// The code of a loaded type, as it is deployed, watched and compared with the disk.
struct ProgramFiles {
  /// A path is relative to the directory of the code, or absolute if the file is elsewhere.
  std::map<std::string, std::string> contents{};
  std::set<std::string> packages{};  ///< Its imports, apart from its language's library.
  /// A package of the workspace has another place in a release than here. This has the absolute
  /// paths of its files, by their paths in `contents`.
  std::map<std::string, std::string> origins{};

  /// Returns where a file of `contents` is on this machine, in the form of those paths.
  std::string location_of(const std::string& path) const {
    return origins.contains(path) ? origins.at(path) : path;
  }
};

/// Shared by all copies of the program's kinds.
class KindLoader {
 public:
  virtual ~KindLoader() = default;
  /// Later loads look in the directory of this configuration file.
  virtual void search_beside(const std::string& file) = 0;
  /// The agents that it makes from now on run in the simulator. Throws base::CannotStart.
  virtual void begin_simulation() {}
  /// The result is valid while the loader lives. Throws base::CannotStart with the reason.
  virtual const AgentKind& load(const std::string& type) = 0;
  /// Returns nothing unless the type has been loaded.
  virtual ProgramFiles files_of(const std::string& /*type*/) const { return {}; }
  /// Called when a command cannot use its file, before it has had any effect. If load() failed only
  /// because another program has the kind, that program replaces this process.
  virtual void hand_over_if_needed() {}
  /// Replaces this process with the language's interpreter, if there is one, in an environment in
  /// which it can import Ovid's package.
  virtual void exec_interpreter(const std::vector<std::string>& /*arguments*/) const {}
};

/// Null if this type is not loaded on demand.
inline KindLoader* loader_of(const AgentKinds& kinds, const std::string& type) {
  for (const AgentKind& kind : kinds)
    if (kind.loader && type.starts_with(kind.type.name)) return kind.loader.get();
  return nullptr;
}

/// An attribute of a loaded agent in a JSON configuration: its id.
inline constexpr const char* kLoadedAgentIdAttribute = "ovid.id";

}  // namespace ovid::app
