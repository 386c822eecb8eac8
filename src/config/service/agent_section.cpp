#include "config/service/agent_section.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include <fmt/format.h>

#include "cluster/layout/layout.hpp"
#include "config/attribute_reader.hpp"
#include "config/route_reader.hpp"
#include "config/service/section.hpp"
#include "config/type_reader.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

/// Higher ports and virtual ids belong to calls from outside.
constexpr int kRoutedPortMax = agent::kFirstCallPort - 1;
constexpr const char* kTargetSyntax = R"("agent", "agent:port" or a list of these)";

using Names = std::vector<std::string>;

/// Reads one table into `plan`. Borrows all arguments.
class AgentSection {
 public:
  AgentSection(const Json& table, AgentPlan& plan, std::vector<Mistake>& mistakes)
      : table_(table),
        plan_(plan),
        mistakes_(mistakes),
        complaints_(mistakes, table.key),
        section_(table, "", {"type", "attrs", "routes", "box", "boxes", "replicas", "shards"},
                 complaints_) {}

  void read(const ServiceTypes* types, const Names& agents, const Names& boxes) {
    plan_.replicas = section_.count("replicas", cluster::kReplicasMax);
    plan_.shards = section_.count("shards", cluster::kShardsMax);
    read_placement(boxes);
    if (types)
      type_ = read_type(types->types, table_, section_.find("type"), complaints_);
    else if (const Json* type = section_.require("type", "a string"))
      plan_.type = type->text;
    const Json* routes = section_.table("routes");
    if (routes)
      for (const Json& route : routes->items) read_route(route, agents);
    const Json* attrs = section_.table("attrs");
    if (!types || !type_ || !attrs) return;
    plan_.type = type_->name;
    plan_.protocol = type_->protocol;
    const std::size_t earlier = mistakes_.size();
    plan_.attributes = read_attributes(*attrs, *type_, complaints_);
    if (mistakes_.size() == earlier && types->check_transformations)
      report(types->check_transformations(plan_));
    if (!routes) return;
    check_counts(*type_, plan_, *attrs, complaints_);
    for (const auto& [id, key] : required_routes(*type_, plan_.attributes))
      if (!plan_.routes.contains(id))
        section_.reject(key, "no route for " + route_name(id),
                        fmt::format(R"({} = "<agent>" in routes)", route_name(id)));
  }

  void check_wiring(const Configuration& service, PhysicalId id) const {
    if (type_ && type_->check_wiring) report(type_->check_wiring(service, id));
  }

 private:
  void report(const std::vector<WiringError>& errors) const {
    for (const WiringError& each : errors) section_.reject(each.key, each.problem, each.expected);
  }

  void read_placement(const Names& boxes) {
    const std::size_t earlier = mistakes_.size();
    if (section_.find("box") && section_.find("boxes"))
      section_.reject("boxes", "conflicts with `box`", "only one of them");
    if (const Json* chosen = section_.find(section_.find("box") ? "box" : "boxes")) {
      for (const Json* name : strings_in(*chosen, chosen->key, "a box name", complaints_)) {
        const auto box =
            static_cast<std::size_t>(std::ranges::find(boxes, name->text) - boxes.begin());
        const std::string shown = base::shown(name->text);
        if (box == boxes.size())
          complaints_.add(name->line, chosen->key, "unknown box " + shown, some_of(boxes));
        else if (std::ranges::count(plan_.boxes, box) > 0)
          complaints_.add(name->line, chosen->key, shown + " is listed twice", "each box once");
        else
          plan_.boxes.push_back(box);
      }
      if (plan_.boxes.empty() && mistakes_.size() == earlier)
        section_.reject(chosen->key, "the list is empty", some_of(boxes));
    } else {
      for (std::size_t box = 0; box < boxes.size(); ++box) plan_.boxes.push_back(box);
    }
    if (plan_.boxes.empty() || mistakes_.size() > earlier) return;
    plan_.box = plan_.boxes.front();
    if (plan_.boxes.size() < static_cast<std::size_t>(plan_.replicas))
      section_.reject("replicas",
                      fmt::format("{0} replicas need {0} boxes, but the agent may use only {1}",
                                  plan_.replicas, plan_.boxes.size()),
                      "more boxes or fewer replicas");
  }

  std::string route_name(VirtualId id) const {
    for (const auto& [name, each] : type_->route_names)
      if (each == id) return name;
    return std::to_string(id.value);
  }

  std::optional<VirtualId> read_route_id(const Json& route, const std::string& key) {
    if (const auto id = read_id(route.key); id && *id <= kRoutedPortMax) return VirtualId{*id};
    if (!type_) return std::nullopt;
    Names expected;
    for (const auto& [name, id] : type_->route_names) {
      if (name == route.key) return id;
      expected.push_back(name);
    }
    expected.push_back(fmt::format("a virtual id, 0 to {}", kRoutedPortMax));
    complaints_.add(route.line, key, "unknown route", either_of(expected));
    return std::nullopt;
  }

  void read_route(const Json& route, const Names& agents) {
    const std::string key = "routes." + route.key;
    if (route.kind == Json::Kind::List && route.items.empty())
      complaints_.add(route.line, key, "empty route", kTargetSyntax);
    std::vector<Target> targets;
    for (const Json* each : strings_in(route, key, kTargetSyntax, complaints_)) {
      const auto target = read_target(*each, key, agents);
      if (!target) continue;
      if (std::ranges::count(targets, *target) > 0)
        complaints_.add(each->line, key, base::shown(each->text) + " is listed twice",
                        "each target once");
      targets.push_back(*target);
    }
    const auto id = read_route_id(route, key);
    if (id && !plan_.routes.emplace(*id, targets).second)
      complaints_.add(route.line, key, fmt::format("virtual id {} already has a route", id->value),
                      "either its name or its number");
  }

  std::optional<Target> read_target(const Json& target, const std::string& key,
                                    const Names& agents) {
    const std::size_t colon = target.text.find(':');
    const std::string name = target.text.substr(0, colon);
    const std::string digits = colon == std::string::npos ? "1" : target.text.substr(colon + 1);
    const auto found = std::ranges::find(agents, name);
    const auto port = base::read_integer(digits, 0, kRoutedPortMax);
    if (found == agents.end())
      complaints_.add(target.line, key, "unknown agent " + base::shown(name), some_of(agents));
    if (!port)
      complaints_.add(target.line, key, fmt::format("invalid port \"{}\"", base::shown(digits)),
                      fmt::format("0 to {}", kRoutedPortMax));
    if (found == agents.end() || !port) return std::nullopt;
    return Target{{static_cast<std::uint16_t>(found - agents.begin() + 1)},
                  static_cast<std::uint16_t>(*port)};
  }

  const Json& table_;
  AgentPlan& plan_;
  const std::vector<Mistake>& mistakes_;
  Complaints complaints_;
  Section section_;
  const AgentType* type_ = nullptr;
};

}  // namespace

void read_agents(const Json& agents, const ServiceTypes* types, const Names& boxes,
                 Configuration& service, std::vector<Mistake>& mistakes) {
  const std::size_t earlier = mistakes.size();
  Complaints complaints(mistakes, {});
  Names names;
  for (const Json& table : agents.items) names.push_back(table.key);
  std::deque<AgentSection> sections;
  std::size_t groups = 0;
  for (const Json& table : agents.items) {
    AgentPlan& plan = service.agents[{static_cast<std::uint16_t>(service.agents.size() + 1)}];
    plan.name = table.key;
    plan.line = table.line;
    check_name(table.key, table.line, "agents", complaints);
    if (table.kind == Json::Kind::Object)
      sections.emplace_back(table, plan, mistakes).read(types, names, boxes);
    else
      complaints.add_unfit(table, "agents." + table.key, "a table: [agents.NAME]");
    groups += static_cast<std::size_t>(plan.shards);
  }
  if (groups > cluster::kGroupsMax)
    complaints.add(agents.line, "agents", fmt::format("there are {} shards in total", groups),
                   fmt::format("at most {}", cluster::kGroupsMax));
  if (mistakes.size() > earlier || boxes.empty()) return;
  for (const auto& [id, plan] : service.agents) sections[id.value - 1U].check_wiring(service, id);
}

}  // namespace ovid::config
