#include "replication/config/service/misplaced_keys.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "replication/config/service/section.hpp"

namespace ovid::config {
namespace {

bool has_member(const Json& table, const std::string& key) {
  return std::ranges::count(table.items, key, &Json::key) > 0;
}

bool looks_top_level(const Json& member, const Json& table, const Json& root) {
  const std::string& key = member.key;
  const bool is_table = member.kind == Json::Kind::Object;
  if (key == "boxes" || key == "agents" || key == "gateways")
    return is_table && !has_member(root, key);
  if (is_table) return false;
  if (key == "name") return !has_member(root, key);
  // Agents choose the names of their routes and attributes, so there the value must fit too.
  const bool must_fit = table.key == "routes" || table.key == "attrs";
  if (key == "security") return !must_fit || member.text == "curve" || member.text == "none";
  if (key == "secrets") return !must_fit;
  return (key == "operators" || key == "observers") &&
         (!must_fit || is_public_key((member.items.empty() ? member : member.items[0]).text));
}

bool is_blamed(const Json& member, const std::vector<Mistake>& mistakes) {
  return std::ranges::any_of(mistakes, [&member](const Mistake& each) {
    // A table that is taken for a box or an agent has its mistakes in its own members.
    const std::string path = fmt::format(".{}.{}.", each.agent, each.key);
    return each.line == member.line && path.find("." + member.key + ".") != std::string::npos;
  });
}

struct KeyHoister {
  void visit(Json& table, const std::string& path) {
    for (auto member = table.items.begin(); member != table.items.end();) {
      if (looks_top_level(*member, table, root) && is_blamed(*member, mistakes)) {
        found.push_back({member->line, "", member->key,
                         fmt::format("this top-level key is inside [{}]", base::shown(path)),
                         "it before the first table"});
        hoisted.push_back(*member);
        member = table.items.erase(member);
        continue;
      }
      if (member->kind == Json::Kind::Object) visit(*member, path + "." + member->key);
      ++member;
    }
  }

  const Json& root;
  const std::vector<Mistake>& mistakes;
  std::vector<Json> hoisted{};
  std::vector<Mistake> found{};
};

}  // namespace

std::vector<Mistake> hoist_misplaced_keys(Json& root, const std::vector<Mistake>& mistakes) {
  KeyHoister hoister{root, mistakes};
  for (Json& table : root.items)
    if (table.key == "boxes" || table.key == "agents" || table.key == "gateways" ||
        table.key == "environment" || table.key == "deploy")
      hoister.visit(table, table.key);
  for (const Json& member : hoister.hoisted)
    if (!has_member(root, member.key)) root.items.push_back(member);
  return hoister.found;
}

}  // namespace ovid::config
