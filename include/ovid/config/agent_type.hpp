#pragma once
// What a configuration may say about agents of one type. Whoever knows how to make the agents
// gives these descriptions to the reader; no type registers itself.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ovid/config/attributes.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::config {

/// How JSON writes the value, and how agents take it (config/attributes.hpp).
enum class AttributeKind : std::uint8_t {
  Text,          ///< text()
  Number,        ///< number(): without a fraction
  Flag,          ///< flag(): true or false
  Texts,         ///< texts(): a list
  Numbers,       ///< numbers(): a list
  Destinations,  ///< numbers(): a list of virtual ids, each of which has a route
  Real,          ///< text(): any number, in the form that std::stod reads
  Reals,         ///< texts(): a list of these
};

struct AttributeRule {
  std::string name;
  AttributeKind kind = AttributeKind::Text;
  bool required = true;
  /// What agents get if the file does not say it; of the kind above. Only if not required.
  std::optional<Attributes::Value> preset{};
  std::int64_t min = 0;  ///< of a Number, and of each in a list
  std::int64_t max = kIdMax;
  std::vector<std::string> choices{};  ///< what a Text may be; empty: anything
  /// A Number has to be the number of agents that this destination stands for.
  std::optional<VirtualId> agents_of{};
};

/// A reason why an agent cannot work as it is wired.
struct WiringError {
  std::string key;  ///< within the agent, such as "routes.2"
  std::string problem;
  std::string expected;
};

struct AgentType {
  std::string name;
  std::vector<std::string> aliases{};  ///< other names that files may use
  std::vector<AttributeRule> attributes{};
  std::vector<VirtualId> destinations{};  ///< whom its agents always send to: each needs a route
  bool built = true;                      ///< false: known, but this build has no such agents
  /// Identifies what its agents speak, for checks that involve other agents. Unlike `name`, it
  /// stays the same when a program registers the type under another name.
  std::string protocol{};
  /// Validates one agent against the rest of an otherwise valid configuration. May be empty.
  std::function<std::vector<WiringError>(const Configuration&, PhysicalId)> check_wiring{};
  /// Names that a service file may use instead of virtual ids.
  std::map<std::string, VirtualId> route_names{};
  /// If set, `name` is a prefix such as "python:", and this finds the types that begin with it.
  /// Throws std::runtime_error with the reason.
  std::function<const AgentType&(const std::string& name)> load{};
};

}  // namespace ovid::config
