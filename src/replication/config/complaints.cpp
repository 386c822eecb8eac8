#include "replication/config/complaints.hpp"

#include <map>
#include <string_view>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

std::string in_words(const Json& value) {
  switch (value.kind) {
    case Json::Kind::Null:
    case Json::Kind::Flag:
    case Json::Kind::Number:
      return base::shown(value.text);
    case Json::Kind::Text:
      return fmt::format("\"{}\"", base::shown(value.text));
    case Json::Kind::List:
      return "a list";
    case Json::Kind::Object:
      return value.text.empty() ? "an object" : value.text;  // TOML calls it a table
  }
  return {};
}

}  // namespace

void Complaints::add(int line, std::string key, std::string what, std::string right) {
  all_.push_back({line, agent_, std::move(key), std::move(what), std::move(right)});
}

void Complaints::add_unfit(const Json& value, std::string key, std::string right) {
  add(value.line, std::move(key), "got " + in_words(value), std::move(right));
}

std::vector<const Json*> Complaints::members(const Json& object, const std::string& path) {
  std::vector<const Json*> members;
  std::map<std::string_view, int> lines;
  for (const Json& each : object.items) {
    const auto [first, is_new] = lines.emplace(each.key, each.line);
    if (is_new)
      members.push_back(&each);
    else
      add(each.line, path + each.key,
          fmt::format("duplicate key (first on line {})", first->second), "unique keys");
  }
  return members;
}

}  // namespace ovid::config
