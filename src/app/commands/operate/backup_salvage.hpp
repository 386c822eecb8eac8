#pragma once

// Reads what is intact of a damaged backup (backup_file.hpp), of any version.

#include <string>

#include "app/commands/operate/backup_file.hpp"
#include "runtime/operator/salvage/backup_images.hpp"

namespace ovid::app {

/// The header may be empty, and the images need not cover all slots. Throws std::system_error if
/// the file cannot be opened.
Backup salvage_backup(const std::string& path, salvage::Remainder remainder);

}  // namespace ovid::app
