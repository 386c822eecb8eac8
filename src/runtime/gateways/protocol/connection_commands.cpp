#include "runtime/gateways/protocol/connection_commands.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/script.hpp"
#include "runtime/gateways/protocol/server_info.hpp"

namespace ovid::gateways {
namespace {

using resp::is_keyword;

constexpr std::size_t kClientNameBytesMax = 1024;

}  // namespace

void ConnectionCommands::reset() {
  authenticated_ = server_.settings.passwords.empty();
  password_.clear();
  resp3_ = false;
  name_.clear();
}

bool ConnectionCommands::review_password() {
  const std::vector<std::string>& passwords = server_.settings.passwords;
  authenticated_ |= passwords.empty();
  return passwords.empty() || !authenticated_ || is_password(password_, passwords);
}

std::string ConnectionCommands::auth(const resp::Arguments& args) {
  const std::vector<std::string>& passwords = server_.settings.passwords;
  if (args.size() > 3) return std::string(resp::kSyntaxError);
  if (args.size() == 2 && passwords.empty())
    return resp::error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  if ((args.size() == 3 && args[1] != "default") ||
      (!passwords.empty() && !is_password(args.back(), passwords)))
    return resp::error("WRONGPASS invalid username-password pair or user is disabled.");
  authenticated_ = true;
  if (!passwords.empty()) password_ = args.back();
  return std::string(resp::kOk);
}

std::string ConnectionCommands::hello(const resp::Arguments& args) {
  if (args.size() > 1 && args[1] != "2" && args[1] != "3")
    return resp::error(resp::parse_integer(args[1])
                           ? "NOPROTO unsupported protocol version"
                           : "ERR Protocol version is not an integer or out of range");
  for (std::size_t i = 2; i < args.size(); ++i) {
    std::string reply = resp::error(fmt::format("ERR Syntax error in HELLO option '{}'", args[i]));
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
  return (resp3_ ? "%7\r\n" : "*14\r\n") + bulk("server") + bulk("ovid") + bulk("version") +
         bulk(kRedisVersion) + bulk("proto") + resp::header(':', resp3_ ? 3 : 2) + bulk("id") +
         resp::header(':', id_) + bulk("mode") + bulk("standalone") + bulk("role") +
         bulk("master") + bulk("modules") + resp::header('*', 0);
}

std::string ConnectionCommands::client(const resp::Arguments& args) {
  if (is_keyword(args[1], "id") && args.size() == 2) return resp::header(':', id_);
  if (is_keyword(args[1], "getname") && args.size() == 2)
    return name_.empty() ? std::string(null()) : resp::bulk(name_);
  if (is_keyword(args[1], "setname") && args.size() == 3) return set_name(args[2]);
  if (is_keyword(args[1], "setinfo") && args.size() == 4) return std::string(resp::kOk);
  if (is_keyword(args[1], "info") && args.size() == 2)
    return resp::bulk(server_.clients.at(id_)->describe());
  if (!is_keyword(args[1], "list") || args.size() != 2)
    return resp::subcommand_error(args, "id getname setname setinfo info list");
  std::string lines;
  for (const auto& [number, each] : server_.clients) lines += each->describe();
  return resp::bulk(lines);
}

std::string ConnectionCommands::set_name(std::string_view name) {
  if (name.size() > kClientNameBytesMax)
    return resp::error(fmt::format("ERR name exceeds the limit of {} bytes", kClientNameBytesMax));
  if (std::ranges::any_of(name, [](char each) { return each < '!' || each > '~'; }))
    return resp::error("ERR Client names cannot contain spaces, newlines or special characters.");
  name_ = name;
  return std::string(resp::kOk);
}

std::string ConnectionCommands::script(const resp::Arguments& args) {
  if (is_keyword(args[1], "load") && args.size() == 3) {
    if (auto error = agents::script_syntax_error(args[2])) return *std::move(error);
    return resp::bulk(server_.scripts.add(args[2]));
  }
  if (is_keyword(args[1], "exists") && args.size() > 2) {
    std::string reply = resp::header('*', args.size() - 2);
    for (std::size_t i = 2; i < args.size(); ++i)
      reply += resp::header(':', server_.scripts.find(args[i]) ? 1 : 0);
    return reply;
  }
  if (is_keyword(args[1], "flush")) {
    if (args.size() > 3 || (args.size() == 3 && !resp::is_one_of(args[2], "sync async")))
      return resp::error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    server_.scripts.clear();
    return std::string(resp::kOk);
  }
  // A script ends with its budget, and no command runs meanwhile.
  if (is_keyword(args[1], "kill") && args.size() == 2)
    return resp::error("NOTBUSY No scripts in execution right now.");
  return resp::subcommand_error(args, "load exists kill");
}

}  // namespace ovid::gateways
