#include "runtime/gateways/http/openapi.hpp"

#include <string>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace ovid::gateways::http {
namespace {

/// Returns the document of an application whose only method is a query with these schemas.
nlohmann::json document_of_query(const std::string& properties, const std::string& result) {
  const entities::Schema::Method query{"m", "m", entities::Schema::Access::Query,
                                       R"({"properties":{)" + properties + "}}", result};
  return nlohmann::json::parse(openapi_document({{{"T", "T", {query}}}}, "it", 1, false, 202));
}

nlohmann::json components_of_result(const std::string& result) {
  return document_of_query("", result)["components"]["schemas"];
}

std::string schema_named(const std::string& name, const std::string& keywords) {
  return R"({"x-ovid-type":{"name":")" + name + R"("},)" + keywords + "}";
}

nlohmann::json component_reference(const std::string& name) {
  return {{"$ref", "#/components/schemas/" + name}};
}

TEST(OpenApi, EachTypeGetsOneValidNameThatNoOtherHas) {
  const std::string text = R"("type":"string")";
  const std::string number = R"("type":"number")";
  std::string items = schema_named("Item", text);
  for (const std::string& each :
       {schema_named("Item", text + R"(,"description":"the same type")"),
        schema_named("Item", number), schema_named("i_tem", text), schema_named("Problem", text),
        schema_named("Page[int]", text), schema_named("Café", text), schema_named("/", text)})
    items += "," + each;
  const auto all = components_of_result(schema_named("Row", R"("prefixItems":[)" + items + "]"));
  std::string names;
  for (const nlohmann::json& each : all["Row"]["prefixItems"]) {
    const std::string reference = each["$ref"];
    const std::string name = reference.substr(reference.rfind('/') + 1);
    EXPECT_EQ(all[name]["type"], name == "Item2" ? "number" : "string");
    names += name + " ";
  }
  EXPECT_EQ(names, "Item Item Item2 i_tem3 Problem2 PageInt CafU00e9 Type ");
  EXPECT_EQ(all["Problem"]["type"], "object");
  EXPECT_EQ(all["CafU00e9"]["title"], "Café");
  EXPECT_FALSE(all["Item"].contains("description"));
}

TEST(OpenApi, ATypeThatContainsItselfRefersToItself) {
  const std::string name = R"("x-ovid-type":{"name":"Node","id":1,"description":"{} */"})";
  const std::string node = "{" + name + R"(,"properties":{"next":{)" + name + "}}}";
  for (const std::string& result : {node, R"({"items":{)" + name + R"(},"$defs":[)" + node + "]}"})
    EXPECT_EQ(components_of_result(result)["Node"], nlohmann::json::parse(R"(
        {"title":"Node","description":"{} */",
         "properties":{"next":{"$ref":"#/components/schemas/Node"}}})"));
}

TEST(OpenApi, PropertiesAndValuesAreNotTakenForKeywords) {
  const std::string properties =
      R"({"title":{},"default":{},"description":{},"$defs":{},"items":{"const":{"default":1}},)"
      R"("x-ovid-type":{"name":"A"}})";
  const auto all = components_of_result(schema_named("Book", R"("properties":)" + properties));
  EXPECT_EQ(all["Book"]["properties"], nlohmann::json::parse(properties));
  EXPECT_EQ(all.size(), 2U);
}

TEST(OpenApi, MalformedSchemasStillGiveADocument) {
  for (const std::string schema :
       {"7", R"({"x-ovid-type":7,"$defs":7,"anyOf":7,"items":[],"enum":7,"description":7})",
        R"({"x-ovid-type":{"name":"A","description":7},"properties":[7],"anyOf":[]})"})
    EXPECT_TRUE(document_of_query(R"("x":)" + schema, schema)["paths"].contains("/T/{key}/m"));
}

TEST(OpenApi, QueryParametersHaveFormsThatGeneratedClientsSend) {
  const auto schema_for = [](const std::string& schema) {
    auto document = document_of_query(R"("x":)" + schema, "{}");
    return nlohmann::json(document["paths"]["/T/{key}/m"]["get"]["parameters"][1]["schema"]);
  };
  const std::string list = R"({"type":"array","items":{"type":"integer"}})";
  const std::string nullable = R"({"anyOf":[)" + list + R"(,{"type":"null"}])";
  EXPECT_EQ(schema_for(list), nlohmann::json::parse(list));
  EXPECT_EQ(schema_for(nullable + "}"), nlohmann::json::parse(list));
  EXPECT_EQ(schema_for(nullable + R"(,"default":null})")["anyOf"].size(), 2U);
  EXPECT_EQ(schema_for(schema_named("Size", R"("enum":["S"])")), component_reference("Size"));
  EXPECT_EQ(schema_for(R"({"type":"array","items":)" + list + "}")["type"], "string");
  const nlohmann::json card = schema_for(schema_named("Card", R"("type":"object")"));
  EXPECT_EQ(card["type"], "string");
  EXPECT_EQ(card["contentSchema"], component_reference("Card"));
}

}  // namespace
}  // namespace ovid::gateways::http
