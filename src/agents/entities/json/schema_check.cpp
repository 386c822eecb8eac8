#include "agents/entities/json/schema_check.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/entities/json/numbers.hpp"
#include "agents/entities/json/parts.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

/// A message lists no more values of an enum, or names of fields.
constexpr std::size_t kAlternativesMax = 30;
/// These describe strings, by their `format` or `contentEncoding`.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> kStringFormats{
    {{"date-time", R"(a date and time such as "2030-01-02T03:04:05Z")"},
     {"date", R"(a date such as "2030-01-02")"},
     {"duration", R"(a duration such as "P1DT2H30M")"},
     {"decimal", R"(a decimal such as "1.50")"},
     {"uuid", R"(a UUID such as "12345678-1234-5678-1234-567812345678")"},
     {"base64", R"(bytes in base64, such as "AP8=")"}}};

std::string alternatives_text(std::vector<std::string> words) {
  if (const std::size_t count = words.size(); count > kAlternativesMax) {
    words.resize(kAlternativesMax);
    words.push_back(fmt::format("{} more", count - kAlternativesMax));
  }
  return fmt::format("{}", fmt::join(words, " or "));
}

/// Returns the narrowest type of JSON Schema that the value has.
std::string_view json_type(std::string_view value) {
  switch (value.front()) {
    case '"':
      return "string";
    case '[':
      return "array";
    case '{':
      return "object";
    case 'n':
      return "null";
    case 't':
    case 'f':
      return "boolean";
    default:
      return value.find_first_of(".eE") == std::string_view::npos ? "integer" : "number";
  }
}

/// Checks values against one JSON Schema. It ignores keywords that are unknown or malformed.
class SchemaCheck {
 public:
  using Json = nlohmann::json;

  explicit SchemaCheck(const Json& schema) : schema_(schema) {}

  /// Returns why the value does not fit, or else an empty string.
  std::string mismatch(std::string_view value) const {
    if (!has_type_of(value) || !is_listed(value)) return unexpected(value);
    if (const Json& choices = keyword("anyOf"); choices.is_array()) {
      if (std::string why = mismatch_of_all(choices, value); !why.empty()) return why;
    }
    const std::string_view type = json_type(value);
    if (type == "array") return array_mismatch(json_parts(value));
    if (type == "object") return object_mismatch(json_parts(value));
    if (type != "integer" && type != "number") return {};
    if (const Json& least = keyword("minimum");
        least.is_number() && std::is_lt(order(value, least)))
      return fmt::format("expected at least {}, not {}", least.dump(), base::shown(value));
    if (const Json& most = keyword("maximum"); most.is_number() && std::is_gt(order(value, most)))
      return fmt::format("expected at most {}, not {}", most.dump(), base::shown(value));
    return {};
  }

 private:
  static const Json& member(const Json& object, std::string_view name) {
    static const Json kAbsent;
    const auto found = object.find(name);
    return found == object.end() ? kAbsent : *found;
  }
  const Json& keyword(std::string_view name) const { return member(schema_, name); }
  /// Any number of the schema but an integer has been rounded, so the value is rounded for it too.
  static std::partial_ordering order(std::string_view value, const Json& number) {
    if (number.is_number_integer()) return compare_numbers(value, number.dump());
    return Json::parse(value).get<double>() <=> number.get<double>();
  }

  bool has_type_of(std::string_view value) const {
    const Json& allowed = keyword("type");
    const std::string_view type = json_type(value);
    // Iterating over a string yields that string.
    return allowed.empty() || std::any_of(allowed.begin(), allowed.end(), [type](const Json& each) {
             const auto* name = each.get_ptr<const std::string*>();
             return !name || *name == type || (*name == "number" && type == "integer");
           });
  }

  bool is_listed(std::string_view value) const {
    const Json& all = keyword("enum");
    if (!all.is_array()) return true;
    const Json parsed = Json::parse(value);
    return std::any_of(all.begin(), all.end(), [&](const Json& each) {
      return each == parsed && (!each.is_number() || std::is_eq(order(value, each)));
    });
  }

  std::string described(const std::string& type) const {
    for (const auto& [name, words] : kStringFormats)
      if (type == "string" && (keyword("format") == name || keyword("contentEncoding") == name))
        return fmt::format("string ({})", words);
    return type;
  }

  void add_expectations(std::vector<std::string>& words) const {
    const bool is_enum = keyword("enum").is_array();
    for (const Json& each : keyword(is_enum ? "enum" : "type"))
      words.push_back(!is_enum && each.is_string() ? described(each.get<std::string>())
                                                   : each.dump());
    if (!is_enum && keyword("type").empty())
      for (const Json& each : keyword("anyOf")) SchemaCheck(each).add_expectations(words);
  }

  std::string unexpected(std::string_view value) const {
    std::vector<std::string> words;
    add_expectations(words);
    const bool wants_boolean = std::ranges::count(words, "boolean") > 0 && value.starts_with('"');
    return fmt::format("expected {}, not {}{}", alternatives_text(std::move(words)),
                       base::shown(value), wants_boolean ? "; write true or false" : "");
  }

  /// If only one choice has the value's type, its reason is the most precise one.
  std::string mismatch_of_all(const Json& choices, std::string_view value) const {
    std::vector<std::string> reasons;
    for (const Json& choice : choices) {
      const SchemaCheck check(choice);
      std::string why = check.mismatch(value);
      if (why.empty()) return {};
      if (check.has_type_of(value) && check.is_listed(value)) reasons.push_back(std::move(why));
    }
    return reasons.empty() ? unexpected(value) : fmt::format("{}", fmt::join(reasons, "; or "));
  }

  std::string array_mismatch(const std::vector<JsonPart>& items) const {
    if (const Json& least = keyword("minItems"); least.is_number() && least > items.size())
      return fmt::format("expected at least {} items, not {}", least.dump(), items.size());
    if (const Json& most = keyword("maxItems"); most.is_number() && most < items.size())
      return fmt::format("expected at most {} items, not {}", most.dump(), items.size());
    const Json& prefix = keyword("prefixItems");
    for (std::size_t i = 0; i < items.size(); ++i) {
      const SchemaCheck check(prefix.is_array() && i < prefix.size() ? prefix[i]
                                                                     : keyword("items"));
      if (const std::string why = check.mismatch(items[i].value); !why.empty())
        return fmt::format("item {}: {}", i, why);
    }
    return {};
  }

  std::string unknown_field(const std::string& name) const {
    std::vector<std::string> names;
    for (const auto& each : keyword("properties").items()) names.push_back(each.key());
    if (names.empty()) names.emplace_back("none");
    return fmt::format("unknown field '{}'; expected {}", base::shown(name),
                       alternatives_text(std::move(names)));
  }

  std::string object_mismatch(const std::vector<JsonPart>& members) const {
    for (const JsonPart& each : members) {
      const std::string name = each.decoded_name();
      const Json& declared = member(keyword("properties"), name);
      const Json& schema = declared.is_null() ? keyword("additionalProperties") : declared;
      if (schema == false) return unknown_field(name);
      if (const std::string why = SchemaCheck(schema).mismatch(each.value); !why.empty())
        return fmt::format("field {}: {}", base::shown(name), why);
    }
    for (const Json& each : keyword("required"))
      if (const auto* name = each.get_ptr<const std::string*>();
          name && std::ranges::count(members, *name, &JsonPart::decoded_name) == 0)
        return "missing field " + *name;
    return {};
  }

  const Json& schema_;
};

}  // namespace

std::string schema_mismatch(const nlohmann::json& schema, std::string_view value) {
  return SchemaCheck(schema).mismatch(value);
}

}  // namespace ovid::entities
