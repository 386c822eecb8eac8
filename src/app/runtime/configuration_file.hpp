#pragma once
// Reads configurations from files, and tells people what is wrong with them.

#include <string>
#include <variant>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::app {

/// A file that cannot be used, after standard error has said why.
struct Unusable {
  int exit_status = 1;  ///< 1: it has mistakes, 2: it cannot be read
};

/// `master_ports`: TCP ports of 127.0.0.1 that boxes must leave free.
std::variant<config::Configuration, Unusable> read_configuration(
    const std::string& path, const AgentKinds& kinds, const std::vector<int>& master_ports = {});

}  // namespace ovid::app
