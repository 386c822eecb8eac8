#pragma once

// The files from which this process has the code of an agent, wherever they are.

#include <map>
#include <string>

#include "ovid/app/agent_kinds.hpp"

namespace ovid::workers {

/// Contents by absolute path.
using CodeFiles = std::map<std::string, std::string>;

/// A second base class of an app::KindLoader that runs the code itself, and so knows its files.
class CodeFileSource {
 public:
  virtual ~CodeFileSource() = default;
  /// Returns nothing if the type has not been loaded.
  virtual CodeFiles loaded_files(const std::string& type) const = 0;
};

/// Returns nothing for code that is part of this program, or that does not load.
CodeFiles code_files_of(const app::AgentKinds& kinds, const std::string& type);

}  // namespace ovid::workers
