#include "app/commands/operate/omitted_agent.hpp"

#include <algorithm>
#include <variant>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "runtime/server/service/call_client.hpp"
#include "runtime/server/service/service_files.hpp"

namespace ovid::app {
namespace {

/// An invalid file has no names, so that its errors do not hide a usage error.
std::vector<std::string> agent_names_in(const std::string& file) try {
  std::vector<std::string> names;
  for (const auto& [id, plan] : load_service(file).agents) names.push_back(plan.name);
  return names;
} catch (const base::CannotStart&) {
  return {};
}

std::string agent_required_of(const std::vector<std::string>& names) {
  if (names.empty()) return "AGENT is required after FILE";
  return fmt::format("AGENT is required after FILE; expected {}", fmt::join(names, " or "));
}

}  // namespace

bool file_has_agent(const OperatorOptions& options, const std::string& name) {
  return std::ranges::contains(agent_names_in(options.file), name);
}

std::string agent_required(const OperatorOptions& options) {
  return agent_required_of(agent_names_in(options.file));
}

base::Error use_only_application(OperatorOptions& options) {
  std::vector<std::string> names;
  for (const auto& [id, plan] : load_service(options.file).agents)
    if (plan.type.contains(':')) names.push_back(plan.name);
  if (names.size() > 1) {
    CallClient client(options.file, options.key, options.box);
    std::vector<std::string> applications;
    for (const std::string& name : names) {
      const auto is_application = client.is_application(name);
      if (std::holds_alternative<std::string>(is_application))
        return base::Error(agent_required_of(names));
      if (std::get<bool>(is_application)) applications.push_back(name);
    }
    names = applications;
  }
  if (names.empty()) return base::Error("the file has no application");
  if (names.size() > 1) return base::Error(agent_required_of(names));
  options.agent = names.front();
  return {};
}

}  // namespace ovid::app
