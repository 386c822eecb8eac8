#include "runtime/server/service/call_meters.hpp"

#include <chrono>
#include <cstdlib>
#include <ctime>

#include <fmt/format.h>

#include "agents/entities/application.hpp"
#include "platform/zeromq/now.hpp"
#include "replication/config/registry.hpp"
#include "runtime/operator/method_health.hpp"

namespace ovid::app {
namespace {

/// Workers inherit the zone of their box. Two names of one zone have the same offsets.
std::string local_time_zone() {
  const auto offset_in = [](std::chrono::month month) {
    const auto today = std::chrono::floor<std::chrono::days>(std::chrono::system_clock::now());
    const std::time_t time = std::chrono::system_clock::to_time_t(
        std::chrono::sys_days(std::chrono::year_month_day(today).year() / month / 15));
    std::tm local{};
    ::localtime_r(&time, &local);
    const auto minutes = std::abs(local.tm_gmtoff) / 60;
    return fmt::format("{}{:02}:{:02}", local.tm_gmtoff < 0 ? '-' : '+', minutes / 60,
                       minutes % 60);
  };
  ::tzset();
  const std::string january = offset_in(std::chrono::January);
  const std::string july = offset_in(std::chrono::July);
  return january == july ? january : january + "/" + july;
}

}  // namespace

entities::CallMeter* CallMeters::find(const std::string& agent) {
  const auto& agents = supervisor_.layout().spec.agents;
  const auto spec = agents.find(agent);
  if (spec == agents.end() || spec->second.logging != cluster::Logging::Keyed) return nullptr;
  const std::string& type = spec->second.type;
  auto& by_type = meters_[agent];
  if (const auto known = by_type.find(type); known != by_type.end()) return &known->second;
  const AgentKind& kind = kind_of(kinds_, type);
  if (!kind.application) return nullptr;
  const auto code = [this, agent] {
    return running_code({supervisor_.layout(), supervisor_.reports()}, agent);
  };
  const entities::CallMeter::Settings settings{kind.application->schema(), kind.version, net::now,
                                               code};
  return &by_type.try_emplace(type, settings).first->second;
}

std::map<std::string, entities::ApplicationFigures> CallMeters::figures(
    const workers::BoxWorkers& workers) {
  std::map<std::string, entities::ApplicationFigures> all;
  for (const auto& [agent, spec] : supervisor_.layout().spec.agents)
    if (const entities::CallMeter* meter = find(agent)) {
      all[agent] = meter->figures(workers.hanging_methods(agent, spec.type));
      if (!kind_of(kinds_, spec.type).application->schema().uses_utc)
        all[agent].time_zone = local_time_zone();
    }
  return all;
}

}  // namespace ovid::app
