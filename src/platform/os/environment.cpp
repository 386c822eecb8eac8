#include "platform/os/environment.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace ovid::app {
namespace {

/// These two variables list the names of others.
constexpr const char* kServiceVariables = "OVID_SERVICE_VARIABLES";
constexpr const char* kSecretVariables = "OVID_SECRET_VARIABLES";
constexpr const char* kSecretPlaceholder = "placeholder";

std::string value_of_variable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value ? value : "";
}

std::vector<std::string> names_in(const char* variable) {
  std::istringstream words(value_of_variable(variable));
  return {std::istream_iterator<std::string>(words), {}};
}

void set_names(const char* variable, const std::vector<std::string>& names) {
  if (!names.empty())
    setenv(variable, fmt::format("{}", fmt::join(names, " ")).c_str(), 1);
  else if (std::getenv(variable))
    unsetenv(variable);
}

}  // namespace

void set_service_environment(const std::map<std::string, std::string>& variables,
                             const std::vector<std::string>& secrets) {
  for (const std::string& name : names_in(kServiceVariables)) unsetenv(name.c_str());
  std::vector<std::string> own;
  const auto set = [&own](const std::string& name, const std::string& value) {
    setenv(name.c_str(), value.c_str(), 1);
    own.push_back(name);
  };
  for (const auto& [name, value] : variables)
    if (!std::getenv(name.c_str())) set(name, value);
  for (const std::string& name : secrets)
    if (value_of_variable(name).empty()) set(name, kSecretPlaceholder);
  set_names(kServiceVariables, own);
  set_names(kSecretVariables, secrets);
}

bool is_set_by_service(const std::string& name) {
  return std::ranges::count(names_in(kServiceVariables), name) > 0;
}

std::map<std::string, std::string> inherited_secrets() {
  std::map<std::string, std::string> secrets;
  for (const std::string& name : names_in(kSecretVariables))
    if (!is_set_by_service(name)) secrets.emplace(name, value_of_variable(name));
  return secrets;
}

}  // namespace ovid::app
