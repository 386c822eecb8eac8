#include "replication/config/service/toml.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <toml++/toml.h>

#include "core/base/shown.hpp"
#include "core/base/words.hpp"

namespace ovid::config {
namespace {

/// toml++ recurses once for each part of a dotted key, without a limit of its own.
constexpr std::ptrdiff_t kDotsMax = 8192;

Json tree_of(const toml::node& node, int depth) {
  Json value;
  value.line = std::max(1, static_cast<int>(node.source().begin.line));
  if (depth > kJsonDepthMax) {
    value.text = "a deeply nested value";
  } else if (const auto* table = node.as_table()) {
    value.kind = Json::Kind::Object;
    value.text = "a table";
    for (const auto& [key, member] : *table)
      value.items.emplace_back(tree_of(member, depth + 1)).key = key.str();
  } else if (const auto* array = node.as_array()) {
    value.kind = Json::Kind::List;
    for (const toml::node& item : *array) value.items.push_back(tree_of(item, depth + 1));
  } else if (const auto* text = node.as_string()) {
    value.kind = Json::Kind::Text;
    value.text = text->get();
  } else if (const auto* integer = node.as_integer()) {
    value.kind = Json::Kind::Number;
    value.whole = integer->get();
    value.text = std::to_string(integer->get());
  } else if (const auto* flag = node.as_boolean()) {
    value.kind = Json::Kind::Flag;
    value.text = flag->get() ? "true" : "false";
  } else if (const auto* real = node.as_floating_point()) {
    value.real = real->get();
    value.text = "a floating-point number";
  } else {
    value.text = "a date or time";
  }
  return value;
}

/// Advice for a line such as `type = kvs`, whose value is a string without quotes or in curly ones.
std::string quoting_advice(std::string_view file, std::size_t line_number) {
  for (; line_number > 1; --line_number) file = base::halves_of(file, '\n').second;
  std::string_view value = base::halves_of(base::halves_of(file, '\n').first, '=').second;
  value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
  value = value.substr(0, value.find_first_of(" \t\r#"));
  if (value.empty() || value.find_first_of("\"'[{") != std::string_view::npos) return {};
  try {
    static_cast<void>(toml::parse("value = " + std::string(value)));
    return {};
  } catch (const toml::parse_error&) {
    return "a string in straight double quotes, as in key = \"value\"";
  }
}

}  // namespace

std::variant<Json, Mistake> read_toml(std::string_view file) {
  const auto whole_file = [](std::string problem, std::string expected) {
    return Mistake{1, {}, {}, std::move(problem), std::move(expected)};
  };
  if (file.size() > kServiceFileBytesMax)
    return whole_file(fmt::format("the file has {} bytes", file.size()),
                      fmt::format("at most {}", kServiceFileBytesMax));
  if (file.substr(0, 4).find('\0') != std::string_view::npos)
    return whole_file("the file is binary", "text");
  if (std::ranges::count(file, '.') > kDotsMax)
    return whole_file("the file has too many dots", fmt::format("at most {}", kDotsMax));
  try {
    return tree_of(toml::parse(file), 0);
  } catch (const toml::parse_error& error) {
    const toml::source_position at = error.source().begin;
    return Mistake{std::max(1, static_cast<int>(at.line)),
                   {},
                   {},
                   fmt::format("invalid TOML in column {}: {}", at.column,
                               base::on_one_line(error.description())),
                   quoting_advice(file, at.line)};
  }
}

}  // namespace ovid::config
