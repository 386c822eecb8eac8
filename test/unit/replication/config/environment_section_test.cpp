// The settings of a service file that level 5 has added.

#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "replication/config/service/service_reader.hpp"

namespace ovid::config {
namespace {

/// `top` goes before the first table, and `end` into the table of an HTTP gateway.
std::string file_with(const std::string& top, const std::string& end) {
  return "name = 's'\n" + top +
         "\n[boxes]\na = '127.0.0.1:1'\n[agents.it]\ntype = 'python:it'\n"
         "[gateways.web]\nprotocol = 'http'\nto = 'it'\nlisten.a = '127.0.0.1:2'\n" +
         end;
}

auto read_untyped(const std::string& text) {
  return read_service(text, nullptr, [](const std::string& host) { return std::optional(host); });
}

std::string errors_of(const std::string& top, const std::string& end) {
  const auto result = read_untyped(file_with(top, end));
  std::string text;
  if (const auto* mistakes = std::get_if<std::vector<Mistake>>(&result))
    for (const Mistake& each : *mistakes) text += each.key + ": " + each.what + ";";
  return text;
}

TEST(ServiceSettings, AreRead) {
  const auto service = std::get<Configuration>(
      read_untyped(file_with("secrets = ['KEY']",
                             "password_file = ['new', 'old']\nnot_yet_status = 425\n"
                             "[environment]\nA = 'text'\nB = -3\nC = true\nD = ''\n"
                             "[deploy]\ninclude = ['data/a..b']\nsetup = 'npm ci'")));
  EXPECT_EQ(service.secrets, std::vector<std::string>{"KEY"});
  EXPECT_EQ(service.environment,
            (decltype(service.environment){{"A", "text"}, {"B", "-3"}, {"C", "true"}, {"D", ""}}));
  EXPECT_EQ(service.deploy, (DeploySettings{{"data/a..b"}, "npm ci"}));
  EXPECT_EQ(service.gateways[0].password_file, "new");
  EXPECT_EQ(service.gateways[0].other_password_files, std::vector<std::string>{"old"});
  EXPECT_EQ(service.gateways[0].not_yet_status, 425);
}

TEST(ServiceSettings, NoErrorQuotesAMisplacedSecret) {
  EXPECT_EQ(errors_of("secrets = ['KEY=hunter2']", ""), "secrets: invalid name of a variable;");
  EXPECT_EQ(errors_of("secrets = 'hunter2'", ""), "secrets: this is not a list;");
  EXPECT_EQ(errors_of("", "[secrets]\nKEY = 'hunter2'"), "secrets: this is not a list;");
  EXPECT_EQ(errors_of("secrets = ['KEY']", "[environment]\nKEY = 'hunter2'"),
            "environment.KEY: the variable is also in `secrets`;");
}

TEST(ServiceSettings, InvalidValuesAreRejected) {
  for (const char* end :
       {"[environment]\n'A B' = 'x'", "[environment]\nA = 1.5", "[environment]\nA = \"\\u0000\"",
        "[environment]\nOVID_KEY = 'x'", "[environment]\nPYTHONPATH = 'x'",
        "[deploy]\ninclude = ['../x']", "[deploy]\ninclude = '/etc'", "[deploy]\nsetup = ['a']",
        "password_file = []", "password_file = ['a', 1]", "not_yet_status = 200",
        "not_yet_status = 409", "not_yet_status = 503", "not_yet_status = '425'"})
    EXPECT_NE(errors_of("", end), "") << end;
}

TEST(ServiceSettings, SecretsAfterATableAreReportedAsMisplaced) {
  for (const char* end : {"secrets = ['KEY']", "[environment]\nsecrets = ['KEY']"})
    EXPECT_TRUE(errors_of("", end).starts_with("secrets: this top-level key is inside")) << end;
}

TEST(ServiceSettings, NeedLevel5EvenWithTheirDefaultValues) {
  const auto level_of = [](const std::string& top, const std::string& end) {
    return cluster::level_for(keys_outside_agents(file_with(top, end)));
  };
  EXPECT_EQ(level_of("", "password_file = 'a'"), 4);
  EXPECT_EQ(level_of("secrets = []", ""), 5);
  for (const char* end :
       {"[environment]", "[deploy]", "not_yet_status = 202", "password_file = ['a']"})
    EXPECT_EQ(level_of("", end), 5) << end;
}

}  // namespace
}  // namespace ovid::config
