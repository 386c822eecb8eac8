#include "replication/config/attribute_reader.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

namespace ovid::config {
namespace {

using Value = Attributes::Value;

std::string looks_of(const AttributeRule& rule) {
  switch (rule.kind) {
    case AttributeKind::Text:
      return rule.choices.empty() ? "a string" : either_of(rule.choices);
    case AttributeKind::Number:
      return fmt::format("an integer, {} to {}", rule.min, rule.max);
    case AttributeKind::Flag:
      return "true or false";
    case AttributeKind::Texts:
      return "a list of strings";
    case AttributeKind::Numbers:
      return fmt::format("a list of integers, {} to {}", rule.min, rule.max);
    case AttributeKind::Destinations:
      return "a list of virtual ids, such as [20, 30]";
    case AttributeKind::Real:
      return "a number";
    case AttributeKind::Reals:
      return "a list of numbers";
  }
  return {};
}

std::optional<std::string> text_in(const Json& json) {
  return json.kind == Json::Kind::Text ? std::optional(json.text) : std::nullopt;
}

std::optional<std::string> text_in(const Json& json, const AttributeRule& rule) {
  const auto& choices = rule.choices;
  const bool fits =
      choices.empty() || std::find(choices.begin(), choices.end(), json.text) != choices.end();
  return fits ? text_in(json) : std::nullopt;
}

std::optional<std::int64_t> number_in(const Json& json, const AttributeRule& rule) {
  const bool fits = json.whole && *json.whole >= rule.min && *json.whole <= rule.max;
  return fits ? json.whole : std::nullopt;
}

/// Equal numbers have equal texts, however the file spells them.
std::optional<std::string> real_in(const Json& json) {
  const std::optional<double> real = json.whole ? static_cast<double>(*json.whole) : json.real;
  return real && !std::isnan(*real) ? std::optional(fmt::format("{}", *real)) : std::nullopt;
}

/// Reads the value of one attribute.
class ValueReader {
 public:
  ValueReader(const AttributeRule& rule, Complaints& complaints)
      : rule_(rule), complaints_(complaints) {}

  std::optional<Value> read(const Json& json) {
    const auto number = [this](const Json& one) { return number_in(one, rule_); };
    switch (rule_.kind) {
      case AttributeKind::Text:
        return fitting(json, text_in(json, rule_));
      case AttributeKind::Number:
        return fitting(json, number(json));
      case AttributeKind::Flag:
        return fitting(json, json.kind == Json::Kind::Flag ? std::optional(json.text == "true")
                                                           : std::nullopt);
      case AttributeKind::Texts:
        return all_of<std::string>(json, [](const Json& one) { return text_in(one); });
      case AttributeKind::Numbers:
      case AttributeKind::Destinations:
        return all_of<std::int64_t>(json, number);
      case AttributeKind::Real:
        return fitting(json, real_in(json));
      case AttributeKind::Reals:
        return all_of<std::string>(json, real_in);
    }
    return std::nullopt;
  }

 private:
  /// What was read, or a complaint.
  template <typename One>
  std::optional<Value> fitting(const Json& json, std::optional<One> one) {
    if (one) return Value(*std::move(one));
    complaints_.add_unfit(json, "attrs." + rule_.name, looks_of(rule_));
    return std::nullopt;
  }

  /// A complaint for each part that does not fit, at its own line.
  template <typename One, typename ReadOne>
  std::optional<Value> all_of(const Json& list, ReadOne read_one) {
    if (list.kind != Json::Kind::List) return fitting<One>(list, std::nullopt);
    std::vector<One> all;
    for (const Json& each : list.items)
      if (auto one = read_one(each))
        all.push_back(*std::move(one));
      else
        fitting<One>(each, std::nullopt);
    return Value(std::move(all));
  }

  const AttributeRule& rule_;
  Complaints& complaints_;
};

std::string names_of(const std::vector<AttributeRule>& rules) {
  std::vector<std::string> names;
  for (const AttributeRule& each : rules) names.push_back(each.name);
  return names.empty() ? "none" : either_of(names);
}

}  // namespace

Attributes read_attributes(const Json& attrs, const AgentType& type, Complaints& complaints) {
  Attributes attributes;
  const std::vector<const Json*> members = complaints.members(attrs, "attrs.");
  for (const AttributeRule& rule : type.attributes) {
    const auto said = std::find_if(members.begin(), members.end(),
                                   [&](const Json* each) { return each->key == rule.name; });
    if (said != members.end()) {
      if (auto value = ValueReader(rule, complaints).read(**said))
        attributes.set(rule.name, *std::move(value));
    } else if (rule.required) {
      complaints.add(attrs.line, "attrs." + rule.name, "missing", looks_of(rule));
    } else if (rule.preset) {
      attributes.set(rule.name, *rule.preset);
    }
  }
  for (const Json* each : members)
    if (std::none_of(type.attributes.begin(), type.attributes.end(),
                     [&](const AttributeRule& rule) { return rule.name == each->key; }))
      complaints.add(each->line, "attrs." + each->key,
                     fmt::format("agents of type {} have no such attribute", type.name),
                     names_of(type.attributes));
  return attributes;
}

}  // namespace ovid::config
