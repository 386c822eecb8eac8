#pragma once

// Hides the service's secrets in text for people. All diagnostics of an application's code pass
// through it before they are logged or stored, whatever the language of that code.

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <vector>

namespace ovid::app {

class Redactor {
 public:
  /// Takes the secrets from the environment.
  Redactor();
  /// Takes the values by name.
  explicit Redactor(const std::map<std::string, std::string>& secrets);

  bool has_secrets() const { return !patterns_.empty(); }
  /// Replaces each secret with "[secret NAME]". So it does with a secret's lines and confidential
  /// parts (secret_parts.hpp), also if they are escaped, encoded or cut short.
  std::string redacted(std::string_view text) const;

 private:
  /// A match has its first offset, its end, and the name of its secret.
  using Match = std::tuple<std::size_t, std::size_t, std::string_view>;

  void add_secret(const std::string& name, const std::string& value);
  void add_encodings(const std::string& name, const std::string& value);
  /// Also adds the text in other cases, and so does not suit Base64.
  void add_spellings(const std::string& name, std::string_view text);
  void add_pattern(const std::string& name, const std::string& pattern);
  std::vector<Match> matches_in(std::string_view text) const;

  // For the first bytes of any pattern, this has those patterns and the names of their secrets.
  std::unordered_map<std::string, std::map<std::string, std::string>> patterns_;
};

}  // namespace ovid::app
