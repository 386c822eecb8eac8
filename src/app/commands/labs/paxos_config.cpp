#include "app/commands/labs/paxos_config.hpp"

#include <functional>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "labs/paxos/controller.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {
namespace {

// Ids, ports and limits are those of the Go implementation.
constexpr int kFailuresMax = 49;
constexpr int kClientsMax = 100;
constexpr int kFirstClient = 100;
constexpr int kController = 999;
constexpr int kControllerPort = 9999;

std::vector<int> numbers(int first, int count) {
  std::vector<int> all;
  for (int i = 0; i < count; ++i) all.push_back(first + i);
  return all;
}

/// "1": { "1": port }, for each id.
std::string routes(const std::vector<int>& ids, int port) {
  std::vector<std::string> all;
  for (const int id : ids) all.push_back(fmt::format("\"{0}\": {{ \"{0}\": {1} }}", id, port));
  return fmt::format("{}", fmt::join(all, ", "));
}

std::string agent(int id, const char* type, int port, const std::string& attributes,
                  const std::string& routes) {
  return fmt::format(
      "  \"{}\": {{\n    \"type\": \"{}\",\n    \"box\": \"127.0.0.1:{}\",\n"
      "    \"attrs\": {{ {} }},\n    \"routes\": {{ {} }}\n  }}",
      id, type, port, attributes, routes);
}

}  // namespace

void declare_paxos_config(CLI::App& command, RawPaxosConfig& raw) {
  add(command, "failures", "F", take_integer(raw.failures, 0, kFailuresMax),
      "failures to tolerate; the group has 2F + 1 replicas")
      .required();
  add(command, "clients", "CLIENTS", take_integer(raw.clients, 1, kClientsMax), "number of clients")
      .required();
  add(command, "mode", "manual|script",
      take_choice(raw.mode, Choices<std::string>{{"manual", "manual"}, {"script", "script"}}),
      "source of messages: the controller (manual) or each client (script)")
      .required();
}

std::variant<Answer, std::string> paxos_config_of(const RawPaxosConfig& raw) {
  const std::vector<int> replicas = numbers(1, 2 * raw.failures + 1);
  const std::vector<int> clients = numbers(kFirstClient, raw.clients);
  std::vector<std::string> agents;
  for (const int id : replicas)
    agents.push_back(agent(id, "paxos_replica", paxos::Controller::kReplicaPorts + id,
                           fmt::format("\"myid\": {0}, \"replicas\": {1}, \"clients\": {2}, "
                                       "\"output\": \"tmp/replica_{0}.output\"",
                                       id, replicas, clients),
                           routes(replicas, 1) + ", " + routes(clients, 1)));
  for (const int id : clients)
    agents.push_back(agent(
        id, "paxos_client", paxos::Controller::kClientPorts + id,
        fmt::format("\"myid\": {}, \"replicas\": {}, \"mode\": \"{}\"", id, replicas, raw.mode),
        routes(replicas, 2)));
  agents.push_back(agent(kController, "paxos_controller", kControllerPort,
                         fmt::format("\"replicas\": {}, \"clients\": {}", replicas, clients),
                         routes(replicas, 9) + ", " + routes(clients, 9)));
  return Answer{fmt::format("{{\n{}\n}}\n", fmt::join(agents, ",\n")), 0};
}

}  // namespace ovid::app
