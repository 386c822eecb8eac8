#pragma once

// Finds the feeds of the boxes in a service file or a JSON configuration.

#include <string>

#include "app/commands/monitor/feed_choice.hpp"

namespace ovid::app {

/// The FeedFileReader of a program that can read configurations.
void read_feed_file(const std::string& option, const AgentKinds& kinds, FeedChoice& choice);

}  // namespace ovid::app
