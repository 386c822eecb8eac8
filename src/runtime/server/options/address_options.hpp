#pragma once

// Hosts and addresses on the command line. Nothing is resolved here.

#include <optional>
#include <string>
#include <string_view>

#include "platform/cli/arguments.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::app {

/// Refuses a text such as "tcp://*:3000", and says how to write it. Ignores any other text.
void refuse_url(const std::string& option, const std::string& text, bool takes_port);

Take take_ipv4_address(std::string& host);
/// A name, or a unicast address of either family.
Take take_host(std::string& host);
/// A host with an optional port, which is 0 if omitted.
Take take_listen_address(std::optional<net::Address>& address);

}  // namespace ovid::app
