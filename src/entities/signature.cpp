#include "entities/signature.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "core/base/shown.hpp"
#include "entities/call.hpp"
#include "entities/json_parts.hpp"

namespace ovid::entities {
namespace {

/// Returns an empty text if there is no such member.
std::string_view json_member(const std::vector<JsonPart>& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &JsonPart::decoded_name);
  return found == members.end() ? std::string_view() : found->value;
}

/// Returns the narrowest type of JSON Schema that the value has.
std::string_view json_type(std::string_view value) {
  switch (value.front()) {
    case '"':
      return "string";
    case '[':
      return "array";
    case '{':
      return "object";
    case 'n':
      return "null";
    case 't':
    case 'f':
      return "boolean";
    default:
      return value.find_first_of(".eE") == std::string_view::npos ? "integer" : "number";
  }
}

/// Checks values against one JSON Schema. It ignores keywords that are unknown or malformed.
class SchemaCheck {
 public:
  using Json = nlohmann::json;

  explicit SchemaCheck(const Json& schema) : schema_(schema) {}

  /// Returns why the value does not fit, or else an empty string.
  std::string mismatch(std::string_view value) const {
    if (!has_type_of(value) || !is_listed(value)) return unexpected(value);
    if (const Json& choices = keyword("anyOf"); choices.is_array()) {
      if (std::string why = mismatch_of_all(choices, value); !why.empty()) return why;
    }
    const std::string_view type = json_type(value);
    if (type == "array") return array_mismatch(json_parts(value));
    if (type == "object") return object_mismatch(json_parts(value));
    if (type != "integer" && type != "number") return {};
    if (const Json& least = keyword("minimum"); least.is_number() && number(value) < number(least))
      return fmt::format("expected at least {}, not {}", least.dump(), base::shown(value));
    if (const Json& most = keyword("maximum"); most.is_number() && number(value) > number(most))
      return fmt::format("expected at most {}, not {}", most.dump(), base::shown(value));
    return {};
  }

 private:
  static const Json& member(const Json& object, std::string_view name) {
    static const Json kAbsent;
    const auto found = object.find(name);
    return found == object.end() ? kAbsent : *found;
  }
  const Json& keyword(std::string_view name) const { return member(schema_, name); }
  static long double number(std::string_view value) { return number(Json::parse(value)); }
  static long double number(const Json& value) { return value.get<long double>(); }

  bool has_type_of(std::string_view value) const {
    const Json& allowed = keyword("type");
    const std::string_view type = json_type(value);
    // Iterating over a string yields that string.
    return allowed.empty() || std::any_of(allowed.begin(), allowed.end(), [type](const Json& each) {
             const auto* name = each.get_ptr<const std::string*>();
             return !name || *name == type || (*name == "number" && type == "integer");
           });
  }

  bool is_listed(std::string_view value) const {
    const Json& all = keyword("enum");
    return !all.is_array() || std::count(all.begin(), all.end(), Json::parse(value)) > 0;
  }

  void add_expectations(std::vector<std::string>& words) const {
    const bool is_enum = keyword("enum").is_array();
    for (const Json& each : keyword(is_enum ? "enum" : "type"))
      words.push_back(!is_enum && each.is_string() ? each.get<std::string>() : each.dump());
    if (!is_enum && keyword("type").empty())
      for (const Json& each : keyword("anyOf")) SchemaCheck(each).add_expectations(words);
  }

  std::string unexpected(std::string_view value) const {
    std::vector<std::string> words;
    add_expectations(words);
    return fmt::format("expected {}, not {}", fmt::join(words, " or "), base::shown(value));
  }

  /// If only one choice has the value's type, its reason is the most precise one.
  std::string mismatch_of_all(const Json& choices, std::string_view value) const {
    std::vector<std::string> reasons;
    for (const Json& choice : choices) {
      const SchemaCheck check(choice);
      std::string why = check.mismatch(value);
      if (why.empty()) return {};
      if (check.has_type_of(value) && check.is_listed(value)) reasons.push_back(std::move(why));
    }
    return reasons.empty() ? unexpected(value) : fmt::format("{}", fmt::join(reasons, "; or "));
  }

  std::string array_mismatch(const std::vector<JsonPart>& items) const {
    if (const Json& least = keyword("minItems"); least.is_number() && least > items.size())
      return fmt::format("expected at least {} items, not {}", least.dump(), items.size());
    if (const Json& most = keyword("maxItems"); most.is_number() && most < items.size())
      return fmt::format("expected at most {} items, not {}", most.dump(), items.size());
    const Json& prefix = keyword("prefixItems");
    for (std::size_t i = 0; i < items.size(); ++i) {
      const SchemaCheck check(prefix.is_array() && i < prefix.size() ? prefix[i]
                                                                     : keyword("items"));
      if (const std::string why = check.mismatch(items[i].value); !why.empty())
        return fmt::format("item {}: {}", i, why);
    }
    return {};
  }

  std::string object_mismatch(const std::vector<JsonPart>& members) const {
    for (const JsonPart& each : members) {
      const std::string name = each.decoded_name();
      const Json& declared = member(keyword("properties"), name);
      const Json& schema = declared.is_null() ? keyword("additionalProperties") : declared;
      if (schema == false) return fmt::format("unknown field '{}'", base::shown(name));
      if (const std::string why = SchemaCheck(schema).mismatch(each.value); !why.empty())
        return fmt::format("field {}: {}", base::shown(name), why);
    }
    for (const Json& each : keyword("required"))
      if (const auto* name = each.get_ptr<const std::string*>();
          name && json_member(members, *name).empty())
        return "missing field " + *name;
    return {};
  }

  const Json& schema_;
};

}  // namespace

struct Signature::Parameter {
  std::string name;
  nlohmann::json schema;
  std::string fallback;  // empty if the parameter is required
};

Signature::Signature(const Schema::Type& type, const Schema::Method& method)
    : label_(type.name + "." + method.name) {
  std::vector<Parameter> parameters;
  for (const JsonPart& each : json_parts(json_member(json_parts(method.parameters), "properties")))
    parameters.push_back({each.decoded_name(), nlohmann::json::parse(each.value),
                          std::string(json_member(json_parts(each.value), "default"))});
  parameters_ = std::make_shared<const std::vector<Parameter>>(std::move(parameters));
}

std::string Signature::misuse(const std::string& problem) const {
  std::vector<std::string_view> names;
  for (const Parameter& each : *parameters_) names.push_back(each.name);
  return fmt::format("{}({}): {}", label_, fmt::join(names, ", "), problem);
}

std::string Signature::bind(std::string& arguments) const {
  std::string normal = arguments;
  if (std::string why = normalize_arguments(normal); !why.empty()) return why;
  const std::vector<Parameter>& parameters = *parameters_;
  const std::vector<JsonPart> given = json_parts(normal);
  const bool is_array = normal.starts_with('[');
  if (is_array && given.size() > parameters.size())
    return misuse(fmt::format("too many arguments ({})", given.size()));
  std::vector<std::string_view> values(parameters.size());  // empty if the argument is not given
  for (std::size_t i = 0; i < given.size(); ++i) {
    const std::string name = is_array ? parameters[i].name : given[i].decoded_name();
    const auto found = std::ranges::find(parameters, name, &Parameter::name);
    if (found == parameters.end())
      return misuse(fmt::format("unknown argument '{}'", base::shown(name)));
    values[static_cast<std::size_t>(found - parameters.begin())] = given[i].value;
  }
  for (std::size_t i = 0; i < parameters.size(); ++i)
    if (parameters[i].fallback.empty() && values[i].empty())
      return misuse("missing argument " + parameters[i].name);
  std::string array = "[";
  for (std::size_t i = 0; i < parameters.size(); ++i) {
    const auto& [name, schema, fallback] = parameters[i];
    const std::string_view value = values[i];
    if (const std::string why = value.empty() ? "" : SchemaCheck(schema).mismatch(value);
        !why.empty())
      return fmt::format("argument {} of {}: {}", name, label_, why);
    array.append(array.size() > 1 ? "," : "").append(value.empty() ? fallback : value);
  }
  arguments = std::move(array) + ']';
  return {};
}

Signatures::Signatures(const Schema& schema) {
  for (const Schema::Type& type : schema.types)
    for (const Schema::Method& method : type.methods)
      if (method.access != Schema::Access::Internal)
        by_type_[type.stored_name].try_emplace(method.stored_name, type, method);
}

std::string Signatures::bind(Event& event) const {
  const auto type = by_type_.find(event.entity.type);
  if (!event.has_caller() || type == by_type_.end()) return {};
  const auto method = type->second.find(event.method);
  return method == type->second.end() ? "" : method->second.bind(event.arguments);
}

}  // namespace ovid::entities
