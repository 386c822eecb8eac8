#pragma once

// The commands that both `ovid` and `ovid-labs` have. Each borrows the surroundings.

#include "app/commands/monitor/feed_choice.hpp"
#include "platform/cli/commands.hpp"

namespace ovid::app {

/// The options of these two commands are NodeOptions.
Command node_command(const Surroundings& surroundings);
Command chat_command(const Surroundings& surroundings);
/// The options of this command are WatchOptions.
Command watch_command(const Surroundings& surroundings, FeedFileReader read_file);

}  // namespace ovid::app
