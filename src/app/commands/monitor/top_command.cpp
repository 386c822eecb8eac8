#include "app/commands/monitor/top_command.hpp"

#include <chrono>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "analysis/feed/overview.hpp"
#include "app/cli/arguments.hpp"
#include "app/cli/results.hpp"
#include "app/commands/monitor/top_screen.hpp"
#include "core/base/cannot_start.hpp"
#include "drivers/net/feed_listener.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

/// Nodes report every second, and rates need two reports.
constexpr auto kOnceMax = 5s;

/// Takes what the nodes have published, and waits for it up to `longest`.
void update(net::FeedListener& listener, feed::Overview& overview,
            std::chrono::milliseconds longest) {
  for (auto object = listener.next(longest); object; object = listener.next(0ms))
    if (const auto told = feed::told_of(*object)) overview.take(*told);
  for (const net::FeedListener::Change& each : listener.take_changes())
    if (!each.there) overview.forget(each.node);
}

int print_once(net::FeedListener& listener) {
  feed::Overview overview;
  const Clock::time_point end = Clock::now() + kOnceMax;
  while ((overview.nodes() == 0 || !overview.complete()) && Clock::now() < end)
    update(listener, overview, 50ms);
  if (overview.nodes() == 0) throw base::CannotStart("no node is publishing statistics");
  print_result(overview.head({}) + '\n');
  for (const auto& row : overview.rows({})) print_result(row.text + '\n');
  if (const auto replicas = overview.replicas(); !replicas.empty())
    print_result(fmt::format("\n{}\n", fmt::join(replicas, "\n")));
  return 0;
}

}  // namespace

void declare_top(CLI::App& top, TopOptions& options) {
  declare_feeds(top, options.feeds);
  add_flag(top, "--once", options.once, "print one table and exit; needs no terminal");
}

int run_top(const TopOptions& options) {
  zmq::context_t context = net::make_context();
  net::FeedListener listener(context, options.feeds.endpoints(), {"figures_"});
  if (options.once) return print_once(listener);
  feed::Overview overview;
  TopScreen screen;
  while (screen.goes_on()) {
    update(listener, overview, 100ms);
    screen.show(overview);
  }
  return 0;
}

}  // namespace ovid::app
