#include "replication/config/service/agent_section.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "replication/config/attribute_reader.hpp"
#include "replication/config/route_reader.hpp"
#include "replication/config/service/instances.hpp"
#include "replication/config/service/section.hpp"
#include "replication/config/type_reader.hpp"

namespace ovid::config {
namespace {

/// Higher ports and virtual ids belong to calls from outside.
constexpr int kRoutedPortMax = agent::kFirstCallPort - 1;
constexpr const char* kTargetSyntax = R"("agent", "agent:port" or a list of these)";

using Names = std::vector<std::string>;

/// Whom a table may name, and who are peers.
struct Roster {
  std::map<std::string, std::vector<PhysicalId>> ids;  // by the name of an agent or a set
  PeerWiring wiring;
};

/// Adds an empty plan for each agent and instance. Returns their tables, in the order of their ids.
std::vector<const Json*> list_agents(const Json& agents, Configuration& service, Roster& roster,
                                     Complaints& complaints) {
  std::vector<const Json*> tables;
  for (const Json& table : agents.items) roster.ids[table.key] = {};
  for (const Json& table : agents.items) {
    check_name(table.key, table.line, "agents", complaints);
    const auto key = std::ranges::find(table.items, "instances", &Json::key);
    const std::int64_t count = key == table.items.end() ? 0 : key->whole.value_or(0);
    const bool is_set =
        count >= 1 && count <= kInstancesMax && tables.size() <= cluster::kGroupsMax;
    for (int number = 1; number <= (is_set ? count : 1); ++number) {
      tables.push_back(&table);
      const PhysicalId id{static_cast<std::uint16_t>(tables.size())};
      AgentPlan& plan = service.agents[id];
      plan.name = is_set ? table.key + std::to_string(number) : table.key;
      plan.line = table.line;
      roster.ids[table.key].push_back(id);
      if (!is_set) continue;
      roster.wiring.add_instance(id, table.key, number);
      if (number == count && is_name(table.key))
        check_name(plan.name, table.line, "agents", complaints);
      if (!roster.ids.emplace(plan.name, std::vector{id}).second)
        complaints.add(key->line, "agents." + table.key,
                       fmt::format("the name {} of an instance is taken", base::shown(plan.name)),
                       "another name for one of the agents");
    }
  }
  return tables;
}

/// Reads one table into `plan`. Borrows all arguments.
class AgentSection {
 public:
  AgentSection(const Json& table, PhysicalId id, AgentPlan& plan, Roster& roster,
               std::vector<Mistake>& mistakes)
      : roster_(roster),
        id_(id),
        table_(table),
        plan_(plan),
        mistakes_(mistakes),
        complaints_(mistakes, table.key),
        section_(table, "",
                 {"type", "attrs", "routes", "box", "boxes", "replicas", "shards", "instances",
                  "connect", "max_version", "leader_zone"},
                 complaints_) {}

  void read(const ServiceTypes* types, const Names& boxes, const Configuration& service) {
    plan_.replicas = section_.count("replicas", cluster::kReplicasMax);
    plan_.shards = section_.count("shards", cluster::kShardsMax);
    instances_ = section_.count("instances", kInstancesMax);
    if (section_.find("instances") && plan_.shards > 1)
      section_.reject("shards", "conflicts with `instances`", "only one of them");
    read_max_version();
    read_placement(boxes);
    read_leader_zone(service);
    read_connections();
    if (types)
      type_ = read_type(types->types, table_, section_.find("type"), complaints_);
    else if (const Json* type = section_.require("type", "a string"))
      plan_.type = type->text;
    const Json* routes = section_.table("routes");
    if (routes)
      for (const Json& route : routes->items) read_route(route);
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

  void read_max_version() {
    constexpr std::int64_t kMax = std::numeric_limits<cluster::AgentVersion>::max();
    const Json* value = section_.find("max_version");
    if (!value) return;
    if (const std::int64_t version = value->whole.value_or(0); version >= 1 && version <= kMax)
      plan_.max_version = static_cast<cluster::AgentVersion>(version);
    else
      complaints_.add_unfit(*value, value->key, fmt::format("an integer, 1 to {}", kMax));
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
    if (plan_.boxes.size() < static_cast<std::size_t>(instances_) && !section_.find("box"))
      section_.reject("instances",
                      fmt::format("{0} instances need {0} boxes, but the agent may use only {1}",
                                  instances_, plan_.boxes.size()),
                      "more boxes, fewer instances, or `box` to run them all on one");
  }

  void read_leader_zone(const Configuration& service) {
    plan_.leader_zone = section_.name("leader_zone");
    std::set<std::string> zones;
    for (const std::size_t box : plan_.boxes) zones.insert(service.boxes.at(box).zone);
    if (plan_.leader_zone.empty() || zones.empty() || zones.contains(plan_.leader_zone)) return;
    zones.erase("");
    section_.reject("leader_zone", "none of the agent's boxes is in zone " + plan_.leader_zone,
                    zones.empty() ? fmt::format(R"(a box with zone = "{}")", plan_.leader_zone)
                                  : some_of({zones.begin(), zones.end()}));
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

  void read_route(const Json& route) {
    const std::string key = "routes." + route.key;
    if (route.kind == Json::Kind::List && route.items.empty())
      complaints_.add(route.line, key, "empty route", kTargetSyntax);
    std::vector<Target> targets;
    for (const Json* each : strings_in(route, key, kTargetSyntax, complaints_))
      for (const Target& target : read_targets(*each, key)) {
        if (std::ranges::count(targets, target) > 0)
          complaints_.add(each->line, key, base::shown(each->text) + " is listed twice",
                          "each target once");
        targets.push_back(target);
      }
    const auto id = read_route_id(route, key);
    if (id && !plan_.routes.emplace(*id, targets).second)
      complaints_.add(route.line, key, fmt::format("virtual id {} already has a route", id->value),
                      "either its name or its number");
  }

  /// The agent of this name, or the instances of this set.
  std::vector<PhysicalId> find_agents(const std::string& name, int line, const std::string& key) {
    if (const auto found = roster_.ids.find(name); found != roster_.ids.end()) return found->second;
    Names names;
    for (const auto& [each, ids] : roster_.ids) names.push_back(each);
    complaints_.add(line, key, "unknown agent " + base::shown(name), some_of(names));
    return {};
  }

  void read_connections() {
    const Json* connect = section_.find("connect");
    if (!connect) return;
    for (const Json* name : strings_in(*connect, "connect", "an agent name", complaints_))
      for (const PhysicalId other : find_agents(name->text, name->line, "connect"))
        roster_.wiring.connect(id_, other);
  }

  std::vector<Target> read_targets(const Json& target, const std::string& key) {
    const std::size_t colon = target.text.find(':');
    const std::string digits = colon == std::string::npos ? "1" : target.text.substr(colon + 1);
    const auto agents = find_agents(target.text.substr(0, colon), target.line, key);
    const auto port = base::read_integer(digits, 0, kRoutedPortMax);
    if (!port) {
      complaints_.add(target.line, key, fmt::format("invalid port \"{}\"", base::shown(digits)),
                      fmt::format("0 to {}", kRoutedPortMax));
      return {};
    }
    std::vector<Target> targets;
    for (const PhysicalId each : agents) {
      const bool are_peers = colon == std::string::npos &&
                             (roster_.wiring.is_instance(id_) || roster_.wiring.is_instance(each));
      targets.push_back(
          {each, are_peers ? PeerWiring::kSendersPort : static_cast<std::uint16_t>(*port)});
    }
    return targets;
  }

  Roster& roster_;
  const PhysicalId id_;
  const Json& table_;
  AgentPlan& plan_;
  const std::vector<Mistake>& mistakes_;
  Complaints complaints_;
  Section section_;
  const AgentType* type_ = nullptr;
  int instances_ = 1;
};

}  // namespace

void read_agents(const Json& agents, const ServiceTypes* types, const Names& boxes,
                 Configuration& service, std::vector<Mistake>& mistakes,
                 const std::function<void()>& read_gateways) {
  const std::size_t earlier = mistakes.size();
  Complaints complaints(mistakes, {});
  Roster roster;
  const std::vector<const Json*> tables = list_agents(agents, service, roster, complaints);
  std::deque<AgentSection> sections;
  std::size_t groups = 0;
  for (auto& [id, plan] : service.agents) {
    const Json& table = *tables[id.value - 1U];
    if (table.kind == Json::Kind::Object)
      sections.emplace_back(table, id, plan, roster, mistakes).read(types, boxes, service);
    else
      complaints.add_unfit(table, "agents." + table.key, "a table: [agents.NAME]");
    groups += static_cast<std::size_t>(plan.shards);
  }
  if (groups > cluster::kGroupsMax)
    complaints.add(agents.line, "agents", fmt::format("there are {} shards in total", groups),
                   fmt::format("at most {}", cluster::kGroupsMax));
  const bool are_valid = mistakes.size() == earlier && !boxes.empty();
  if (are_valid) roster.wiring.write(service);
  read_gateways();
  if (are_valid)
    for (const auto& [id, plan] : service.agents) sections[id.value - 1U].check_wiring(service, id);
  // The instances of a set repeat the mistakes of its table.
  std::set<std::tuple<int, std::string, std::string, std::string>> seen;
  std::vector<Mistake> distinct;
  for (const Mistake& each : mistakes) {
    const auto& [line, agent, key, problem, expected] = each;
    if (seen.emplace(line, agent, key, problem).second) distinct.push_back(each);
  }
  mistakes = std::move(distinct);
}

}  // namespace ovid::config
