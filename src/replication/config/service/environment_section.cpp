#include "replication/config/service/environment_section.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace ovid::config {
namespace {

constexpr const char* kVariableSyntax =
    "a name of ASCII letters, digits and underscores that does not begin with a digit";
constexpr const char* kIncludeSyntax =
    R"(a path below the directory of the service file, without "..")";
/// Ovid sets these, or reads them before it reads the file.
constexpr std::array<std::string_view, 5> kReservedVariables{
    "BOX", "PYTHONHASHSEED", "PYTHONOPTIMIZE", "PYTHONPATH", "VIRTUAL_ENV"};

bool is_variable_name(std::string_view name) {
  const auto is_digit = [](char each) { return each >= '0' && each <= '9'; };
  const auto is_allowed = [&](char each) {
    return is_digit(each) || each == '_' || (each >= 'A' && each <= 'Z') ||
           (each >= 'a' && each <= 'z');
  };
  return !name.empty() && !is_digit(name.front()) && std::ranges::all_of(name, is_allowed);
}

/// Reports a name that no service may use, and returns whether it is valid.
bool check_variable(const std::string& name, int line, const std::string& key,
                    Complaints& complaints) {
  if (!is_variable_name(name))
    complaints.add(line, key, "invalid name of a variable", kVariableSyntax);
  else if (name.starts_with("OVID_") || std::ranges::count(kReservedVariables, name) > 0)
    complaints.add(line, key, "the variable " + name + " is reserved for Ovid", "another name");
  else
    return true;
  return false;
}

void read_variable(const Json& member, Configuration& service, Complaints& complaints) {
  if (!check_variable(member.key, member.line, "environment", complaints)) return;
  const std::string key = "environment." + member.key;
  if (member.kind != Json::Kind::Text && member.kind != Json::Kind::Number &&
      member.kind != Json::Kind::Flag)
    complaints.add_unfit(member, key, "a string, an integer, true or false");
  else if (member.text.find('\0') != std::string::npos)
    complaints.add(member.line, key, "the value contains a null character", "text");
  else if (std::ranges::count(service.secrets, member.key) > 0)
    complaints.add(member.line, key, "the variable is also in `secrets`",
                   "no value, because this file is public");
  else
    service.environment.emplace(member.key, member.text);
}

}  // namespace

void read_environment(const Section& file, Configuration& service, Complaints& complaints) {
  constexpr const char* kSecretsSyntax =
      R"(a list of names without values, such as secrets = ["PAYMENT_KEY"])";
  if (const Json* names = file.find("secrets"); names && names->kind != Json::Kind::List)
    file.reject("secrets", "this is not a list", kSecretsSyntax);
  else if (names)
    for (const Json* name : strings_in(*names, "secrets", kSecretsSyntax, complaints))
      if (check_variable(name->text, name->line, "secrets", complaints) &&
          std::ranges::count(service.secrets, name->text) == 0)
        service.secrets.push_back(name->text);
  if (const Json* variables = file.table("environment"))
    for (const Json& member : variables->items) read_variable(member, service, complaints);
}

void read_deploy_settings(const Section& file, DeploySettings& settings, Complaints& complaints) {
  const Json* const table = file.table("deploy");
  if (!table) return;
  const Section section(*table, "deploy.", {"include", "setup"}, complaints);
  if (const Json* paths = section.find("include"))
    for (const Json* each : strings_in(*paths, "deploy.include", kIncludeSyntax, complaints)) {
      const std::string& path = each->text;
      if (path.empty() || path.starts_with('/') || path.find('\0') != path.npos ||
          ("/" + path + "/").find("/../") != path.npos)
        complaints.add_unfit(*each, "deploy.include", kIncludeSyntax);
      else
        settings.include.push_back(each->text);
    }
  if (const Json* command = section.find("setup")) {
    if (command->kind != Json::Kind::Text || command->text.find('\0') != std::string::npos)
      complaints.add_unfit(*command, "deploy.setup", "a shell command as a string");
    settings.setup = command->text;
  }
}

}  // namespace ovid::config
