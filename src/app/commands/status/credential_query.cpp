#include "app/commands/status/credential_query.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <toml++/toml.h>

#include "app/commands/status/credential_plan.hpp"
#include "core/base/base64.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "runtime/server/security/gateway_files.hpp"
#include "runtime/server/service/gateway_settings.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

constexpr const char* kInstalledServiceFile = "service.toml";

struct CredentialQuery {
  std::map<std::string, CredentialChange> boxes{};
  std::vector<std::string> applied{};
  CredentialOptions options{};
};

/// The strings of secrets.yaml use only the escapes that YAML shares with TOML.
std::string listed_contents(const std::string& text) try {
  if (!text.starts_with('"')) return base::from_base64(text);
  const toml::table table = toml::parse("text = " + text);
  return table["text"].value_or(std::string());
} catch (const toml::parse_error&) {
  throw base::CannotStart("secrets.yaml has a malformed string; run `ovid deploy` again");
}

CredentialQuery read_credential_query(const config::Configuration& release, std::istream& input) {
  CredentialQuery query;
  std::set<std::string> options;
  for (std::string line; std::getline(input, line);) {
    std::istringstream words(line);
    std::string kind;
    std::string subject;
    std::string path;
    std::string contents;
    std::getline(words >> kind >> subject >> path >> std::ws, contents);
    if (kind == "option") options.insert(subject);
    if (kind == "applied") query.applied.push_back(base::from_base64(subject));
    if (kind != "box" && kind != "installed" && kind != "shipped") continue;
    const config::Box* const box = box_named(release, subject);
    if (!box) throw base::CannotStart("the input names a box that the service file lacks");
    CredentialChange& change = query.boxes.emplace(subject, CredentialChange{*box}).first->second;
    BoxCredentials& side = kind == "installed" ? change.installed : change.shipped;
    if (kind != "box") side.files[base::from_base64(path)] = listed_contents(contents);
  }
  query.options = {.allows_lockout = options.contains("allow-lockout"),
                   .allows_older = options.contains("allow-older-certificates"),
                   .accepts_problems = options.contains("accept-problems"),
                   .can_keep = options.contains("can-keep")};
  return query;
}

/// Returns the gateways that listen on the box, with one spelling for each path.
std::vector<config::Gateway> gateways_on_box(std::vector<config::Gateway> all,
                                             const std::string& box) {
  std::erase_if(all, [&box](const config::Gateway& each) { return !each.listen.contains(box); });
  const auto normalize = [](std::string& path) {
    path = std::filesystem::path(path).lexically_normal();
  };
  for (config::Gateway& gateway : all) {
    for (const auto& [key, path] : config::kGatewayFiles) normalize(gateway.*path);
    std::ranges::for_each(gateway.other_password_files, normalize);
  }
  return all;
}

/// As in a box, the applied file wins, and the host's own file supplies what that lacks.
std::vector<config::Gateway> installed_gateways(const CredentialChange& change,
                                                std::vector<std::string> texts) {
  if (const auto own = change.installed.files.find(kInstalledServiceFile);
      own != change.installed.files.end())
    texts.insert(texts.begin(), as_utf8(own->second));
  const std::vector<config::Configuration> files = parse_applied(texts);
  std::vector<config::Gateway> all = applied_gateways(files, {});
  for (config::Gateway& gateway : all)
    if (const config::Gateway* own = gateway_named(files.front(), gateway.name))
      use_flat_names(gateway, *own);
  return gateways_on_box(std::move(all), change.box.name);
}

/// Returns the lines that ask the script for the files which the input lacks.
std::string credential_reads(const CredentialChange& change) {
  std::set<std::string> paths;
  std::string lines;
  const auto ask = [&](const char* name, const BoxCredentials& side) {
    for (const config::Gateway& gateway : side.gateways)
      for (const GatewayFile& file : files_of(gateway)) paths.insert(file.path);
    std::string words;
    for (const std::string& path : paths)
      if (!side.files.contains(path)) words += " " + base::in_base64(path);
    if (!words.empty()) lines += fmt::format("read {} {}{}\n", name, change.box.name, words);
  };
  ask("shipped", change.shipped);
  if (!paths.empty()) paths.insert(kInstalledServiceFile);
  ask("installed", change.installed);
  return lines;
}

/// Returns each distinct line once, with the boxes to which it applies.
std::string credential_lines(const char* prefix, const std::map<std::string, CredentialPlan>& plans,
                             std::vector<CredentialPlan::Line> CredentialPlan::*field) {
  using Entry = std::pair<CredentialPlan::Line, std::set<std::string>>;
  std::vector<Entry> entries;
  for (const auto& [box, plan] : plans)
    for (const CredentialPlan::Line& line : plan.*field) {
      const auto known = std::ranges::find(entries, line, &Entry::first);
      if (known == entries.end())
        entries.push_back({line, {box}});
      else
        known->second.insert(box);
    }
  std::string text;
  for (const auto& [line, boxes] : entries)
    text += fmt::format("{}gateway {} on {}: {}\n", prefix, line.gateway, fmt::join(boxes, ", "),
                        base::on_one_line(line.text));
  return text;
}

}  // namespace

void answer_credentials(const config::Configuration& release, std::istream& input) {
  CredentialQuery query = read_credential_query(release, input);
  std::string reads;
  for (auto& [box, change] : query.boxes) {
    change.shipped.gateways = gateways_on_box(release.gateways, box);
    change.installed.gateways = installed_gateways(change, query.applied);
    reads += credential_reads(change);
  }
  if (!reads.empty()) return print_result(reads);
  std::map<std::string, CredentialPlan> plans;
  for (auto& [box, change] : query.boxes) {
    for (const auto& [name, other] : query.boxes)
      for (const auto& file : other.installed.files)
        if (!file.second.empty()) change.elsewhere.insert(file);
    plans[box] = plan_credentials(change, query.options, gateways::Validity::now());
    for (const std::string& path : plans[box].kept)
      print_result(fmt::format("keep {} {}\n", box, base::in_base64(path)));
  }
  const std::string changes = credential_lines("say   ", plans, &CredentialPlan::changes);
  if (!changes.empty()) print_result("say Credentials:\n" + changes);
  print_result(credential_lines("refuse ", plans, &CredentialPlan::refusals));
}

}  // namespace ovid::app
