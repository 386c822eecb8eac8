#include "app/commands/grid/launch_plan.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agents/kinds/drain_time.hpp"
#include "agents/kinds/service_spec.hpp"
#include "app/commands/grid/grid_data.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/registry.hpp"
#include "runtime/server/node/box_directory.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "runtime/server/service/gateway_settings.hpp"

namespace ovid::app {
namespace {

bool decides_log_level(const std::string& typed) {
  const std::string option = usual_spelling(typed);
  return (option.starts_with("--log") && !option.starts_with("--log-agents") &&
          !option.starts_with("--log-format")) ||
         option == "--debug";
}

/// A wildcard address becomes the loopback address of its family.
std::string gateway_url(const config::Gateway& gateway, config::Endpoint address) {
  if (config::is_wildcard(address))
    address.host = address.host.find(':') == std::string::npos ? "127.0.0.1" : "::1";
  const bool is_zmq = gateway.protocol == "zmq";
  return fmt::format("{}{}://{}",
                     is_zmq                       ? "tcp"
                     : gateway.protocol == "http" ? "http"
                                                  : "redis",
                     gateway.tls_cert_file.empty() ? "" : "s", config::address_text(address));
}

/// The places of the boxes that host an agent whose kind has this property.
std::set<std::size_t> boxes_with(bool AgentKind::*property, const config::Configuration& grid,
                                 const AgentKinds& kinds) {
  std::set<std::size_t> boxes;
  for (const auto& [id, agent] : grid.agents) {
    if (!(kind_of(kinds, agent).*property)) continue;
    if (agent.boxes.size() <= 1) {
      boxes.insert(agent.box);
      continue;
    }
    const cluster::Layout layout = cluster::initial_layout(spec_of(grid, kinds));
    boxes.insert(layout.groups.at(layout.owner(agent.name, {}).group).boxes.front());
  }
  return boxes;
}

}  // namespace

LaunchPlan::LaunchPlan(const GridOptions& options, const config::Configuration& file)
    : options_(options), file_(file) {
  if (file.is_service())
    directory_ = data_root_of(options).string() + "/" + file.name;
  else
    is_quiet_ = true;
  for (const config::Box& box : file.boxes) ranks_.push_back(box.name);
}

BoxProcesses::Plans LaunchPlan::initial() {
  auto grid = read_applied();
  if (!grid) return plans_of(file_);
  has_data_ = true;
  if (grid->gateways != file_.gateways) applied_gateways_ = grid->gateways;
  applied_.clear();  // so that changed() tells which of these boxes are leaving
  for (const config::Box& box : file_.boxes) {
    if (std::ranges::count(grid->boxes, box.name, &config::Box::name) > 0) continue;
    // A box that is being removed may still have replicas to hand over.
    if (std::filesystem::exists(directory_ + "/" + box.name))
      grid->boxes.push_back(box);
    else
      print_error(
          fmt::format("ovid: not starting {}: it is not a box of {} until `ovid apply` adds it\n",
                      box.name, file_.name));
  }
  return plans_of(*grid);
}

bool LaunchPlan::has_remote_boxes() {
  auto applied = read_applied();
  applied_.clear();
  const auto is_spread = [this](const config::Configuration& grid) {
    return hosts_.local_boxes(grid).size() < grid.boxes.size();
  };
  return is_spread(file_) || (applied && is_spread(*applied));
}

std::string LaunchPlan::introduction(const BoxProcesses::Plans& plans, bool applies_file) const {
  std::map<std::string, std::string> urls;  // by gateway
  for (const BoxProcesses::Plan& box : plans) {
    std::vector<config::Gateway> gateways = file_.gateways;
    if (applied_gateways_ && !applies_file) {
      gateways = *applied_gateways_;
      LocalGatewaySettings(box.name, directory_ + "/" + box.name, false).overlay(gateways, file_);
    }
    for (const config::Gateway& gateway : gateways)
      if (const auto address = gateway.listen.find(box.name); address != gateway.listen.end())
        urls[gateway.name] += " " + gateway_url(gateway, address->second);
  }
  std::string text;
  for (const auto& [name, list] : urls) text += fmt::format("ovid: gateway {}:{}\n", name, list);
  if (has_data_)
    text += fmt::format("ovid: using the data in {}; --fresh would delete it\n", directory_);
  return text;
}

std::optional<BoxProcesses::Plans> LaunchPlan::changed() {
  const auto grid = read_applied();
  return grid ? std::optional(plans_of(*grid)) : std::nullopt;
}

std::optional<config::Configuration> LaunchPlan::read_applied() {
  std::string text;
  if (!read_file(newest_applied_file(directory_), text).empty() ||
      std::exchange(applied_, text) == text)
    return std::nullopt;
  ParsedFile parsed = parse_service(text, options_.kinds);
  auto* grid = std::get_if<config::Configuration>(&parsed);
  if (!grid) {
    print_error(fmt::format("ovid: cannot follow {}\n",
                            config::text_of(std::get<1>(parsed).front(), "applied.toml")));
    return std::nullopt;
  }
  for (config::Box& box : grid->boxes) {
    const auto local = std::ranges::find(file_.boxes, box.name, &config::Box::name);
    if (local != file_.boxes.end()) box = *local;
    if (std::ranges::count(ranks_, box.name) == 0) ranks_.push_back(box.name);
  }
  return std::move(*grid);
}

BoxProcesses::Plans LaunchPlan::plans_of(const config::Configuration& grid) {
  const auto interactive = boxes_with(&AgentKind::talks_to_person, grid, options_.kinds);
  const auto controlling = boxes_with(&AgentKind::controls_boxes, grid, options_.kinds);
  BoxProcesses::Plans plans;
  for (const std::size_t i : hosts_.local_boxes(grid)) {
    BoxProcesses::Plan plan{
        grid.boxes[i].name, {}, interactive.contains(i), controlling.contains(i)};
    if (options_.master_port > 0)
      plan.master_port = options_.master_port +
                         static_cast<int>(std::ranges::find(ranks_, plan.name) - ranks_.begin());
    plan.drain = longest_drain(grid, options_.kinds);
    plan.command = command_of(plan, is_quiet_ || !interactive.empty());
    plans.push_back(std::move(plan));
  }
  return plans;
}

std::vector<std::string> LaunchPlan::command_of(const BoxProcesses::Plan& box, bool quiet) const {
  std::vector<std::string> command{"ovid", "run", options_.file, box.name};
  const auto& given = options_.run_options;
  if (std::ranges::none_of(given, decides_log_level)) {
    command.insert(command.end(), {"--log-level", quiet ? "error" : "warning"});
    const auto is_loaded_code = [this](const auto& agent) {
      return kind_of(options_.kinds, agent.second).code_hash != 0;
    };
    const auto is_given = [](const std::string& each) { return each.starts_with("--log-agents"); };
    if (std::ranges::any_of(file_.agents, is_loaded_code) && std::ranges::none_of(given, is_given))
      command.insert(command.end(), {"--log-agents", "info"});
  }
  if (box.master_port > 0)
    command.insert(command.end(), {"--master", std::to_string(box.master_port)});
  command.insert(command.end(), given.begin(), given.end());
  return command;
}

}  // namespace ovid::app
