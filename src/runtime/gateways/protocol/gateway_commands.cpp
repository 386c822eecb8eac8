#include "runtime/gateways/protocol/gateway_commands.hpp"

#include <array>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace ovid::gateways {
namespace {

constexpr auto kGatewayCommands = std::to_array<GatewayCommand>({
    {"auth", Verb::Auth},
    {"client", Verb::Client},
    {"command", Verb::Command},
    {"config", Verb::Config},
    {"discard", Verb::Discard},
    {"echo", Verb::Echo},
    {"eval", Verb::Eval},
    {"eval_ro", Verb::Eval},
    {"evalsha", Verb::EvalSha},
    {"evalsha_ro", Verb::EvalSha},
    {"exec", Verb::Exec},
    {"hello", Verb::Hello},
    {"info", Verb::Info},
    {"multi", Verb::Multi},
    {"ping", Verb::Ping},
    {"psubscribe", Verb::Subscribe},
    {"punsubscribe", Verb::Unsubscribe},
    {"quit", Verb::Quit},
    {"reset", Verb::Reset},
    {"role", Verb::Role},
    {"script", Verb::Script},
    {"select", Verb::Select},
    {"sentinel", Verb::Sentinel},
    {"subscribe", Verb::Subscribe},
    {"unsubscribe", Verb::Unsubscribe},
    {"unwatch", Verb::Unwatch},
    {"watch", Verb::Watch},
});

std::set<std::string_view> command_names() {
  std::set<std::string_view> names;
  for (const agents::redis::Family& family : agents::redis::families())
    for (const agents::redis::Command& command : family.commands)
      if (command.name != agents::redis::kUsageCommand) names.insert(command.name);
  return names;
}

std::string command_info(std::string_view name, bool resp3) {
  namespace redis = agents::redis;
  const redis::Command* const command = redis::find_command(name);
  if (!command) return std::string(resp3 ? "_\r\n" : resp::kNull);
  const redis::KeySpec keys = command->keys;
  std::vector<std::string_view> flags;
  if (!command->has(redis::kInternal))
    flags.emplace_back(command->has(redis::kWrite) ? "+write\r\n" : "+readonly\r\n");
  if (command->has(redis::kNoScript | redis::kInternal)) flags.emplace_back("+noscript\r\n");
  if (command->has(redis::kBlocking)) flags.emplace_back("+blocking\r\n");
  if (keys.count_at != 0 || keys.follow_streams) flags.emplace_back("+movablekeys\r\n");
  // No ACL categories, tips, key specifications or subcommands.
  return fmt::format("*10\r\n{}:{}\r\n*{}\r\n{}:{}\r\n:{}\r\n:{}\r\n*0\r\n*0\r\n*0\r\n*0\r\n",
                     resp::bulk(command->name), command->arity, flags.size(), fmt::join(flags, ""),
                     keys.first, keys.last, keys.first == 0 ? 0 : keys.step);
}

std::string command_keys(const resp::Arguments& args) {
  const agents::redis::Command* const command = agents::redis::find_command(args[0]);
  if (!command) return resp::error("ERR Invalid command specified");
  if (!command->accepts(args))
    return resp::error("ERR Invalid number of arguments specified for command");
  const resp::Arguments keys = command->keys_of(args);
  return keys.empty() ? resp::error("ERR The command has no key arguments") : resp::command(keys);
}

}  // namespace

const GatewayCommand* find_gateway_command(const agents::redis::Command& row) {
  if (row.keys.first != 0 && !row.has(agents::redis::kInternal)) return nullptr;  // spares a search
  for (const GatewayCommand& each : kGatewayCommands)
    if (each.name == row.name) return &each;
  return nullptr;
}

std::string describe_commands(const resp::Arguments& args, bool resp3) {
  const auto is = [&](std::string_view name) { return resp::is_keyword(args[1], name); };
  const std::set<std::string_view> known = command_names();
  resp::Arguments names(known.begin(), known.end());
  if (args.size() == 2 && is("count")) return resp::header(':', names.size());
  if (args.size() == 2 && is("list")) return resp::command(names);
  if (args.size() > 2 && is("getkeys")) return command_keys({args.begin() + 2, args.end()});
  // After an error for COMMAND DOCS, redis-cli uses its built-in help.
  if (args.size() > 1 && !is("info")) return resp::subcommand_error(args, "count list getkeys");
  if (args.size() > 2) names.assign(args.begin() + 2, args.end());
  std::string reply = resp::header('*', names.size());
  for (const std::string_view name : names) reply += command_info(name, resp3);
  return reply;
}

}  // namespace ovid::gateways
