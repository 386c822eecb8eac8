#include "runtime/gateways/http/openapi.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "runtime/gateways/http/named_schemas.hpp"
#include "runtime/gateways/http/route.hpp"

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

json problem_schema() {
  const json text{{"type", "string"}};
  return {{"type", "object"},
          {"required", {"type", "title", "status", "detail"}},
          {"properties",
           {{"type", text}, {"title", text}, {"status", {{"type", "integer"}}}, {"detail", text}}}};
}

json components(bool needs_token) {
  json all;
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

/// Returns the schema of `T` for that of `T | None`.
json without_null(json schema) {
  if (!schema.value("anyOf", json()).is_array() || schema.contains("x-ovid-type")) return schema;
  auto& options = schema["anyOf"].get_ref<json::array_t&>();
  std::erase(options, json{{"type", "null"}});
  if (options.size() != 1 || !options[0].is_object()) return schema;
  json only = std::move(options[0]);
  schema.erase("anyOf");
  only.update(schema);
  return only;
}

/// Returns whether generated clients write such a value as the gateway reads it.
bool has_plain_form(const json& schema) {
  if (has_only(schema, {"string", "integer", "number", "boolean", "null"})) return true;
  return schema.value("type", json()) == "array" && !schema.contains("prefixItems") &&
         has_only(schema.value("items", json()), {"string", "integer", "number", "boolean"});
}

json query_parameter(const std::string& name, json schema, NamedSchemas& types) {
  json described{{"name", name}, {"in", "query"}};
  if (!schema.is_object()) schema = json::object();
  if (schema.contains("description")) described["description"] = schema["description"];
  schema.erase("description");
  if (json plain = without_null(schema); has_plain_form(plain)) {
    // Clients leave out a null, so only a parameter with that default can get one.
    const bool takes_null = schema.contains("default") && schema["default"].is_null();
    described["schema"] = types.referring(std::move(takes_null ? schema : plain));
    return described;
  }
  // OpenAPI has `content` for this, but generators ignore it, and would send an object's members
  // as parameters of their own. They all send a string as it is.
  add_description(described, "Pass the value as JSON text.");
  described["schema"] = {{"type", "string"},
                         {"contentMediaType", "application/json"},
                         {"contentSchema", types.referring(std::move(schema))}};
  return described;
}

void add_query_parameters(json& operation, json arguments, NamedSchemas& types) {
  const json required = arguments["required"];
  for (const auto& each : arguments["properties"].items()) {
    json described = query_parameter(each.key(), each.value(), types);
    described["required"] = std::count(required.begin(), required.end(), each.key()) > 0;
    operation["parameters"].push_back(std::move(described));
  }
  operation["parameters"].push_back(reference_to("parameters", "wait"));
}

json operation_of(const std::string& type, const entities::Schema::Method& method,
                  int not_yet_status, NamedSchemas& types) {
  json operation;
  operation["operationId"] = type + "." + method.name;
  operation["tags"].push_back(type);
  add_description(operation, method.description);
  operation["parameters"].push_back(reference_to("parameters", "key"));
  json& responses = operation["responses"];
  responses["200"] = {
      {"description", "The result"},
      {"content", content_of("application/json", types.referring(schema_of(method.result)))}};
  responses["default"] = problem_response("Another problem");
  const auto add = [&responses](std::initializer_list<Problem> problems) {
    for (const Problem& each : problems)
      responses[std::to_string(each.status)] = problem_response(each.title);
  };
  add({kBadRequest, kRefused, kHandlerFailed, kNotExecuted});
  json arguments = schema_of(method.parameters);
  if (method.access == entities::Schema::Access::Query) {
    add({{not_yet_status, kNotYet.name, kNotYet.title}});
    add_query_parameters(operation, std::move(arguments), types);
    return operation;
  }
  add({kKeyReused, kOutcomeUnknown});
  operation["parameters"].push_back(reference_to("parameters", "idempotency-key"));
  const json body = types.referring(arguments);
  operation["requestBody"] = {{"required", !arguments.value("required", json()).empty()},
                              {"content", content_of("application/json", body)}};
  return operation;
}

/// With `wait`, the reply to a start has the status of its workflow instead of null.
void add_wait_to_start(json& operation, const entities::Schema::Type& workflow,
                       NamedSchemas& types) {
  const auto variant = [](const char* status, const char* member = nullptr, json schema = {}) {
    json object{{"type", "object"}, {"required", json::array({"status"})}};
    object["properties"]["status"] = {{"type", "string"}, {"enum", json::array({status})}};
    if (!member) return object;
    object["properties"][member] = std::move(schema);
    object["required"].push_back(member);
    return object;
  };
  const auto* const query = workflow.method_named(entities::kWorkflowResultQuery);
  const json result = types.referring(schema_of(query ? query->result : "{}"));
  operation["parameters"].push_back(reference_to("parameters", "wait"));
  operation["responses"]["200"]["content"] = content_of(
      "application/json",
      {{"anyOf",
        json::array({json{{"type", "null"}}, variant("completed", "result", result),
                     variant("refused", "reason", {{"type", "string"}}), variant("open")})}});
}

/// Says what the replies mean, which is the same for every workflow.
void describe_workflow_replies(json& responses, const entities::Schema::Method& method,
                               int not_yet_status) {
  const auto describe = [&responses](int status, const char* meaning) {
    responses[std::to_string(status)]["description"] = meaning;
  };
  if (method.starts_workflow) {
    describe(200, "The workflow has started; with `wait`, the reply has its status");
    describe(kRefused.status, "A workflow with this key is open, or has not been forgotten yet");
  } else if (method.name == entities::kWorkflowResultQuery) {
    describe(200, "The workflow has ended with this result");
    describe(kRefused.status, "The workflow has ended with a refusal, or by its cancellation");
    describe(not_yet_status, "The workflow has not started, has not ended, or has been forgotten");
  } else if (method.name == entities::kWorkflowCancelMethod) {
    describe(200, "Whether the workflow was open; the query `result` tells how it ends");
  } else if (method.access == entities::Schema::Access::Public) {
    describe(200, "True if the signal was accepted, and false if the workflow has finished");
    describe(kRefused.status, "The workflow has refused the signal");
  }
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
  NamedSchemas types(json{{"Problem", problem_schema()}});
  for (const entities::Schema::Type& type : schema.types) {
    const std::size_t earlier_paths = document["paths"].size();
    for (const entities::Schema::Method& method : type.methods) {
      if (method.access == entities::Schema::Access::Internal) continue;
      const char* verb = method.access == entities::Schema::Access::Query ? "get" : "post";
      json operation = operation_of(type.name, method, not_yet_status, types);
      if (method.starts_workflow) add_wait_to_start(operation, type, types);
      if (type.is_workflow)
        describe_workflow_replies(operation["responses"], method, not_yet_status);
      document["paths"][fmt::format("/{}/{{key}}/{}", type.name, method.name)][verb] =
          std::move(operation);
    }
    if (document["paths"].size() == earlier_paths) continue;
    json& tag = document["tags"].emplace_back(json{{"name", type.name}});
    add_description(tag, type.description);
  }
  document["components"]["schemas"] = types.definitions();
  return document.dump(-1, ' ', false, json::error_handler_t::replace);
}

}  // namespace ovid::gateways::http
