#include "gateways/http/openapi.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "gateways/http/route.hpp"

namespace ovid::gateways::http {
namespace {

using nlohmann::json;

/// Returns whether the schema allows only values of these types.
bool has_only(const json& schema, std::initializer_list<std::string_view> types) {
  const auto is_listed = [types](std::string_view type) {
    return std::ranges::count(types, type) > 0;
  };
  if (!schema.is_object()) return false;
  if (const auto type = schema.find("type"); type != schema.end())
    return type->is_string() && is_listed(type->get_ref<const std::string&>());
  if (const auto values = schema.find("enum"); values != schema.end())
    return std::all_of(values->begin(), values->end(),
                       [&](const json& each) { return is_listed(each.type_name()); });
  const auto options = schema.find("anyOf");
  return options != schema.end() &&
         std::all_of(options->begin(), options->end(),
                     [types](const json& each) { return has_only(each, types); });
}

json content_of(const char* media_type, json schema) {
  return {{media_type, {{"schema", std::move(schema)}}}};
}

json reference_to(std::string_view kind, std::string_view name) {
  return {{"$ref", fmt::format("#/components/{}/{}", kind, name)}};
}

json parameter(std::string_view name, const char* place, const char* description, json schema) {
  return {{"name", name}, {"in", place}, {"description", description}, {"schema", schema}};
}

json components(bool needs_token) {
  const json text{{"type", "string"}};
  json all;
  all["schemas"]["Problem"] = {
      {"type", "object"},
      {"required", {"type", "title", "status", "detail"}},
      {"properties",
       {{"type", text}, {"title", text}, {"status", {{"type", "integer"}}}, {"detail", text}}}};
  const auto text_up_to = [](std::size_t bytes) {
    return json{{"type", "string"}, {"minLength", 1}, {"maxLength", bytes}};
  };
  json& parameters = all["parameters"];
  parameters["key"] =
      parameter("key", "path", "The key of the entity", text_up_to(entities::kKeyBytesMax));
  parameters["key"]["required"] = true;
  parameters["idempotency-key"] = parameter(
      "Idempotency-Key", "header", "Calls with the same key execute once, and get the same reply",
      text_up_to(entities::kIdempotencyKeyBytesMax));
  parameters["wait"] =
      parameter(kWaitParameter, "query", "The seconds to wait for a result",
                {{"type", "number"}, {"minimum", 0}, {"maximum", kWaitMax.count()}});
  if (needs_token) all["securitySchemes"]["token"] = {{"type", "http"}, {"scheme", "bearer"}};
  return all;
}

json problem_response(std::string_view description) {
  return {{"description", description},
          {"content", content_of("application/problem+json", reference_to("schemas", "Problem"))}};
}

void add_query_parameters(json& operation, json arguments) {
  const json required = arguments["required"];
  for (const auto& each : arguments["properties"].items()) {
    json described{{"name", each.key()},
                   {"in", "query"},
                   {"required", std::count(required.begin(), required.end(), each.key()) > 0}};
    if (has_only(each.value(), {"string", "integer", "number", "boolean", "null"}))
      described["schema"] = each.value();
    else
      described["content"] = content_of("application/json", each.value());
    operation["parameters"].push_back(std::move(described));
  }
  operation["parameters"].push_back(reference_to("parameters", "wait"));
}

json operation_of(const std::string& type, const entities::Schema::Method& method,
                  int not_yet_status) {
  json operation;
  operation["operationId"] = type + "." + method.name;
  operation["tags"].push_back(type);
  operation["parameters"].push_back(reference_to("parameters", "key"));
  json& responses = operation["responses"];
  responses["200"] = {{"description", "The result"},
                      {"content", content_of("application/json", schema_of(method.result))}};
  responses["default"] = problem_response("Another problem");
  const auto add = [&responses](std::initializer_list<Problem> problems) {
    for (const Problem& each : problems)
      responses[std::to_string(each.status)] = problem_response(each.title);
  };
  add({kBadRequest, kRefused, kHandlerFailed, kNotExecuted});
  json arguments = schema_of(method.parameters);
  if (method.access == entities::Schema::Access::Query) {
    add({{not_yet_status, kNotYet.name, kNotYet.title}});
    add_query_parameters(operation, std::move(arguments));
    return operation;
  }
  add({kKeyReused, kOutcomeUnknown});
  operation["parameters"].push_back(reference_to("parameters", "idempotency-key"));
  operation["requestBody"] = {{"required", !arguments.value("required", json()).empty()},
                              {"content", content_of("application/json", arguments)}};
  return operation;
}

}  // namespace

json schema_of(std::string_view text) {
  json schema = json::parse(text, nullptr, false);
  return schema.is_object() ? schema : json::object();
}

bool takes_only_text(const json& schema) {
  return has_only(schema, {"string", "null"});
}

std::string openapi_document(const entities::Schema& schema, const std::string& title,
                             std::uint32_t code_version, bool needs_token, int not_yet_status) {
  json document{{"openapi", "3.1.0"},
                {"info", {{"title", title}, {"version", std::to_string(code_version)}}},
                {"paths", json::object()},
                {"components", components(needs_token)}};
  if (needs_token) document["security"].emplace_back()["token"] = json::array();
  for (const entities::Schema::Type& type : schema.types)
    for (const entities::Schema::Method& method : type.methods) {
      if (method.access == entities::Schema::Access::Internal) continue;
      const char* verb = method.access == entities::Schema::Access::Query ? "get" : "post";
      document["paths"][fmt::format("/{}/{{key}}/{}", type.name, method.name)][verb] =
          operation_of(type.name, method, not_yet_status);
    }
  return document.dump(-1, ' ', false, json::error_handler_t::replace);
}

}  // namespace ovid::gateways::http
