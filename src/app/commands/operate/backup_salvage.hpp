#pragma once

// Reads what is intact of a damaged backup (backup_file.hpp), of any version.

#include <string>
#include <vector>

#include "app/commands/operate/backup_file.hpp"

namespace ovid::app {

/// What an agent can start from if some values of its image are lost.
enum class Remainder { Nothing, Prefix, AnyValues };

struct SalvagedBackup {
  Backup backup;  ///< its header may be empty, and its images need not cover all slots
  std::vector<std::string> losses{};
};

/// Throws std::system_error if the file cannot be opened.
SalvagedBackup salvage_backup(const std::string& path, Remainder remainder);

}  // namespace ovid::app
