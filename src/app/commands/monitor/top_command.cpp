#include "app/commands/monitor/top_command.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "analysis/feed/overview.hpp"
#include "app/commands/monitor/feed_news.hpp"
#include "app/commands/monitor/top_screen.hpp"
#include "core/base/cannot_start.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/feed_listener.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

/// Nodes report every second, and rates need two reports.
constexpr auto kOnceMax = 5s;

/// Takes what the nodes have published, and waits for it up to `longest`.
void update(net::FeedListener& listener, FeedNews& news, Outages& outages, feed::Overview& overview,
            std::chrono::milliseconds longest) {
  for (auto object = listener.next(longest); object; object = listener.next(0ms))
    if (const auto told = news.read(*object)) overview.take(*told);
  for (const net::FeedListener::Change& each : listener.take_changes()) {
    if (const auto node = news.lost(each)) overview.forget(*node);
    outages.erase(each.node);
    if (!each.why.empty() && !each.removed) outages[each.node] = news.describe(each);
  }
}

int print_once(net::FeedListener& listener, FeedNews& news, std::size_t boxes) {
  Outages outages;
  feed::Overview overview;
  const Clock::time_point end = Clock::now() + kOnceMax;
  while ((overview.nodes() + outages.size() < std::max<std::size_t>(boxes, 1) ||
          !overview.complete()) &&
         Clock::now() < end)
    update(listener, news, outages, overview, 50ms);
  for (const auto& [box, why] : outages) print_error(fmt::format("ovid: {}\n", why));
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
  net::FeedListener listener = listen_to(context, options.feeds, {"figures_"});
  FeedNews news(options.feeds);
  if (options.once) return print_once(listener, news, options.feeds.boxes.size());
  Outages outages;
  feed::Overview overview;
  TopScreen screen;
  while (screen.goes_on()) {
    update(listener, news, outages, overview, 100ms);
    screen.show(overview, outages);
  }
  return 0;
}

}  // namespace ovid::app
