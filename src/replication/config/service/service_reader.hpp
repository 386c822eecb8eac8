#pragma once
// Reads a service file (docs/reference/service-file.md), and reports all of its errors at once.

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "ovid/config/agent_type.hpp"
#include "replication/cluster/layout/key_levels.hpp"
#include "replication/config/box_reader.hpp"

namespace ovid::config {

/// The agents that a program can run.
struct ServiceTypes {
  std::span<const AgentType> types;
  /// Why an agent with valid attributes cannot have its replicas or shards. May be empty.
  std::function<std::vector<WiringError>(const AgentPlan&)> check_transformations{};
  /// Whether an agent of a known type is an application of entities. If empty, none is.
  std::function<bool(const AgentPlan&)> is_application{};
};

/// Accepts any bytes; mistakes are sorted by line. If `types` is null, each agent's type is kept as
/// written, and its attributes and named routes are left out.
std::variant<Configuration, std::vector<Mistake>> read_service(
    std::string_view toml, const ServiceTypes* types, const Resolve& resolve,
    std::span<const Listener> masters = {});

/// Returns only `environment` and `secrets`, as far as they are valid. It loads no type.
Configuration read_environment_alone(std::string_view toml);

/// Returns the top-level keys of this valid file, and those of its boxes and gateways.
std::vector<cluster::FileKey> keys_outside_agents(std::string_view toml);

}  // namespace ovid::config
