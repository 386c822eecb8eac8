#include "bench/restate_cluster.hpp"

#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>

#include "bench/http_clients.hpp"
#include "bench/loopback.hpp"
#include "platform/os/files.hpp"

namespace ovid::bench {
namespace {

constexpr int kRestateNodes = 3;
// Offsets from the cluster's first port. The first three begin a block with one port per node.
constexpr int kRestatePeerPort = 0;
constexpr int kRestateAdminPort = kRestateNodes;
constexpr int kRestateIngressPort = 2 * kRestateNodes;
constexpr int kRestateServicePort = 3 * kRestateNodes;

/// Ovid keeps no history of calls and logs none, so Restate is spared both.
constexpr std::string_view kRestateService = R"js(
const [installation, port, keySeconds] = process.argv.slice(2);
if (parseInt(process.versions.node) < 22) {
  console.error(`Node.js in PATH is ${process.version}; expected 22 or later`);
  process.exit(1);
}
process.env.RESTATE_LOGGING = "WARN";
const restate = require(require.resolve("@restatedev/restate-sdk", {paths: [installation]}));

const value = async (context) => (await context.get("count")) ?? 0;
const add = async (context, {amount}) => {
  const count = await value(context) + amount;
  context.set("count", count);
  return count;
};
const keys = keySeconds > 0 ? {idempotencyRetention: {seconds: Number(keySeconds)}} : {};
const counter = restate.object({
  name: "Counter",
  handlers: {add, value: restate.handlers.object.shared(value)},
  options: {journalRetention: 0, ...keys},
});
const run = async (context, {number}) => {
  for (let step = 0; step < 3; ++step) number = await context.run("increment", () => number + 1);
  return number;
};
const steps = restate.workflow({name: "Steps", handlers: {run}, options: {journalRetention: 0}});
require("node:http2").createServer(restate.createEndpointHandler({services: [counter, steps]}))
  .listen(Number(port), "127.0.0.1");
)js";

/// Returns the native program. npm's own launcher would add a Node.js process to each node.
std::string find_restate_server(const std::filesystem::path& installation) {
  std::error_code missing;
  for (const auto& package :
       std::filesystem::directory_iterator(installation / "node_modules/@restatedev", missing))
    if (const auto program = package.path() / "bin/restate-server"; exists(program)) return program;
  throw BenchError(
      fmt::format("no restate-server in {}; {}", installation.string(), kHowToInstallRestate));
}

/// Environment variables would override the configuration.
Child run_without_environment(const std::vector<std::string>& command, Sessions sessions) {
  return Child::run(
      [&](const Channel&) {
        clearenv();
        app::exec_program(command.front(), command);
      },
      sessions);
}

}  // namespace

RestateCluster::RestateCluster(const Choice& choice, int partitions,
                               std::chrono::seconds key_lifetime)
    : folder_(choice.folder),
      port_(free_ports(kRestateServicePort + 1)),
      key_lifetime_(key_lifetime) {
  const auto installation = std::filesystem::absolute(choice.restate);
  const std::string server = find_restate_server(installation);
  const std::string node_js = app::program_in_path("node");
  if (node_js.empty()) throw BenchError("--restate needs Node.js in PATH");
  const auto start = [&](const std::vector<std::string>& command, int port) {
    connect_to(port, processes_.emplace_back(run_without_environment(command, choice.sessions)));
  };
  const std::string script = folder_.path() + "/counter.cjs";
  const int service_port = port_ + kRestateServicePort;
  app::write_file(script, kRestateService);
  start({node_js, script, installation, std::to_string(service_port),
         std::to_string(key_lifetime.count())},
        service_port);
  for (int node = 0; node < kRestateNodes; ++node) {
    const std::string file = fmt::format("{}/{}.toml", folder_.path(), node);
    app::write_file(file, configuration(node, partitions));
    start({server, "--config-file", file}, port_ + kRestatePeerPort + node);
  }
  repeat_until_success(
      port_ + kRestateAdminPort,
      {"/deployments", fmt::format(R"({{"uri": "http://127.0.0.1:{}"}})", service_port)});
  for (const int port : ports()) repeat_until_success(port, {"/Counter/ready/value"});
}

/// With a replication of 2, a write is acknowledged once two of the three nodes have synced it.
std::string RestateCluster::configuration(int node, int partitions) const {
  std::string peers;
  for (int peer = 0; peer < kRestateNodes; ++peer)
    peers += fmt::format("'http://127.0.0.1:{}',", port_ + kRestatePeerPort + peer);
  // By default, Restate removes expired keys once an hour.
  const std::string cleanup =
      key_lifetime_.count() > 0
          ? fmt::format("worker.cleanup-interval = '{}s'\n", key_lifetime_.count())
          : "";
  return fmt::format(
      "node-name = 'n{}'\nbase-dir = '{}'\nauto-provision = {}\ndefault-num-partitions = {}\n"
      "default-replication = 2\nlog-server.rocksdb-disable-wal-fsync = false\n"
      "disable-telemetry = true\nlog-filter = 'error'\n"
      "listen-mode = 'tcp'\nbind-ip = '127.0.0.1'\nadvertised-host = '127.0.0.1'\n"
      "bind-port = {}\nadmin.bind-port = {}\ningress.bind-port = {}\n"
      "metadata-client.addresses = [{}]\n{}",
      node, std::filesystem::absolute(folder_.path()).string(), node == 0, partitions,
      port_ + kRestatePeerPort + node, port_ + kRestateAdminPort + node,
      port_ + kRestateIngressPort + node, peers, cleanup);
}

std::vector<int> RestateCluster::ports() const {
  const int first = port_ + kRestateIngressPort;
  return {first, first + 1, first + 2};
}

Usage RestateCluster::usage() const {
  Usage total;
  for (const Child& process : processes_) {
    if (const auto how = process.ended()) throw BenchError("a process of Restate exited: " + *how);
    total += process.usage();
  }
  return total;
}

}  // namespace ovid::bench
