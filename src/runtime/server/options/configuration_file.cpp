#include "runtime/server/options/configuration_file.hpp"

#include <cstdint>
#include <exception>
#include <optional>
#include <span>

#include <fmt/format.h>
#include <netdb.h>

#include "agents/kinds/service_spec.hpp"
#include "agents/legacy_json/interface.hpp"
#include "core/base/shown.hpp"
#include "platform/os/environment.hpp"
#include "platform/os/files.hpp"
#include "platform/os/host_address.hpp"
#include "platform/os/journal.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"
#include "replication/config/service/service_reader.hpp"
#include "runtime/server/options/file_advice.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kFileBytesMax = 64 << 20;  // far beyond any configuration

/// JSON if it starts like JSON; otherwise the extension decides, if it is one of the two.
bool is_service_file(std::string_view path, std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (path.ends_with(".json") || (first != text.npos && text[first] == '{')) return false;
  return path.ends_with(".toml") || text.find('=') != text.npos;
}

std::vector<config::WiringError> transformation_errors(const AgentKind& kind,
                                                       const config::AgentPlan& plan) try {
  std::vector<config::WiringError> errors;
  if (kind.talks_to_person && plan.replicas > 1)
    errors.push_back({"replicas", "an interactive agent cannot be replicated", "1"});
  if (kind.talks_to_person && plan.shards > 1)
    errors.push_back({"shards", "an interactive agent cannot be sharded", "1"});
  if (kind.talks_to_person || plan.shards == 1 || kind.application) return errors;
  if (plan.type.starts_with("python:")) return errors;  // its check_wiring uses Python's terms
  const auto lacks = [&](const char* what, const char* expected) {
    errors.push_back({"shards",
                      fmt::format("type {} cannot be sharded: it does not {}", plan.type, what),
                      expected});
  };
  if (!kind.traits.scope) lacks("map messages to keys", "1, or a kind with traits.scope");
  const auto sample = cluster_kind(kind).make(plan.name, plan.attributes);
  if (!dynamic_cast<const agent::Shardable*>(sample.get()))
    lacks("export and import the state of keys", "1, or an agent that implements agent::Shardable");
  return errors;
} catch (const std::exception& error) {
  return {{"type", "cannot create the agent: " + base::on_one_line(error.what()), ""}};
}

ParsedFile parse_typed_service(std::string_view text, const AgentKinds& kinds,
                               std::span<const config::Listener> masters) {
  const std::vector<config::AgentType> known = types_of(kinds);
  const auto check = [&kinds](const config::AgentPlan& plan) {
    return transformation_errors(kind_of(kinds, plan), plan);
  };
  const auto is_application = [&kinds](const config::AgentPlan& plan) {
    return kind_of(kinds, plan).application != nullptr;
  };
  const config::ServiceTypes types{known, check, is_application};
  return config::read_service(text, &types, canonical_host, masters);
}

/// Code may read its variables when it is loaded, which happens while the types are checked.
void set_environment_of(std::string_view text) {
  const config::Configuration service = config::read_environment_alone(text);
  set_service_environment(service.environment, service.secrets);
}

std::variant<config::Configuration, Unusable> read_either_format(
    const std::string& path, const AgentKinds& kinds, std::span<const config::Listener> masters,
    bool check_types, bool finds_aliases = true) {
  std::string bytes;
  if (const std::string error = read_file(path, bytes, kFileBytesMax); !error.empty()) {
    const std::string advice = file_advice(path, bytes);
    print_diagnostic(base::Severity::Error,
                     advice.empty() ? fmt::format("ovid: cannot read {}: {}\n", path, error)
                                    : "ovid: " + advice + "\n");
    return Unusable{2};
  }
  const std::string text = as_utf8(bytes);
  if (check_types && is_service_file(path, text)) set_environment_of(text);
  for (const AgentKind& kind : kinds)
    if (kind.loader) kind.loader->search_beside(path);
  ParsedFile result;
  if (is_service_file(path, text))
    result = check_types ? parse_typed_service(text, kinds, masters) : parse_service(text);
  else
    result = compat::parse(text, types_of(kinds), canonical_host, masters, finds_aliases);
  if (auto* configuration = std::get_if<config::Configuration>(&result))
    return std::move(*configuration);
  for (const AgentKind& kind : kinds)
    if (kind.loader) kind.loader->hand_over_if_needed();
  if (const std::string advice = file_advice(path, bytes); !advice.empty()) {
    print_diagnostic(base::Severity::Error, "ovid: " + advice + "\n");
    return Unusable{1};
  }
  for (const config::Mistake& each : std::get<std::vector<config::Mistake>>(result))
    print_diagnostic(base::Severity::Error, config::text_of(each, path) + "\n");
  return Unusable{1};
}

}  // namespace

std::variant<config::Configuration, Unusable> read_configuration(
    const std::string& path, const AgentKinds& kinds, const std::vector<int>& master_ports) {
  std::vector<config::Listener> masters;
  for (const int port : master_ports)
    masters.push_back({"127.0.0.1", static_cast<std::uint16_t>(port)});
  return read_either_format(path, kinds, masters, true);
}

std::variant<config::Configuration, Unusable> read_addresses(const std::string& path,
                                                             const AgentKinds& kinds) {
  return read_either_format(path, kinds, {}, false);
}

std::variant<config::Configuration, Unusable> read_offline(const std::string& path,
                                                           const AgentKinds& kinds) {
  return read_either_format(path, kinds, {}, true, false);
}

ParsedFile parse_service(std::string_view text, const AgentKinds& kinds) {
  return parse_typed_service(text, kinds, {});
}

ParsedFile parse_service(std::string_view text) {
  return config::read_service(text, nullptr, canonical_host);
}

std::optional<std::string> canonical_host(const std::string& host) {
  if (host == "localhost") return "127.0.0.1";
  if (host == "ip6-localhost" || host == "ip6-loopback") return "::1";
  addrinfo numeric{};
  numeric.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &numeric, &found) != 0)
    return host.find(':') == host.npos ? std::optional(host) : std::nullopt;
  freeaddrinfo(found);
  return address_of(host);
}

}  // namespace ovid::app
