#include "gateways/protocol/connection_commands.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "kvs/glob.hpp"

namespace ovid::gateways {
namespace {

using resp::is_keyword;

/// Clients choose their commands by it.
constexpr std::string_view kRedisVersion = "7.0.0";
constexpr std::size_t kClientNameBytesMax = 1024;

/// Its duration does not depend on how much of the attempt is correct.
bool is_password(std::string_view attempt, std::string_view password) {
  std::size_t difference = attempt.size() ^ password.size();
  for (std::size_t i = 0; i < attempt.size(); ++i)
    difference |= static_cast<unsigned char>(attempt[i] ^ password[i % password.size()]);
  return difference == 0;
}

std::string unknown_subcommand(std::string_view name) {
  return resp::error(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'",
                                 name.substr(0, 128)));
}

std::string select_database(const resp::Arguments& args) {
  if (args.size() != 2) return resp::arity_error("select");
  if (!resp::parse_integer(args[1])) return std::string(resp::kNotAnInteger);
  return args[1] == "0" ? std::string(resp::kOk) : resp::error("ERR DB index is out of range");
}

}  // namespace

bool ConnectionCommands::handles(std::string_view command) {
  constexpr std::array<std::string_view, 7> kNames{"auth", "hello",   "select", "client",
                                                   "info", "command", "config"};
  return std::ranges::any_of(kNames, [&](auto name) { return is_keyword(command, name); });
}

std::string ConnectionCommands::execute(const resp::Arguments& args) {
  if (is_keyword(args[0], "auth")) return auth(args);
  if (is_keyword(args[0], "hello")) return hello(args);
  if (is_keyword(args[0], "select")) return select_database(args);
  if (is_keyword(args[0], "client")) return client(args);
  if (is_keyword(args[0], "config")) return config(args);
  if (is_keyword(args[0], "info")) return info(args);
  // After an error for COMMAND DOCS, redis-cli uses its built-in help.
  return args.size() == 1 ? resp::header('*', 0) : unknown_subcommand(args[1]);
}

std::string ConnectionCommands::auth(const resp::Arguments& args) {
  if (args.size() < 2) return resp::arity_error("auth");
  if (args.size() > 3) return std::string(resp::kSyntaxError);
  if (args.size() == 2 && server_.passwords.empty())
    return resp::error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  const auto matches = [&](const std::string& each) { return is_password(args.back(), each); };
  if ((args.size() == 3 && args[1] != "default") ||
      (!server_.passwords.empty() && std::ranges::none_of(server_.passwords, matches)))
    return resp::error("WRONGPASS invalid username-password pair or user is disabled.");
  authenticated_ = true;
  return std::string(resp::kOk);
}

std::string ConnectionCommands::hello(const resp::Arguments& args) {
  if (args.size() > 1 && args[1] != "2" && args[1] != "3")
    return resp::error(resp::parse_integer(args[1])
                           ? "NOPROTO unsupported protocol version"
                           : "ERR Protocol version is not an integer or out of range");
  for (std::size_t i = 2; i < args.size(); ++i) {
    std::string reply(resp::kSyntaxError);
    if (is_keyword(args[i], "auth") && i + 2 < args.size()) {
      reply = auth({args[i], args[i + 1], args[i + 2]});
      i += 2;
    } else if (is_keyword(args[i], "setname") && i + 1 < args.size()) {
      reply = set_name(args[++i]);
    }
    if (reply != resp::kOk) return reply;
  }
  if (!authenticated_)
    return resp::error("NOAUTH send AUTH first, or HELLO <version> AUTH default <password>");
  if (args.size() > 1) resp3_ = args[1] == "3";
  using resp::bulk;
  return map_header(7) + bulk("server") + bulk("ovid") + bulk("version") + bulk(kRedisVersion) +
         bulk("proto") + resp::header(':', resp3_ ? 3 : 2) + bulk("id") + resp::header(':', id_) +
         bulk("mode") + bulk("standalone") + bulk("role") + bulk("master") + bulk("modules") +
         resp::header('*', 0);
}

std::string ConnectionCommands::client(const resp::Arguments& args) {
  if (args.size() < 2) return resp::arity_error("client");
  if (is_keyword(args[1], "id") && args.size() == 2) return resp::header(':', id_);
  if (is_keyword(args[1], "getname") && args.size() == 2)
    return name_.empty() ? std::string(resp::kNull) : resp::bulk(name_);
  if (is_keyword(args[1], "setname") && args.size() == 3) return set_name(args[2]);
  if (is_keyword(args[1], "setinfo") && args.size() == 4) return std::string(resp::kOk);
  return unknown_subcommand(args[1]);
}

std::string ConnectionCommands::set_name(std::string_view name) {
  if (name.size() > kClientNameBytesMax)
    return resp::error(fmt::format("ERR name exceeds the limit of {} bytes", kClientNameBytesMax));
  if (std::ranges::any_of(name, [](char each) { return each < '!' || each > '~'; }))
    return resp::error("ERR Client names cannot contain spaces, newlines or special characters.");
  name_ = name;
  return std::string(resp::kOk);
}

std::string ConnectionCommands::config(const resp::Arguments& args) const {
  if (args.size() < 2) return resp::arity_error("config");
  if (!is_keyword(args[1], "get") || args.size() < 3) return unknown_subcommand(args[1]);
  // The settings with which Redis behaves as the store does.
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kSettings{{
      {"save", ""},
      {"appendonly", "yes"},
      {"appendfsync", "always"},
      {"databases", "1"},
      {"maxmemory-policy", "noeviction"},
  }};
  std::int64_t budget = 100'000;
  std::string pairs;
  std::size_t count = 0;
  for (const auto& setting : kSettings) {
    const auto matches = [&](auto glob) {
      return agents::glob_matches(glob, setting.first, budget);
    };
    if (std::none_of(args.begin() + 2, args.end(), matches)) continue;
    pairs += resp::bulk(setting.first) + resp::bulk(setting.second);
    ++count;
  }
  return map_header(count) + pairs;
}

std::string ConnectionCommands::info(const resp::Arguments& args) const {
  std::string text;
  const auto add = [&](std::string_view section, const std::string& lines) {
    const auto selects = [&](std::string_view name) {
      return is_keyword(name, section) || is_keyword(name, "all") || is_keyword(name, "default") ||
             is_keyword(name, "everything");
    };
    if (args.size() == 1 || std::any_of(args.begin() + 1, args.end(), selects))
      text += (text.empty() ? "# " : "\r\n# ") + lines + "\r\n";
  };
  add("server", fmt::format("Server\r\nredis_version:{}\r\nredis_mode:standalone\r\n"
                            "server_name:ovid\r\novid_box:{}\r\novid_agent:{}",
                            kRedisVersion, server_.box, server_.agent));
  add("clients", fmt::format("Clients\r\nconnected_clients:{}", server_.connections));
  add("persistence", "Persistence\r\nloading:0");
  add("replication", "Replication\r\nrole:master");  // every gateway accepts writes
  add("cluster", "Cluster\r\ncluster_enabled:0");
  return resp::bulk(text);
}

std::string ConnectionCommands::map_header(std::size_t pairs) const {
  return resp3_ ? resp::header('%', pairs) : resp::header('*', 2 * pairs);
}

}  // namespace ovid::gateways
