#pragma once
// What a configuration says about one agent for that agent alone: the object `attrs`. Its type's
// rules (config/agent_type.hpp) have been checked, so an agent's factory takes what it needs.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ovid::config {

/// A plain value. To take an attribute that is not there, or as another kind than it is, is a bug.
class Attributes {
 public:
  using Value = std::variant<std::string, std::int64_t, bool, std::vector<std::int64_t>,
                             std::vector<std::string>>;

  void set(std::string name, Value value);

  /// Optional attributes may be missing.
  bool has(std::string_view name) const;
  const std::string& text(std::string_view name) const;
  std::int64_t number(std::string_view name) const;
  bool flag(std::string_view name) const;
  const std::vector<std::int64_t>& numbers(std::string_view name) const;
  const std::vector<std::string>& texts(std::string_view name) const;

  const std::map<std::string, Value, std::less<>>& all() const { return values_; }

  bool operator==(const Attributes&) const = default;

 private:
  template <typename Kind>
  const Kind& get(std::string_view name) const;

  std::map<std::string, Value, std::less<>> values_;
};

}  // namespace ovid::config
