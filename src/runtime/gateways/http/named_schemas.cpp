#include "runtime/gateways/http/named_schemas.hpp"

#include <algorithm>
#include <cctype>
#include <string_view>
#include <utility>

#include "core/base/letter_case.hpp"

namespace ovid::gateways::http {
namespace {

using nlohmann::json;

/// Removes a member of an object and returns it, or returns null.
json take_keyword(json& schema, const char* keyword) {
  json value = schema.value(keyword, json());
  schema.erase(keyword);
  return value;
}

/// Returns a name that OpenAPI allows: "PageInt" for "Page[int]", and "CafU00e9" for "Café".
std::string component_name(const json& title) {
  const std::string quoted = title.dump(-1, ' ', true);
  std::string name;
  bool begins_word = false;
  for (const char each : std::string_view(quoted).substr(1)) {
    const bool is_allowed = std::isalnum(each) != 0 || each == '_';
    if (is_allowed) name += begins_word ? static_cast<char>(std::toupper(each)) : each;
    begins_word = !is_allowed;
  }
  return name.empty() ? "Type" : name;
}

/// Generators change the case of names and drop underscores, so names must differ in more.
std::string folded_name(std::string name) {
  std::erase(name, '_');
  return base::lower_case(name);
}

/// Generators give an enumeration a type of its own only if its schema says what its values are.
void add_type_of_enum(json& schema) {
  const json values = schema.value("enum", json());
  if (!values.is_array() || values.empty() || schema.contains("type")) return;
  if (std::all_of(values.begin(), values.end(), [](const json& each) { return each.is_string(); }))
    schema["type"] = "string";
  if (std::all_of(values.begin(), values.end(),
                  [](const json& each) { return each.is_number_integer(); }))
    schema["type"] = "integer";
}

}  // namespace

NamedSchemas::NamedSchemas(json own) : definitions_(std::move(own)) {
  for (const auto& each : definitions_.items()) folded_names_.insert(folded_name(each.key()));
}

json NamedSchemas::referring(json schema) {
  if (!schema.is_object()) return schema;
  const json further = take_keyword(schema, "$defs");
  const json type = take_keyword(schema, "x-ovid-type");
  if (type.contains("name") && type["name"].is_string()) {
    json body = std::exchange(schema, json::object());
    // These two belong to the parameter or the property, and not to its type.
    for (const char* keyword : {"default", "description"})
      if (body.contains(keyword)) schema[keyword] = take_keyword(body, keyword);
    Entry& entry = entry_of(type.dump() + (type.contains("id") ? "" : body.dump()), type);
    if (!body.empty() && !std::exchange(entry.has_body, true)) {
      refer_within(body);
      body.update(definitions_[entry.name]);
      definitions_[entry.name] = std::move(body);
    }
    schema["$ref"] = "#/components/schemas/" + entry.name;
  } else {
    refer_within(schema);
  }
  for (const json& each : further) referring(each);
  return schema;
}

NamedSchemas::Entry& NamedSchemas::entry_of(const std::string& identity, const json& type) {
  if (const auto found = entries_.find(identity); found != entries_.end()) return found->second;
  const std::string stem = component_name(type["name"]);
  std::string suffix;
  for (int number = 2; !folded_names_.insert(folded_name(stem + suffix)).second; ++number)
    suffix = std::to_string(number);
  json& definition = definitions_[stem + suffix];
  // Some generators name a class by its title, so that must be unique too.
  definition["title"] = type["name"].get<std::string>() + suffix;
  if (const json text = type.value("description", json()); text.is_string())
    add_description(definition, text.get<std::string>());
  return entries_[identity] = {stem + suffix};
}

void NamedSchemas::refer_within(json& schema) {
  add_type_of_enum(schema);
  for (const char* keyword : {"items", "additionalProperties", "propertyNames"})
    if (schema.contains(keyword)) schema[keyword] = referring(std::move(schema[keyword]));
  for (const char* keyword : {"properties", "prefixItems", "anyOf", "oneOf", "allOf"}) {
    if (!schema.contains(keyword)) continue;
    for (json& each : schema[keyword]) {
      each = referring(std::move(each));
      // openapi-typescript would make a property with a default a required one.
      if (each.contains("default"))
        add_description(each, "The default is `" + take_keyword(each, "default").dump() + "`.");
    }
  }
}

void add_description(json& described, const std::string& paragraph) {
  if (paragraph.empty()) return;
  json& text = described["description"];
  text = text.is_string() ? text.get<std::string>() + "\n\n" + paragraph : paragraph;
}

}  // namespace ovid::gateways::http
