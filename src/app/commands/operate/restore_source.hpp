#pragma once

// Reads the data that `ovid restore` installs: a backup, the directories of surviving boxes, or the
// store of a JSON configuration.

#include "app/commands/operate/backup_file.hpp"
#include "app/commands/operate/operator_commands.hpp"

namespace ovid::app {

/// The images cover every hash slot once. Says on standard error what the source is and what it may
/// lack. Throws base::CannotStart or std::system_error.
Backup read_restore_source(const OperatorOptions& options);

/// Throws base::CannotStart unless the service file gives the agent the type of the data.
void require_target_type(const Backup& backup, const OperatorOptions& options);

/// Returns the code of the agent that is to be restored, if that is an application of this type.
std::shared_ptr<entities::Application> target_application(const std::string& type,
                                                          const OperatorOptions& options);

}  // namespace ovid::app
