#pragma once
// `ovid watch`: prints what happens in running nodes, a line an event.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "app/commands/monitor/feed_choice.hpp"

namespace ovid::app {

enum class Colors : std::uint8_t { Auto, Always, Never };

struct WatchOptions {
  FeedChoice feeds;
  /// Prefixes of kinds, to which the three flags add. With none: all but the frequent kinds.
  std::vector<std::string> kinds;
  bool messages = false;
  bool heartbeats = false;
  bool sockets = false;
  std::string peer{};  ///< a node id or a box name; empty: any
  std::string text{};  ///< only lines that contain it
  bool json = false;
  Colors colors = Colors::Auto;
  std::chrono::milliseconds longest = std::chrono::milliseconds::max();
  int count = 0;  ///< events; 0: no end
};

void declare_watch(CLI::App& watch, WatchOptions& options);
/// Sets what was not given from environment variables. Call complete_feeds() first.
void complete_watch(const CLI::App& watch, const Surroundings& surroundings, WatchOptions& options);

/// Listens until it has printed so many events, or for so long. Exit status 0, or 1 if there was
/// nothing to listen to.
int run_watch(const WatchOptions& options);

}  // namespace ovid::app
