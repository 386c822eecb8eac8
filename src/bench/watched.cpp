#include "bench/watched.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <fmt/format.h>
#include <unistd.h>

#include "analysis/feed/topics.hpp"
#include "bench/grid_rate.hpp"
#include "core/observe/event.hpp"
#include "platform/zeromq/feed_listener.hpp"
#include "runtime/server/options/feed_places.hpp"

namespace ovid::bench {
namespace {

enum class Texts : std::uint8_t { With, Without };

/// Returns when it is connected to all nodes.
Child listen_to(const Grid& grid, Texts texts, Sessions sessions) {
  std::map<base::NodeId, std::string> endpoints;
  for (const int node : grid.others())
    endpoints.emplace(base::NodeId{static_cast<std::uint16_t>(node)},
                      app::feed_at(grid.base_port() + app::kFeedAbove + node));
  std::vector<std::string> topics;
  for (const std::string_view topic : feed::topics())
    if (texts == Texts::With || topic != observe::RecordText::kName) topics.emplace_back(topic);
  Child listener = Child::run(
      [&](const Channel& parent) {
        zmq::context_t context(1);
        net::FeedListener feeds(context, endpoints, topics);
        for (std::set<base::NodeId> there; there.size() < endpoints.size();) {
          feeds.next(std::chrono::milliseconds(1));
          for (const auto& change : feeds.take_changes())
            if (change.there) there.insert(change.node);
        }
        parent.say(0);
        while (true) feeds.next(kPatience);
      },
      sessions);
  listener.channel().hear();
  return listener;
}

/// Nodes that were started already write on when their files have no names any more.
std::string recording_of(const Choice& choice, int node) {
  return fmt::format("{}/ovid-bench-{}-{}.ovr", choice.folder, getpid(), node);
}

}  // namespace

std::vector<Contender> watched(const Choice& choice) {
  std::vector<Contender> all;
  const auto add = [&](const char* name, const MoreOptions& more, const Attend& attend) {
    const Starter starter = nodes_of(choice.program, choice.sessions, more);
    all.push_back({name, [=](const Load& load) { return grid_rate(starter, load, attend); }});
  };
  const auto listened = [&](const char* name, Texts texts) {
    add(name, {}, [texts, sessions = choice.sessions](const Grid& grid) -> std::optional<Child> {
      return listen_to(grid, texts, sessions);
    });
  };
  add(kOvid, {}, {});
  add("ovid again", {}, {});  // shows which differences are noise
  add("no feed", [](const Seat&) { return std::vector<std::string>{"--no-feed"}; }, {});
  listened("listener", Texts::Without);
  listened("listener, texts too", Texts::With);
  add(
      "recorded",
      [choice](const Seat& seat) {
        return std::vector<std::string>{"--record", recording_of(choice, seat.self)};
      },
      [choice](const Grid& grid) -> std::optional<Child> {
        for (const int node : grid.others()) std::filesystem::remove(recording_of(choice, node));
        return std::nullopt;
      });
  return all;
}

}  // namespace ovid::bench
