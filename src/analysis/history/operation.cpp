#include "analysis/history/operation.hpp"

#include <string_view>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::history {

const char* text_of(Kind kind) {
  switch (kind) {
    case Kind::Get:
      return "get";
    case Kind::Put:
      return "put";
    case Kind::Cas:
      return "cas";
    case Kind::Append:
      return "append";
    case Kind::Delete:
      return "delete";
  }
  return "?";
}

std::optional<Kind> kind_named(std::string_view name) {
  if (name == "read") return Kind::Get;
  if (name == "write") return Kind::Put;
  for (const Kind kind : {Kind::Get, Kind::Put, Kind::Cas, Kind::Append, Kind::Delete})
    if (name == text_of(kind)) return kind;
  return std::nullopt;
}

std::string text_of(const Value& value) {
  constexpr std::size_t kEndBytes = 12;
  constexpr std::size_t kBytesMax = 2 * kEndBytes + 3;
  if (!value) return "nothing";
  const std::string_view text = *value;
  if (text.size() <= kBytesMax) return fmt::format("\"{}\"", base::on_one_line(text));
  const std::size_t tail = base::character_boundary(text, text.size() - kEndBytes);
  return fmt::format("\"{}{}\"", base::on_one_line(base::truncated(text, kEndBytes)),
                     base::on_one_line(text.substr(tail)));
}

std::string text_of(const Operation& operation) {
  std::string text = text_of(operation.kind);
  if (!operation.key.empty()) text += " " + base::on_one_line(operation.key);
  if (operation.kind == Kind::Cas) text += fmt::format(" {} to", text_of(operation.old));
  if (operation.kind != Kind::Get && operation.kind != Kind::Delete)
    text += " " + text_of(operation.value);
  if (!operation.returned) return text + ": unknown";
  if (operation.kind == Kind::Get) return text + ": " + text_of(operation.value);
  if (operation.done) text += *operation.done ? ": yes" : ": no";
  return text;
}

}  // namespace ovid::history
