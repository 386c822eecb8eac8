#pragma once

// The rows of the command table (kvs/command.hpp) that concern a connection or its gateway, which
// therefore does not just forward them.

#include <cstdint>
#include <string>
#include <string_view>

#include "kvs/resp.hpp"

namespace ovid::gateways {

enum class Verb : std::uint8_t {
  Auth,
  Client,
  Command,
  Config,
  Discard,
  Echo,
  Eval,
  EvalSha,
  Exec,
  Hello,
  Info,
  Multi,
  Ping,
  Quit,
  Reset,
  Script,
  Select,
  Subscribe,
  Unsubscribe,
  Unwatch,
  Watch,
};

struct GatewayCommand {
  std::string_view name;
  Verb verb;
};

/// By the name in the table. Null if there is none.
const GatewayCommand* find_gateway_command(std::string_view name);
/// The reply to COMMAND.
std::string describe_commands(const resp::Arguments& args, bool resp3);
std::string unknown_subcommand(std::string_view name);

}  // namespace ovid::gateways
