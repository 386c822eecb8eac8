#pragma once
// `ovid top`: the whole grid on one screen.

#include "app/commands/monitor/feed_choice.hpp"

namespace ovid::app {

struct TopOptions {
  FeedChoice feeds;
  bool once = false;  ///< print one table; needs no terminal
};

void declare_top(CLI::App& top, TopOptions& options);

/// Exit status 0, or 1 if no node could be listened to.
int run_top(const TopOptions& options);

}  // namespace ovid::app
