#include "app/launch/lab_commands.hpp"

#include "app/commands/monitor/watch_command.hpp"
#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

Command node_command(const Surroundings& surroundings) {
  return command(
      "node",
      {"<id> <n> <master-port> [options]", "run one node of a grid until SIGTERM or SIGINT",
       "--base-port --host --agent --data --log-level --record", "0 3 10000"},
      declare_node, [&surroundings](const CLI::App& node, RawNode& raw) {
        complete_node(node, surroundings.variable, raw);
        return node_options_of(raw, surroundings);
      });
}

Command chat_command(const Surroundings& surroundings) {
  return command("chat",
                 {"<id> <n> [options]", "join a chatroom from the terminal",
                  "--base-port --host --peer", "0 2"},
                 declare_chat, [&surroundings](const CLI::App& chat, RawNode& raw) {
                   complete_node(chat, surroundings.variable, raw);
                   return chat_options_of(raw, surroundings);
                 });
}

Command watch_command(const Surroundings& surroundings, FeedFileReader read_file) {
  return command("watch",
                 {"[FILE] [id...] [options]", "print the events of running nodes",
                  "--messages --heartbeats --sockets --kind --json --for --nodes --base-port",
                  "1 --heartbeats --messages"},
                 declare_watch,
                 [&surroundings, read_file](const CLI::App& watch, WatchOptions& options) {
                   complete_feeds(watch, surroundings, read_file, options.feeds);
                   complete_watch(watch, surroundings, options);
                   return as_typed(options);
                 });
}

}  // namespace ovid::app
