#pragma once

// The rows of the command table (agents/kvs/command.hpp) that concern a connection or its gateway,
// which therefore does not just forward them.

#include <cstdint>
#include <string>
#include <string_view>

#include "agents/kvs/command.hpp"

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
  Role,
  Script,
  Select,
  Sentinel,
  Subscribe,
  Unsubscribe,
  Unwatch,
  Watch,
};

struct GatewayCommand {
  std::string_view name;
  Verb verb;
};

/// Null if the gateway just forwards the command.
const GatewayCommand* find_gateway_command(const agents::redis::Command& row);
/// The reply to COMMAND.
std::string describe_commands(const resp::Arguments& args, bool resp3);

}  // namespace ovid::gateways
