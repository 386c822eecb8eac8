#include "runtime/gateways/http/query_string.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "agents/entities/call.hpp"
#include "agents/entities/json/errors.hpp"
#include "agents/entities/json/schema_check.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "runtime/gateways/http/openapi.hpp"
#include "runtime/gateways/http/route.hpp"

namespace ovid::gateways::http {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

/// All that a URL has under one name.
struct UrlValues {
  std::vector<std::string> texts{};
  bool had_plus = false;
};

/// The schema of a parameter or of an item, as it applies to the texts of a URL.
class UrlType {
 public:
  using Json = nlohmann::json;

  /// Borrows the schema.
  explicit UrlType(const Json& schema) : schema_(schema) { add_choices(schema); }

  /// Returns JSON, or nullopt if there are several texts and the parameter is no list. A single
  /// text is an item only if it does not fit as the whole value.
  std::optional<std::string> argument_of(const std::vector<std::string>& texts) const {
    if (texts.size() > 1) return list_of(texts);
    std::string whole = value_of(texts.front());
    if (is_open() || !has_choice("array") || fits(whole)) return whole;
    auto list = list_of(texts);
    // If neither fits, the client gets the error for the one that it has most likely meant.
    const bool is_array = whole[whole.find_first_not_of(" \t\r\n")] == '[';
    if (list && ((is_list() && !is_array) || fits(*list))) return list;
    return whole;
  }

  /// Clients send nothing for an empty list, so that is what an absent list without a default is.
  bool is_empty_if_absent() const {
    return is_list() && !schema_.contains("default") && fits("[]");
  }

  std::string advice_on(const std::string& name, const UrlValues& values) const {
    const auto advice = [&name](std::string_view words) {
      return fmt::format("; {} {}", base::shown(name), words);
    };
    if (is_free_text()) return {};
    bool is_structured = false;
    for (const std::string& text : values.texts) {
      if (text.starts_with(kUtf8Mark)) return advice("begins with a byte order mark");
      if (!text.starts_with('[') && !text.starts_with('{')) continue;
      is_structured = true;
      if (const std::string why = entities::json_error_in(text); !why.empty())
        return advice("is not JSON: " + why);
    }
    // Within JSON, most plus signs stand for the spaces that its encoder has added.
    if (values.had_plus && (!is_structured || has_format(schema_)))
      return advice("has a plus sign, which stands for a space in a URL; write %2B for the sign");
    if (is_list() && !is_structured && values.texts.front().find(',') != std::string::npos)
      return advice("has a comma; for several items, repeat the parameter, as in ?a=1&a=2");
    return {};
  }

 private:
  static const Json& member(const Json& schema, const char* name) {
    static const Json kAbsent;
    const auto found = schema.find(name);
    return found == schema.end() ? kAbsent : *found;
  }
  static bool has_type(const Json& choice, std::string_view type) {
    const Json& types = member(choice, "type");  // Iterating over a string yields that string.
    return std::count(types.begin(), types.end(), type) > 0;
  }
  static bool allows_anything(const Json* choice) {
    return !choice->contains("type") && !choice->contains("enum");
  }
  static bool has_format(const Json& schema) {
    return schema.is_structured() &&
           (member(schema, "format").is_string() || member(schema, "contentEncoding").is_string() ||
            std::any_of(schema.begin(), schema.end(), has_format));
  }

  void add_choices(const Json& schema) {
    const Json& choices = member(schema, "anyOf");
    if (!choices.is_array()) return choices_.push_back(&schema);
    for (const Json& each : choices) add_choices(each);
  }
  bool has_choice(std::string_view type) const {
    return std::ranges::any_of(choices_,
                               [type](const Json* each) { return has_type(*each, type); });
  }
  bool is_open() const { return std::ranges::any_of(choices_, allows_anything); }
  /// Returns whether the values are arrays, or perhaps null.
  bool is_list() const {
    return has_choice("array") && std::ranges::all_of(choices_, [](const Json* each) {
             return has_type(*each, "array") || has_type(*each, "null");
           });
  }
  /// Returns whether no text can be wrong.
  bool is_free_text() const {
    return std::ranges::any_of(choices_, [](const Json* each) {
      if (has_type(*each, "array"))
        return each->contains("items") && UrlType(member(*each, "items")).is_free_text();
      return allows_anything(each) ||
             (has_type(*each, "string") && !each->contains("enum") && !has_format(*each));
    });
  }

  bool fits(std::string_view value) const {
    std::string array = fmt::format("[{}]", value);
    return entities::normalize_arguments(array).empty() &&
           entities::schema_mismatch(schema_, std::string_view(array).substr(1, array.size() - 2))
               .empty();
  }

  std::string value_of(const std::string& text) const {
    // The parser skips a byte order mark, and stops at a null byte.
    const bool is_json = !takes_only_text(schema_) && !text.starts_with(kUtf8Mark) &&
                         text.find('\0') == std::string::npos && Json::accept(text);
    return is_json ? text : Json(text).dump();
  }

  std::string item_of(const std::string& text) const {
    std::string value = value_of(text);
    if (is_open() || fits(value)) return value;
    std::string quoted = Json(text).dump();
    return fits(quoted) ? quoted : value;
  }

  /// Returns the first list that fits, or else the first that can be made.
  std::optional<std::string> list_of(const std::vector<std::string>& texts) const {
    std::optional<std::string> first;
    for (const Json* choice : choices_) {
      if (!has_type(*choice, "array") && !allows_anything(choice)) continue;
      const Json& prefix = member(*choice, "prefixItems");
      std::string list;
      for (std::size_t i = 0; i < texts.size(); ++i) {
        const UrlType item(prefix.is_array() && i < prefix.size() ? prefix[i]
                                                                  : member(*choice, "items"));
        list.append(i == 0 ? "[" : ",").append(item.item_of(texts[i]));
      }
      if (fits(list += ']')) return list;
      if (!first) first = std::move(list);
    }
    return first;
  }

  const Json& schema_;
  std::vector<const Json*> choices_;  // the members of a union, or else the schema itself
};

bool decode_form(std::string_view encoded, std::string& decoded) {
  std::string text(encoded);
  std::ranges::replace(text, '+', ' ');
  return entities::percent_decode(text, decoded);
}

/// Returns why the text is malformed, or else an empty string.
std::string split_query(std::string_view text, std::map<std::string, UrlValues>& by_name) {
  while (!text.empty()) {
    const auto [pair, rest] = base::halves_of(text, '&');
    text = rest;
    if (pair.empty()) continue;
    const auto [left, right] = base::halves_of(pair, '=');
    std::string name;
    std::string value;
    if (!decode_form(left, name) || !decode_form(right, value))
      return fmt::format(
          "a percent sign in \"{}\" lacks its two hexadecimal digits; write %25 for the sign "
          "itself",
          base::shown(pair));
    if (entities::invalid_utf8_in(name + '=' + value) != std::string_view::npos)
      return fmt::format(
          "\"{}\" is not UTF-8; percent-encode the bytes of UTF-8, such as %C3%A9 for U+00E9",
          base::shown(pair));
    UrlValues& values = by_name[name];
    values.texts.push_back(std::move(value));
    values.had_plus |= right.find('+') != std::string_view::npos;
  }
  return {};
}

std::optional<base::Duration> wait_in(std::string_view text) {
  double seconds = -1;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), end, seconds).ptr == end && seconds >= 0 &&
      seconds <= static_cast<double>(kWaitMax.count()))
    return std::chrono::ceil<base::Duration>(std::chrono::duration<double>(seconds));
  return std::nullopt;
}

std::string repetition_text(std::string_view name, const UrlValues& values) {
  return fmt::format("{} occurs {} times in the URL; expected one value, since it is not a list",
                     base::shown(name), values.texts.size());
}

}  // namespace

std::variant<QueryString, std::string> parse_query_string(std::string_view text,
                                                          const entities::Schema::Method& method) {
  std::map<std::string, UrlValues> given;
  if (std::string why = split_query(text, given); !why.empty()) return why;
  QueryString query;
  if (const auto wait = given.extract(std::string(kWaitParameter))) {
    const UrlValues& values = wait.mapped();
    if (values.texts.size() > 1) return repetition_text(kWaitParameter, values);
    const auto duration = wait_in(values.texts.front());
    if (!duration)
      return fmt::format("wait is \"{}\"; expected a number of seconds from 0 to {}, such as 2.5",
                         base::shown(values.texts.front()), kWaitMax.count());
    query.wait = *duration;
  }
  // Most queries have neither arguments nor lists, and save the parsing of their schema.
  nlohmann::json parameters;
  if (!given.empty() || method.parameters.find("\"array\"") != std::string::npos)
    parameters = schema_of(method.parameters)["properties"];
  std::string members;
  const auto add = [&members](const std::string& name, std::string_view value) {
    members +=
        fmt::format("{}{}:{}", members.empty() ? "" : ",", nlohmann::json(name).dump(), value);
  };
  for (const auto& each : parameters.items())
    if (!given.contains(each.key()) && UrlType(each.value()).is_empty_if_absent())
      add(each.key(), "[]");
  for (const auto& [name, values] : given) {
    query.has_unknown_name |= !parameters.contains(name);
    const UrlType type(parameters[name]);
    const auto value = type.argument_of(values.texts);
    if (!value) return repetition_text(name, values);
    add(name, *value);
    query.advice += type.advice_on(name, values);
  }
  query.arguments = "{" + members + "}";
  return query;
}

}  // namespace ovid::gateways::http
