#include "agents/entities/json/parts.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <nlohmann/json.hpp>

namespace ovid::entities {
namespace {

std::string_view without_white_space(std::string_view text) {
  constexpr std::string_view kWhiteSpace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
}

std::string_view without_quotes(std::string_view text) {
  if (text.starts_with('"')) text.remove_prefix(1);
  if (text.ends_with('"')) text.remove_suffix(1);
  return text;
}

/// Returns the offset of the quotation mark that ends the string at `at`, or one beyond the text.
std::size_t end_of_string(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"'; ++at)
    if (text[at] == '\\') [[unlikely]]
      ++at;
  return at;
}

/// Reads the first container of the text, up to a member whose name satisfies `is_wanted`. Returns
/// the offset after that member's colon, or else the size of the text.
std::size_t visit_parts(std::string_view text, const auto& is_wanted, const auto& visit) {
  std::string_view name;
  std::size_t begin = 0;
  int depth = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char each = text[at];
    if (each == '"') {
      at = end_of_string(text, at);
    } else if (each == '[' || each == '{') {
      if (++depth == 1) begin = at + 1;
    } else if (each == ']' || each == '}' ? depth-- == 1
                                          : depth == 1 && (each == ',' || each == ':')) {
      const std::string_view part = without_white_space(text.substr(begin, at - begin));
      begin = at + 1;
      if (each == ':') {
        name = without_quotes(part);
        if (is_wanted(name)) return begin;
      } else if (!part.empty()) {
        visit(JsonPart{std::exchange(name, {}), part});
      }
      if (depth == 0) break;
    }
  }
  return text.size();
}

void append_sorted(std::string& to, std::string_view value, int depth_left) {
  const bool is_object = value.starts_with('{');
  if (depth_left == 0 || (!is_object && !value.starts_with('['))) {
    to += value;
    return;
  }
  std::vector<JsonPart> parts = json_parts(value);
  if (is_object) std::ranges::stable_sort(parts, {}, &JsonPart::name);
  to += value.front();
  for (const JsonPart& part : parts) {
    if (&part != parts.data()) to += ',';
    if (is_object) ((to += '"') += part.name) += "\":";
    append_sorted(to, part.value, depth_left - 1);
  }
  to += value.back();
}

}  // namespace

std::string JsonPart::decoded_name() const {
  std::string written(name);
  if (name.find('\\') == std::string_view::npos) return written;
  const auto decoded = nlohmann::json::parse('"' + written + '"', nullptr, false);
  return decoded.is_string() ? decoded.get<std::string>() : written;
}

std::vector<JsonPart> json_parts(std::string_view container,
                                 std::initializer_list<std::string_view> path) {
  std::vector<JsonPart> parts;
  for (const std::string_view name : path) {
    const std::size_t value = visit_parts(
        container,
        [name](std::string_view each) {
          return JsonPart{each, {}}.decoded_name() == name;
        },
        [](JsonPart) {});
    container = without_white_space(container.substr(value));
    if (!container.starts_with('{') && !container.starts_with('[')) return parts;
  }
  visit_parts(
      container, [](std::string_view) { return false; },
      [&](JsonPart part) { parts.push_back(part); });
  return parts;
}

std::string_view json_member(const std::vector<JsonPart>& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &JsonPart::decoded_name);
  return found == members.end() ? std::string_view() : found->value;
}

std::string without_unset_marks(std::string_view json) {
  constexpr std::string_view kStart = R"(,"#ovid.unset":")";
  std::string kept;
  for (auto at = json.find(kStart); at != std::string_view::npos; at = json.find(kStart)) {
    const std::size_t end = std::min(json.find_first_of("\"\\", at + kStart.size()), json.size());
    const bool is_mark = json.substr(end).starts_with("\"}");
    kept += json.substr(0, is_mark ? at : end);
    json.remove_prefix(is_mark ? end + 1 : end);
  }
  kept += json;
  return kept;
}

std::string json_string(std::string_view value) {
  if (value.size() < 2 || !value.starts_with('"')) return {};
  return JsonPart{value.substr(1, value.size() - 2), {}}.decoded_name();
}

std::string sorted_json(std::string_view value) {
  constexpr int kSortedDepthMax = 32;
  std::string sorted;
  append_sorted(sorted, without_unset_marks(value),
                value.find('{') == std::string_view::npos ? 0 : kSortedDepthMax);
  return sorted;
}

}  // namespace ovid::entities
