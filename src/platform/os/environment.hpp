#pragma once

// The environment variables that a service file gives to its agents' code, and the secrets among
// those that a process has inherited. Both are recorded in the environment itself, so that they
// survive an exec and reach every child.

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace ovid::app {

/// Sets each variable that the process has not inherited, and gives each absent secret a
/// placeholder. First it removes what an earlier call has set, also in a parent process. Call it
/// before other threads start.
void set_service_environment(const std::map<std::string, std::string>& variables,
                             const std::vector<std::string>& secrets);

/// Returns whether set_service_environment() has set this variable.
bool is_set_by_service(const std::string& name);

/// Hides the values of the service's secrets in text for people.
class Redactor {
 public:
  /// Takes the secrets from the environment.
  Redactor();
  /// Takes the values by name.
  explicit Redactor(const std::map<std::string, std::string>& secrets);

  bool has_secrets() const { return !names_.empty(); }
  /// Replaces each secret, and each line of one, with "[secret NAME]".
  std::string redacted(std::string_view text) const;

 private:
  std::map<std::string, std::string> names_;  // by a line of the value
};

}  // namespace ovid::app
