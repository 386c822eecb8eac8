#pragma once
// Reads configurations from files, and tells people what is wrong with them.

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "ovid/config/configuration.hpp"
#include "replication/config/mistake.hpp"

namespace ovid::app {

/// A file that cannot be used, after standard error has said why.
struct Unusable {
  int exit_status = 1;  ///< 1: it has mistakes, 2: it cannot be read
};

/// A service file or a JSON file. `master_ports`: TCP ports of 127.0.0.1 that boxes must leave
/// free.
std::variant<config::Configuration, Unusable> read_configuration(
    const std::string& path, const AgentKinds& kinds, const std::vector<int>& master_ports = {});

/// The same without any name lookup, so two names for one address of a JSON file are two boxes.
std::variant<config::Configuration, Unusable> read_offline(const std::string& path,
                                                           const AgentKinds& kinds);

using ParsedFile = std::variant<config::Configuration, std::vector<config::Mistake>>;

/// Parses the text of a service file without printing.
ParsedFile parse_service(std::string_view text, const AgentKinds& kinds);
/// The same for callers that run no agents: types stay as written and are not checked, and
/// attributes and named routes are left out.
ParsedFile parse_service(std::string_view text);
/// Like read_configuration(), but treats the agents of a service file as parse_service(text) does.
std::variant<config::Configuration, Unusable> read_addresses(const std::string& path,
                                                             const AgentKinds& kinds);

/// The canonical form of a numeric address or of `localhost`; any other name as it is. nullopt for
/// a malformed address. Never queries a resolver.
std::optional<std::string> canonical_host(const std::string& host);

}  // namespace ovid::app
