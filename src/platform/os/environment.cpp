#include "platform/os/environment.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <iterator>
#include <sstream>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace ovid::app {
namespace {

/// These two variables list the names of others.
constexpr const char* kServiceVariables = "OVID_SERVICE_VARIABLES";
constexpr const char* kSecretVariables = "OVID_SECRET_VARIABLES";
constexpr const char* kSecretPlaceholder = "placeholder";
/// A shorter value would match ordinary text.
constexpr std::size_t kRedactedBytesMin = 6;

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

std::map<std::string, std::string> inherited_secrets() {
  std::map<std::string, std::string> secrets;
  for (const std::string& name : names_in(kSecretVariables))
    if (!is_set_by_service(name)) secrets.emplace(name, value_of_variable(name));
  return secrets;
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

Redactor::Redactor() : Redactor(inherited_secrets()) {}

Redactor::Redactor(const std::map<std::string, std::string>& secrets) {
  for (const auto& [name, value] : secrets) {
    // A worker's output is logged line by line, and an error may escape the line breaks.
    std::istringstream lines(value);
    for (std::string line; std::getline(lines >> std::ws, line);) {
      line.erase(line.find_last_not_of(" \t\r") + 1);
      if (line.size() >= kRedactedBytesMin) names_.emplace(line, name);
    }
  }
}

std::string Redactor::redacted(std::string_view text) const {
  // All matches are found first, because secrets may overlap or occur in a replacement.
  std::vector<std::tuple<std::size_t, std::size_t, std::string_view>> matches;
  for (const auto& [value, name] : names_)
    for (auto at = text.find(value); at != text.npos; at = text.find(value, at + value.size()))
      matches.emplace_back(at, at + value.size(), name);
  std::ranges::sort(matches);
  std::string result;
  std::size_t copied = 0;
  for (const auto& [begin, end, name] : matches) {
    if (begin >= copied)
      result += fmt::format("{}[secret {}]", text.substr(copied, begin - copied), name);
    copied = std::max(copied, end);
  }
  result += text.substr(copied);
  return result;
}

}  // namespace ovid::app
