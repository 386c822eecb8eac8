#include "app/commands/keys/toml_editor.hpp"

#include <algorithm>
#include <string_view>

#include <fmt/format.h>
#include <toml++/toml.h>

#include "core/base/cannot_start.hpp"

namespace ovid::app {
namespace {

/// toml++ counts columns in code points, after the byte order mark.
std::size_t offset_in(const std::string& text, toml::source_position position) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  std::size_t at = text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  for (; position.line > 1; --position.line) at = text.find('\n', at) + 1;
  for (; position.column > 1 && at < text.size(); --position.column) do
      ++at;
    while ((text[at] & 0xc0) == 0x80);
  return at;
}

toml::table parse_for_edit(std::string& text) try {
  if (!text.ends_with('\n')) text += '\n';
  return toml::parse(text);
} catch (const toml::parse_error& error) {
  throw base::CannotStart(fmt::format("cannot edit the file: {}", error.description()));
}

toml::node_view<toml::node> parent_of(toml::table& root, const TomlPath& path) {
  toml::node_view<toml::node> node(&root);
  for (std::size_t i = 0; i + 1 < path.size(); ++i) node = node[path[i]];
  return node;
}

/// Skips white space and comments inside an array.
std::size_t next_token(const std::string& text, std::size_t at) {
  for (;; at = text.find('\n', at)) {
    at = text.find_first_not_of(" \t\r\n", at);
    if (text[at] != '#') return at;
  }
}

}  // namespace

std::string toml_string(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    const bool plain = c != '"' && c != '\\' && c != 0x7f && static_cast<unsigned char>(c) >= ' ';
    quoted += plain ? std::string(1, c) : fmt::format("\\u{:04x}", int{c});
  }
  return quoted + '"';
}

std::string toml_array(const std::vector<std::string>& texts) {
  std::string items;
  for (const std::string& text : texts) items += (items.empty() ? "" : ", ") + toml_string(text);
  return "[" + items + "]";
}

void set_toml_value(std::string& text, const TomlPath& sibling, const std::string& key,
                    const std::string& value) {
  toml::table root = parse_for_edit(text);
  const auto parent = parent_of(root, sibling);
  const std::string pair = key + " = " + value;
  if (const toml::node* old = parent.is_table() ? parent[key].node() : parent.node()) {
    const std::size_t begin = offset_in(text, old->source().begin);
    const std::size_t size = offset_in(text, old->source().end) - begin;
    text.replace(begin, size,
                 parent.is_table() ? value
                                   : fmt::format("{{ {} = {}, {} }}", sibling.back(),
                                                 text.substr(begin, size), pair));
    return;
  }
  // The new key repeats the sibling's indentation and dotted prefix.
  const auto entry = parent.as_table()->find(sibling.back());
  const std::size_t name = offset_in(text, entry->first.source().begin);
  const std::size_t end = offset_in(text, entry->second.source().end);
  const std::size_t delimiter = text.find_last_of("\n{,", name);
  const std::size_t begin =
      delimiter == std::string::npos ? offset_in(text, {1, 1}) : delimiter + 1;
  const std::string line = text.substr(begin, name - begin) + pair;
  if (delimiter != std::string::npos && text[delimiter] != '\n') {
    text.insert(end, "," + line);
  } else {
    const std::size_t newline = text.find('\n', end);
    text.insert(newline + 1, line + (text[newline - 1] == '\r' ? "\r\n" : "\n"));
  }
}

void extend_toml_array(std::string& text, const TomlPath& sibling, const std::string& key,
                       const std::vector<std::string>& items) {
  toml::table root = parse_for_edit(text);
  const toml::array* array = parent_of(root, sibling)[key].as_array();
  if (array == nullptr) return set_toml_value(text, sibling, key, toml_array(items));
  const std::size_t close = offset_in(text, array->source().end) - 1;
  const std::size_t last = array->empty() ? offset_in(text, array->source().begin) + 1
                                          : offset_in(text, array->back().source().end);
  const std::size_t newline = text.rfind('\n', close);
  // On lines of their own if possible, so that each comment stays with what it describes.
  const bool has_lines = newline != std::string::npos && newline >= last;
  const std::size_t line = newline + 1;
  const std::string indent = text.substr(line, text.find_first_not_of(" \t", line) - line);
  std::string added;
  for (std::size_t i = array->size(); i < items.size(); ++i)
    added += has_lines ? fmt::format("{}  {},{}", indent, toml_string(items[i]),
                                     text[newline - 1] == '\r' ? "\r\n" : "\n")
                       : (i == 0 ? "" : ", ") + toml_string(items[i]);
  if (!has_lines) {
    text.insert(last, added);
    return;
  }
  const std::size_t next = next_token(text, last);
  if (text[next] == ',' && next > newline) text.erase(next, 1);
  const bool needs_comma = !array->empty() && next > newline;
  text.insert(line, added);
  if (needs_comma) text.insert(last, ",");
}

void reduce_toml_array(std::string& text, const TomlPath& sibling, const std::string& key,
                       const std::string& item) {
  toml::table root = parse_for_edit(text);
  const toml::array& array = parent_of(root, sibling)[key].ref<toml::array>();
  std::string kept;  // the text of the array without the other items
  std::size_t at = offset_in(text, array.source().begin);
  const std::size_t begin = at;
  bool has_comments = false;
  const auto keep_until = [&](std::size_t end) {
    has_comments = has_comments || text.find('#', at) < end;
    kept += text.substr(at, end - at);
    at = end;
  };
  for (const toml::node& each : array) {
    keep_until(offset_in(text, each.source().begin));
    at = offset_in(text, each.source().end);
    if (each.value_or(std::string()) == item) {
      kept += toml_string(item);
      continue;
    }
    keep_until(next_token(text, at));
    if (text[at] == ',') ++at;
  }
  keep_until(offset_in(text, array.source().end));
  text.replace(begin, at - begin, has_comments ? kept : toml_string(item));
}

}  // namespace ovid::app
