#include "app/commands/monitor/watch_command.hpp"

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "analysis/feed/gaps.hpp"
#include "analysis/feed/topics.hpp"
#include "app/commands/monitor/feed_news.hpp"
#include "core/observe/budget.hpp"
#include "core/observe/text.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/zeromq/feed_listener.hpp"

namespace ovid::app {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

const Choices<Colors> kColors{
    {"auto", Colors::Auto}, {"always", Colors::Always}, {"never", Colors::Never}};
/// How long to wait for an event before looking at what became of the nodes.
constexpr milliseconds kListenAtMost{100};

/// Only for those who ask for them: one event a record or ping, and many numbers every second.
bool is_special(std::string_view kind) {
  return kind == observe::RecordText::kName || kind == observe::Heartbeat::kName ||
         kind.starts_with("figures_");
}

Take take_kinds(std::vector<std::string>& kinds) {
  return [&kinds](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts)
      if (feed::kinds_of(text) == observe::Kinds())
        refuse(called, text,
               fmt::format("is not a prefix of any of {}", fmt::join(feed::topics(), ", ")));
    kinds = texts;
  };
}

Take take_time(milliseconds& time) {
  return [&time](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts)
      time = std::chrono::duration_cast<milliseconds>(read_duration(called, text));
  };
}

const char* color_of(base::Severity severity) {
  switch (severity) {
    case base::Severity::Trace:
      return "\x1b[2m";
    case base::Severity::Debug:
    case base::Severity::Info:
      return "";
    case base::Severity::Warning:
      return "\x1b[33m";
    case base::Severity::Error:
      return "\x1b[31m";
  }
  return "";
}

/// "18:00:00.123456 node 0 peer 2 session_ended: down: silent for 600.2 ms ..."
std::string watch_line(const feed::Told& told, const observe::Names& names) {
  const auto time = std::chrono::floor<std::chrono::microseconds>(told.stamp.wall);
  const auto peer = observe::peer_of(told.event);
  return fmt::format("{:%T}.{:06} {} {}: {}",
                     fmt::gmtime(std::chrono::system_clock::to_time_t(time)),
                     time.time_since_epoch().count() % 1'000'000, names.title(told.node, peer),
                     observe::name_of(told.event), observe::text_of(told.event, names));
}

class Watch {
 public:
  Watch(const WatchOptions& options, bool colors)
      : options_(options), colors_(colors), news_(options.feeds) {}

  /// Prints an event that is wanted. True if it was.
  bool print(const std::string& object) {
    const auto told = news_.read(object);
    if (!told) return false;
    tell_gap(*told);
    const auto peer = observe::peer_of(told->event);
    if (!options_.peer.empty() && (!peer || news_.names().of(*peer) != options_.peer)) return false;
    const std::string line = options_.json ? object : watch_line(*told, news_.names());
    if (line.find(options_.text) == std::string::npos) return false;
    const std::string color = colors_ ? color_of(observe::severity_of(told->event)) : "";
    print_result(color.empty() ? line + '\n' : fmt::format("{}{}\x1b[0m\n", color, line));
    return true;
  }
  void print(const net::FeedListener::Change& change) {
    if (const auto node = news_.lost(change)) gaps_.forget(*node);
    news_.tell(change);
  }
  bool found() const { return news_.found(); }

 private:
  void tell_gap(const feed::Told& told) {
    const std::uint64_t missing = gaps_.before(told);
    if (missing == 0) return;
    const std::string_view kind = observe::name_of(told.event);
    print_error(fmt::format("ovid: lost {} {} of {}\n",
                            observe::is_uncounted(kind, missing) ? "some" : std::to_string(missing),
                            kind, news_.names().title(told.node)));
  }

  const WatchOptions& options_;
  const bool colors_;
  feed::Gaps gaps_;
  FeedNews news_;
};

bool wants_colors(const WatchOptions& options) {
  switch (options.colors) {
    case Colors::Always:
      return true;
    case Colors::Never:
      return false;
    case Colors::Auto:
      break;
  }
  return !options.json && isatty(STDOUT_FILENO) == 1;
}

std::vector<std::string> subscriptions_of(const WatchOptions& options) {
  std::vector<std::string> all = options.kinds;
  if (options.messages) all.emplace_back(observe::RecordText::kName);
  if (options.sockets) all.emplace_back(observe::SocketEvent::kName);
  if (options.heartbeats) {
    all.emplace_back(observe::Heartbeat::kName);
    all.emplace_back(observe::SessionBegan::kName);
    all.emplace_back(observe::SessionEnded::kName);
  }
  if (!all.empty()) return all;
  for (const std::string_view each : feed::topics())
    if (!is_special(each)) all.emplace_back(each);
  return all;
}

}  // namespace

void declare_watch(CLI::App& watch, WatchOptions& options) {
  declare_feeds(watch, options.feeds);
  add_flag(watch, "--messages", options.messages, "show what peers send and receive");
  add_flag(watch, "--heartbeats", options.heartbeats,
           "show heartbeats, and peers that go up or down");
  add_flag(watch, "--sockets", options.sockets, "show the events of ZeroMQ's socket monitors");
  add(watch, "--kind", "NAME", take_kinds(options.kinds),
      "show event kinds with this prefix; repeatable (default: all but heartbeat, text_of_record "
      "and figures_*)");
  add_text(watch, "--peer", "ID|BOX", options.peer, "only events about this peer");
  add_text(watch, "--text", "TEXT", options.text, "only lines containing TEXT");
  add_flag(watch, "--json", options.json, "print one JSON object per line");
  add(watch, "--color", "auto|always|never", take_choice(options.colors, kColors),
      "auto: on a terminal, unless NO_COLOR is set")
      .shown_default("auto");
  add(watch, "--for", "TIME", take_time(options.longest),
      "exit after this duration, for example 10s");
  add(watch, "--seconds", "TIME", take_time(options.longest), "same as --for").excludes("--for");
  add_integer(watch, "--count", options.count, 0, 1'000'000'000,
              "exit after this many events; 0: no limit");
}

void complete_watch(const CLI::App& watch, const Surroundings& surroundings,
                    WatchOptions& options) {
  if (!options.peer.empty() && options.feeds.service) {
    rank_of(*options.feeds.service, "--peer", options.peer);
  } else if (!is_open(watch, "--peer")) {
    int id = 0;
    take_integer(id, 0, base::kNodesMax - 1)("--peer", {options.peer});
    options.peer = std::to_string(id);
  }
  if (options.colors == Colors::Auto && !surroundings.variable("NO_COLOR").empty())
    options.colors = Colors::Never;
}

int run_watch(const WatchOptions& options) {
  zmq::context_t context = net::make_context();
  net::FeedListener listener = listen_to(context, options.feeds, subscriptions_of(options));
  Watch watch(options, wants_colors(options));
  const Clock::time_point began = Clock::now();
  for (int printed = 0; options.count == 0 || printed < options.count;) {
    const auto passed = std::chrono::floor<milliseconds>(Clock::now() - began);
    if (passed >= options.longest) break;
    const auto object = listener.next(std::min(kListenAtMost, options.longest - passed));
    for (const auto& each : listener.take_changes()) watch.print(each);
    if (object && watch.print(*object)) ++printed;
    if (!object) std::fflush(stdout);  // a pipe's reader gets what there is
  }
  return watch.found() ? 0 : 1;
}

}  // namespace ovid::app
