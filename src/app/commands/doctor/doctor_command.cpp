#include "app/commands/doctor/doctor_command.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <iterator>
#include <optional>
#include <thread>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/legacy_json/interface.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/security/credentials.hpp"
#include "runtime/server/security/membership.hpp"
#include "runtime/server/security/node_keys.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

using Json = nlohmann::ordered_json;
using Clock = std::chrono::steady_clock;

/// A node that has just been started, or has lost a connection, tries again within a second; on a
/// busy machine it may take longer.
constexpr std::chrono::milliseconds kSettlingMax{3000};
constexpr std::chrono::milliseconds kPause{200};

bool is_wrong(const Finding& finding) {
  return finding.wrong;
}

bool may_pass(const std::vector<Finding>& findings) {
  return std::any_of(findings.begin(), findings.end(), [](const Finding& each) {
    return each.kind == "not_connected" || each.kind == "not_seen" || each.kind == "no_answer";
  });
}

/// A connection that was seen once can be made: nodes close those on which nobody answers, and make
/// them again.
void remember_connections(const Examination& before, Examination& now) {
  for (std::size_t i = 0; i < now.ports.size(); ++i)
    now.ports[i].connected_to.insert(before.ports[i].connected_to.begin(),
                                     before.ports[i].connected_to.end());
}

/// Whom the node sees, of so many nodes; empty if that is not known.
std::string sight_of(const MeshPort& port, std::size_t nodes) {
  constexpr std::size_t kListedMax = 10;
  if (port.alive.empty() || nodes == 1) return "";
  std::set<int> others = port.alive;
  others.erase(port.node->mesh.self.value);
  if (others.size() == nodes - 1) return ", sees all peers";
  if (others.empty()) return ", sees no peers";
  if (others.size() > kListedMax)
    return fmt::format(", sees {} of {} peers", others.size(), nodes - 1);
  return fmt::format(", sees only {}", fmt::join(others, ", "));
}

std::string who_is_at(const MeshPort& port, std::size_t nodes) {
  if (port.unresolved) return "cannot resolve the host name";
  if (port.holder)
    return fmt::format("process {}{}: {}", port.holder->id, sight_of(port, nodes),
                       port.holder->command());
  if (!port.user.empty()) return "a process of user " + port.user;
  switch (port.heard) {
    case net::Heard::Refused:
      return "no listener";
    case net::Heard::NoRoute:
      return "no route to host";
    case net::Heard::Nothing:
      return "no response";
    case net::Heard::ZeroMq:
      return "speaks ZeroMQ";
    case net::Heard::Silence:
    case net::Heard::Otherwise:
      break;
  }
  return "does not speak ZeroMQ";
}

void append(std::string& text, const std::vector<Finding>& findings, bool wrong) {
  for (const Finding& each : findings) {
    if (each.wrong != wrong) continue;
    text += fmt::format("- {}\n", each.what);
    if (!each.to_do.empty()) text += fmt::format("  What to do: {}.\n", each.to_do);
  }
}

Json json_of(const MeshPort& port, int id) {
  Json object{{"node", id},
              {"host", port.address.host},
              {"port", port.address.port},
              {"open", port.heard != net::Heard::Refused && port.heard != net::Heard::Nothing &&
                           port.heard != net::Heard::NoRoute},
              {"speaks_zeromq", port.heard == net::Heard::ZeroMq}};
  if (!port.user.empty()) object["user"] = port.user;
  if (port.holder) {
    object["process"] = port.holder->id;
    object["program"] = port.holder->program;
    object["command"] = port.holder->command();
  }
  if (port.node)
    object["started_as"] = {{"id", port.node->mesh.self.value},
                            {"n", port.node->mesh.nodes},
                            {"grid", port.node->grid},
                            {"base_port", port.node->mesh.base_port},
                            {"wire_version", port.node->wire_version}};
  if (!port.alive.empty()) object["alive"] = port.alive;
  return object;
}

std::string nobody_runs(const GridPlan& wanted) {
  std::string which;
  if (wanted.mesh.base_port != 0) which += fmt::format(" with base port {}", wanted.mesh.base_port);
  if (!wanted.mesh.host.empty()) which += " at " + wanted.mesh.host;
  if (!wanted.grid.empty()) which += fmt::format(" of the grid \"{}\"", wanted.grid);
  return fmt::format(
      "no running node{} was found on this machine; specify the grid with {} doctor --nodes N or "
      "--config FILE",
      which, own_program());
}

GridPlan plan_of(const RawDoctor& raw, const config::Configuration& grid) {
  GridPlan plan;
  plan.mesh.nodes = static_cast<int>(grid.boxes.size());
  plan.grid = compat::grid_name(grid);
  plan.file = raw.file;
  for (const config::Box& each : grid.boxes) {
    const auto id = static_cast<std::uint16_t>(plan.boxes.size());
    plan.mesh.elsewhere[{id}] = {each.host, each.port};
    plan.boxes.push_back(each.name);
  }
  return plan;
}

std::string with_findings(std::string text, const std::vector<Finding>& findings) {
  const auto wrong = std::count_if(findings.begin(), findings.end(), is_wrong);
  text += wrong == 0 ? "\nNothing wrong was found.\n" : "\nProblems:\n";
  append(text, findings, true);
  if (wrong < static_cast<std::ptrdiff_t>(findings.size())) text += "\nNotes:\n";
  append(text, findings, false);
  return base::printable_lines(text);
}

std::string json_with_findings(Json object, const std::vector<Finding>& findings) {
  object["findings"] = Json::array();
  for (const Finding& each : findings)
    object["findings"].push_back({{"kind", each.kind},
                                  {"wrong", each.wrong},
                                  {"nodes", each.nodes},
                                  {"what", each.what},
                                  {"to_do", each.to_do}});
  // Command lines of processes may hold any bytes.
  return object.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

void add_own_findings(int id, const std::string& box, const rpc::Status::Reply& reply,
                      std::vector<Finding>& findings) {
  const auto on_box = [&box](const std::string& text) {
    return fmt::format("On box {}, {}.", box, base::on_one_line(text));
  };
  for (const auto& [why, gateway] : reply.unusable_gateways)
    findings.push_back({"unusable_gateway",
                        {id},
                        on_box(why),
                        "correct that on the box's host, because no client can use the gateway"});
  for (const std::string& problem : reply.problems)
    if (!reply.unusable_gateways.contains(problem))
      findings.push_back({"box_problem",
                          {id},
                          on_box(problem),
                          "run `ovid status`, and check the log of the box",
                          false});
}

int run_remote_doctor(const RemoteGrid& plan, const DoctorOptions& options) {
  zmq::context_t context = net::make_context();
  net::OperatorClient client(context, operator_key(plan.grid, {plan.file, options.key}));
  const Clock::time_point end = Clock::now() + kSettlingMax;
  std::vector<RemoteBox> boxes = ask_identities(client, plan);
  while (may_pass(diagnose(plan, boxes)) && Clock::now() < end) {
    std::this_thread::sleep_for(kPause);
    boxes = ask_identities(client, plan);
  }
  std::vector<Finding> findings = diagnose(plan, boxes);
  if (plan.grid.is_service() && std::none_of(findings.begin(), findings.end(), is_wrong)) {
    const Survey survey = GridClient(plan.file, options.key).survey();
    std::ranges::move(diagnose_disks(plan, survey.reports), std::back_inserter(findings));
    std::ranges::move(diagnose_methods(survey), std::back_inserter(findings));
    for (std::size_t id = 0; id < boxes.size(); ++id)
      if (const auto own = survey.replies.find(boxes[id].member.name); own != survey.replies.end())
        add_own_findings(static_cast<int>(id), own->first, own->second, findings);
  }
  const bool well = std::none_of(findings.begin(), findings.end(), is_wrong);
  std::string text =
      fmt::format("A grid of {} box{}:\n", boxes.size(), boxes.size() == 1 ? "" : "es");
  Json nodes = Json::array();
  for (const auto& [member, error, identity] : boxes) {
    const bool responds = error == net::RequestError::None;
    text += fmt::format("  box {} at {}: {}\n", member.name, net::text_of(member.address),
                        responds ? "responds" : net::text_of(error));
    nodes.push_back({{"node", nodes.size()},
                     {"box", member.name},
                     {"host", member.address.host},
                     {"port", member.address.port},
                     {"responds", responds}});
  }
  const Json object{{"well", well}, {"n", boxes.size()}, {"grid", plan.name}, {"nodes", nodes}};
  print_result(options.json ? json_with_findings(object, findings) : with_findings(text, findings));
  return well ? 0 : 1;
}

}  // namespace

void declare_doctor(CLI::App& doctor, RawDoctor& raw) {
  raw.node.id = -1;
  raw.node.base_port = 0;
  raw.node.host.clear();
  add_integer(doctor, "--nodes", raw.node.nodes, 1, base::kNodesMax, "number of nodes");
  declare_grid(doctor, raw.node);
  for (const char* name : {"--nodes", "--base-port", "--host", "--grid"})
    option_of(doctor, name).shown_default("detected");
  add_text(doctor, "--config", "FILE", raw.file,
           "check the boxes of this service file or JSON configuration");
  add_text(doctor, "file", "FILE", raw.file, "same as --config");
  add_text(doctor, "--key", "PATH", raw.node.key, kKeyOptionHelp);
  add_flag(doctor, "--json", raw.json, "print one JSON object");
}

std::variant<DoctorOptions, std::string> doctor_options_of(const RawDoctor& raw) {
  if (!raw.file.empty()) {
    const auto file = read_addresses(raw.file, raw.kinds);
    const auto* grid = std::get_if<config::Configuration>(&file);
    if (grid == nullptr) return "cannot use " + raw.file;
    if (grid->is_service())
      return DoctorOptions{
          {}, raw.json, raw.node.key, {{*grid, grid->name, raw.file, file_fingerprint(*grid)}}};
    DoctorOptions options{plan_of(raw, *grid), raw.json,
                          find_key_directory(raw.node.key, raw.file)};
    if (!options.key.empty())
      options.remote = {with_public_keys(*grid, options.key), options.plan.grid, raw.file};
    return options;
  }
  if (raw.node.nodes == 0 && !raw.node.peers.empty()) return "--peer needs --nodes";
  auto mesh = mesh_of(raw.node);
  if (auto* what = std::get_if<std::string>(&mesh)) return std::move(*what);
  return DoctorOptions{
      {std::get<net::MeshConfig>(std::move(mesh)), raw.node.grid, raw.node.ephemeral_ok},
      raw.json,
      raw.node.key};
}

std::string report(const Examination& examination, const std::vector<Finding>& findings) {
  std::string text = fmt::format("A grid of {} node{}:\n", examination.ports.size(),
                                 examination.ports.size() == 1 ? "" : "s");
  for (std::size_t id = 0; id < examination.ports.size(); ++id) {
    const MeshPort& port = examination.ports[id];
    text += fmt::format("  node {} at {}:{}: {}\n", id, port.address.host, port.address.port,
                        who_is_at(port, examination.ports.size()));
  }
  return with_findings(std::move(text), findings);
}

std::string json_report(const Examination& examination, const std::vector<Finding>& findings) {
  Json object{{"well", std::none_of(findings.begin(), findings.end(), is_wrong)},
              {"n", examination.plan.mesh.nodes},
              {"grid", examination.plan.grid},
              {"base_port", examination.plan.mesh.base_port}};
  object["nodes"] = Json::array();
  for (std::size_t id = 0; id < examination.ports.size(); ++id)
    object["nodes"].push_back(json_of(examination.ports[id], static_cast<int>(id)));
  return json_with_findings(std::move(object), findings);
}

int run_doctor(const DoctorOptions& options, const Surroundings& surroundings) {
  if (options.remote) return run_remote_doctor(*options.remote, options);
  const GridPlan plan = completed(options.plan);
  if (plan.mesh.nodes == 0) throw base::CannotStart(nobody_runs(options.plan));
  if (!options.key.empty())
    return run_remote_doctor({with_public_keys(grid_of(plan.mesh), options.key), plan.grid, ""},
                             options);
  const Clock::time_point end = Clock::now() + kSettlingMax;
  Examination examination = examine(plan, surroundings);
  std::vector<Finding> findings = diagnose(examination);
  while (may_pass(findings) && Clock::now() < end) {
    std::this_thread::sleep_for(kPause);
    Examination next = examine(plan, surroundings);
    remember_connections(examination, next);
    examination = std::move(next);
    findings = diagnose(examination);
  }
  print_result(options.json ? json_report(examination, findings) : report(examination, findings));
  return std::any_of(findings.begin(), findings.end(), is_wrong) ? 1 : 0;
}

}  // namespace ovid::app
