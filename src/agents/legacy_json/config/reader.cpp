#include "agents/legacy_json/config/reader.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "replication/config/attribute_reader.hpp"
#include "replication/config/box_reader.hpp"
#include "replication/config/complaints.hpp"
#include "replication/config/json.hpp"
#include "replication/config/route_reader.hpp"
#include "replication/config/type_reader.hpp"

namespace ovid::config {
namespace {

using Types = std::span<const AgentType>;

/// What an agent's object says, as far as it is there.
struct Members {
  const Json* type = nullptr;
  const Json* box = nullptr;
  const Json* attrs = nullptr;
  const Json* routes = nullptr;
};

Members members_of(const Json& agent, Complaints& complaints) {
  Members found;
  const std::pair<const char*, const Json**> known[] = {{"type", &found.type},
                                                        {"box", &found.box},
                                                        {"attrs", &found.attrs},
                                                        {"routes", &found.routes}};
  for (const Json* member : complaints.members(agent, "")) {
    const auto place = std::find_if(std::begin(known), std::end(known),
                                    [&](const auto& each) { return each.first == member->key; });
    if (place == std::end(known))
      complaints.add(member->line, member->key, "unknown key", "type, box, attrs or routes");
    else
      *place->second = member;
  }
  return found;
}

class Reader {
 public:
  Reader(Types types, const Resolve& resolve) : types_(types), boxes_(resolve) {}

  std::variant<Configuration, std::vector<Mistake>> read(const Json& file,
                                                         std::span<const Listener> masters) {
    if (file.kind != Json::Kind::Object || file.items.empty())
      return std::vector<Mistake>{
          {file.line, {}, {}, "there are no agents", R"({"<id>": {"type": ..., "box": ...}})"}};
    for (const Json& each : file.items) read_id_of(each);
    for (const Json& each : file.items) read_agent(each);
    boxes_.check(masters, mistakes_);
    if (mistakes_.empty()) {
      configuration_.boxes = boxes_.result();
      for (auto& [id, agent] : configuration_.agents) agent.box = box_of_.at(id)->place;
      check_wiring();
    }
    if (mistakes_.empty()) return std::move(configuration_);
    std::stable_sort(mistakes_.begin(), mistakes_.end(),
                     [](const Mistake& x, const Mistake& y) { return x.line < y.line; });
    return std::move(mistakes_);
  }

 private:
  void check_wiring() {
    for (const auto& [id, plan] : configuration_.agents)
      if (const auto& check = find_type(types_, plan.type)->check_wiring)
        for (const WiringError& error : check(configuration_, id))
          Complaints(mistakes_, std::to_string(id.value))
              .add(plan.line, error.key, error.problem, error.expected);
  }

  /// First of all, because routes lead to agents that follow.
  void read_id_of(const Json& agent) {
    Complaints complaints(mistakes_, agent.key);
    const auto id = read_id(agent.key);
    if (!id)
      return complaints.add(agent.line, {}, "invalid agent id",
                            "0 to 65535, without leading zeros");
    const auto [first, is_new] = lines_.emplace(PhysicalId{*id}, agent.line);
    if (!is_new)
      complaints.add(agent.line, {}, fmt::format("duplicate id (first on line {})", first->second),
                     "a unique id");
  }

  void read_agent(const Json& json) {
    Complaints complaints(mistakes_, json.key);
    if (json.kind != Json::Kind::Object)
      return complaints.add_unfit(json, {},
                                  R"({"type": ..., "box": ..., "attrs": ..., "routes": ...})");
    const Members members = members_of(json, complaints);
    const Json nothing{Json::Kind::Object, json.line, {}, {}, {}, {}};
    // nullptr after a complaint, which is then the only one about that.
    const auto object = [&](const Json* member) -> const Json* {
      if (!member) return &nothing;
      if (member->kind == Json::Kind::Object) return member;
      complaints.add_unfit(*member, member->key, "an object: {...}");
      return nullptr;
    };
    const PhysicalId id{read_id(json.key).value_or(0)};
    AgentPlan plan;
    plan.line = json.line;
    const Json* const routes = object(members.routes);
    if (routes) plan.routes = read_routes(*routes, lines_, complaints);
    const Json* const attrs = object(members.attrs);
    if (const AgentType* type = read_type(types_, json, members.type, complaints)) {
      plan.type = type->name;
      plan.protocol = type->protocol;
      if (attrs) plan.attributes = read_attributes(*attrs, *type, complaints);
      if (attrs && routes) {
        check_destinations(*type, plan.attributes, *attrs, *routes, complaints);
        check_counts(*type, plan, *attrs, complaints);
      }
    }
    if (!members.box)
      complaints.add(json.line, "box", "missing", R"("127.0.0.1:5000" or similar)");
    else if (const auto* box = boxes_.read(*members.box, json.key, complaints))
      box_of_.emplace(id, box);
    configuration_.agents.emplace(id, std::move(plan));
  }

  /// An agent that sends to somebody without a route would talk to nobody.
  static void check_destinations(const AgentType& type, const Attributes& attributes,
                                 const Json& attrs, const Json& routes, Complaints& complaints) {
    std::set<std::int64_t> routed;  // also those whose routes are wrong
    for (const Json& each : routes.items)
      if (const auto id = read_id(each.key)) routed.insert(*id);
    for (const auto& [id, key] : required_routes(type, attributes))
      if (!routed.contains(id.value))
        complaints.add((key == "routes" ? routes : attrs).line, key,
                       fmt::format("no route for {}", id.value),
                       fmt::format(R"("{}": {{"<agent>": <port>}} in routes)", id.value));
  }

  Types types_;
  BoxReader boxes_;
  std::vector<Mistake> mistakes_;
  std::map<PhysicalId, int> lines_;
  Configuration configuration_;
  std::map<PhysicalId, const BoxReader::Found*> box_of_;
};

}  // namespace

std::variant<Configuration, std::vector<Mistake>> read(std::string_view json, Types types,
                                                       const Resolve& resolve,
                                                       std::span<const Listener> masters) {
  const auto file = read_json(json);
  if (const auto* mistake = std::get_if<Mistake>(&file)) return std::vector<Mistake>{*mistake};
  return Reader(types, resolve).read(std::get<Json>(file), masters);
}

}  // namespace ovid::config
