#include "agents/entities/signature.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/json/parts.hpp"
#include "agents/entities/json/schema_check.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {

struct Signature::Parameter {
  std::string name;
  nlohmann::json schema;
  std::string fallback;  // empty if the parameter is required
};

Signature::Signature(const Schema::Type& type, const Schema::Method& method)
    : label_(type.name + "." + method.name) {
  std::vector<Parameter> parameters;
  for (const JsonPart& each : json_parts(method.parameters, {"properties"}))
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
    if (const std::string why = value.empty() ? "" : schema_mismatch(schema, value); !why.empty())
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
