#include "runtime/gateways/protocol/server_info.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/glob.hpp"

namespace ovid::gateways {
namespace {

using Statistics = std::optional<agents::StoreStatistics>;

bool selects_section(const resp::Arguments& args, std::string_view section) {
  return args.size() == 1 || std::any_of(args.begin() + 1, args.end(), [&](std::string_view name) {
           return resp::is_keyword(name, section) ||
                  resp::is_one_of(name, "all default everything");
         });
}

bool selects_setting(const resp::Arguments& args, std::string_view setting) {
  std::int64_t budget = 100'000;
  return resp::is_keyword(args[1], "get") &&
         std::any_of(args.begin() + 2, args.end(), [&](std::string_view glob) {
           return resp::is_keyword(glob, setting) || agents::glob_matches(glob, setting, budget);
         });
}

std::string human_bytes(std::uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{}B", bytes);
  auto scaled = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; scaled >= 1024; scaled /= 1024) ++unit;
  return fmt::format("{:.2f}{}", scaled, "KMGTPE"[unit]);
}

std::string info_text(const resp::Arguments& args, const RespServer& server,
                      const Statistics& store) {
  std::string text;
  bool selected = false;
  const auto section = [&](std::string_view name, std::string_view title) {
    selected = selects_section(args, name);
    if (selected) text += fmt::format("{}# {}\r\n", text.empty() ? "" : "\r\n", title);
  };
  const auto field = [&](std::string_view name, const auto& value) {
    if (selected) text += fmt::format("{}:{}\r\n", name, value);
  };
  section("server", "Server");
  field("redis_version", kRedisVersion);
  field("redis_mode", "standalone");
  field("server_name", "ovid");
  field("ovid_box", server.settings.box);
  field("ovid_agent", server.settings.agent);
  field("tcp_port", server.settings.port);
  field("uptime_in_seconds", server.uptime() / std::chrono::seconds(1));
  field("uptime_in_days", server.uptime() / std::chrono::hours(24));
  section("clients", "Clients");
  field("connected_clients", server.clients.size());
  field("maxclients", server.settings.connections_max);
  field("blocked_clients", server.waiters.count());
  section("memory", "Memory");
  if (store) {
    field("used_memory", store->used_bytes);
    field("used_memory_human", human_bytes(store->used_bytes));
    field("maxmemory", store->capacity);
    field("maxmemory_human", human_bytes(store->capacity));
  }
  field("maxmemory_policy", "noeviction");
  field("number_of_cached_scripts", server.scripts.size());
  section("persistence", "Persistence");
  field("loading", 0);
  section("stats", "Stats");
  field("total_connections_received", server.counters.connections);
  field("total_commands_processed", server.counters.commands);
  field("total_net_input_bytes", server.counters.input_bytes);
  field("total_net_output_bytes", server.counters.output_bytes);
  field("rejected_connections", server.counters.rejected_connections);
  if (store) field("expired_keys", store->expired_keys);
  field("evicted_keys", 0);
  field("pubsub_channels", server.subscriptions.count(Topic::Channel));
  field("pubsub_patterns", server.subscriptions.count(Topic::Pattern));
  section("replication", "Replication");
  field("role", "master");  // every gateway accepts writes
  field("connected_slaves", 0);
  section("cluster", "Cluster");
  field("cluster_enabled", 0);
  if (store) section("keyspace", "Keyspace");
  for (std::size_t i = 0; store && i < store->databases.size(); ++i)
    if (const auto [keys, expires] = store->databases[i]; keys > 0)  // parsers require avg_ttl
      field(fmt::format("db{}", i), fmt::format("keys={},expires={},avg_ttl=0", keys, expires));
  return text;
}

std::string config_reply(const resp::Arguments& args, const RespServer& server, bool resp3,
                         const Statistics& store) {
  if (resp::is_keyword(args[1], "set"))
    return resp::error(
        "ERR Ovid does not support CONFIG SET, keyspace notifications or eviction; the store's "
        "settings are in its service file");
  if (!resp::is_keyword(args[1], "get") || args.size() < 3)
    return resp::subcommand_error(args, "get");
  // The settings with which Redis behaves as the store does.
  std::vector<std::pair<std::string_view, std::string>> settings{
      {"save", ""},
      {"appendonly", "yes"},
      {"appendfsync", "always"},
      {"databases", std::to_string(agents::kDatabases)},
      {"maxclients", std::to_string(server.settings.connections_max)},
      {"maxmemory-policy", "noeviction"},
      {"notify-keyspace-events", ""},
      {"port", std::to_string(server.settings.port)},
      {"timeout", "0"},
  };
  if (store) settings.emplace_back("maxmemory", std::to_string(store->capacity));
  std::erase_if(settings, [&](const auto& each) { return !selects_setting(args, each.first); });
  std::string reply =
      resp3 ? resp::header('%', settings.size()) : resp::header('*', 2 * settings.size());
  for (const auto& [name, value] : settings) reply += resp::bulk(name) + resp::bulk(value);
  return reply;
}

}  // namespace

bool needs_statistics(const resp::Arguments& args) {
  if (!resp::is_keyword(args[0], "info")) return selects_setting(args, "maxmemory");
  return selects_section(args, "memory") || selects_section(args, "stats") ||
         selects_section(args, "keyspace");
}

std::string describe_server(const resp::Arguments& args, const RespServer& server, bool resp3,
                            const Statistics& store) {
  if (!resp::is_keyword(args[0], "info")) return config_reply(args, server, resp3, store);
  const std::string text = info_text(args, server, store);
  return resp3 ? '=' + resp::bulk("txt:" + text).substr(1) : resp::bulk(text);  // a verbatim string
}

}  // namespace ovid::gateways
