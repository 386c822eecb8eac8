#pragma once

// The named types of an OpenAPI document. An application's schemas have no references, and mark a
// named type with the keyword `x-ovid-type` wherever it occurs (docs/internals/worker-protocol.md).

#include <map>
#include <set>
#include <string>

#include <nlohmann/json.hpp>

namespace ovid::gateways::http {

/// Collects the entries of `components/schemas` while one document is written.
class NamedSchemas {
 public:
  /// These schemas are the gateway's own, and keep their names.
  explicit NamedSchemas(nlohmann::json own);

  /// Returns the schema with a reference in place of each named type, and defines those types.
  nlohmann::json referring(nlohmann::json schema);
  const nlohmann::json& definitions() const { return definitions_; }

 private:
  struct Entry {
    std::string name;  ///< in `definitions_`
    bool has_body = false;
  };

  /// Returns the entry of a type, and gives a new one a name that no other has.
  Entry& entry_of(const std::string& identity, const nlohmann::json& type);
  void refer_within(nlohmann::json& schema);

  nlohmann::json definitions_;
  std::map<std::string, Entry> entries_;  ///< by identity
  std::set<std::string> folded_names_;
};

/// Adds a paragraph to the description of a schema or a parameter.
void add_description(nlohmann::json& described, const std::string& paragraph);

}  // namespace ovid::gateways::http
