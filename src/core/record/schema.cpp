#include "core/record/schema.hpp"

#include <fmt/format.h>

#include "ovid/base/time.hpp"

namespace ovid::record {
namespace {

Field take_field(Input& from) {
  Field field;
  field.name = from.text();
  field.type = static_cast<Type>(from.number());
  field.optional = from.number() != 0;
  for (std::uint64_t left = from.number(); left > 0 && from.ok(); --left)
    field.choices.emplace_back(from.text());
  return field;
}

Schema take_schema(Input& from) {
  Schema schema;
  for (std::uint64_t kinds = from.number(); kinds > 0 && from.ok(); --kinds) {
    Kind& kind = schema.emplace_back();
    kind.name = from.text();
    for (std::uint64_t fields = from.number(); fields > 0 && from.ok(); --fields)
      kind.fields.push_back(take_field(from));
  }
  return schema;
}

std::string take_peers(Input& from) {
  std::string all;
  for (std::uint64_t left = from.number(); left > 0 && from.ok(); --left) {
    const std::uint64_t peer = from.number();
    const std::string_view address = from.text();
    all += fmt::format("{}{} {} {}", all.empty() ? "" : ", ", peer, address, from.text());
  }
  return all;
}

}  // namespace

std::string encode(const Schema& schema) {
  std::string bytes;
  append_number(bytes, schema.size());
  for (const Kind& kind : schema) {
    append_text(bytes, kind.name);
    append_number(bytes, kind.fields.size());
    for (const Field& field : kind.fields) {
      append_text(bytes, field.name);
      append_number(bytes, static_cast<std::uint64_t>(field.type));
      append_number(bytes, field.optional ? 1 : 0);
      append_number(bytes, field.choices.size());
      for (const std::string& choice : field.choices) append_text(bytes, choice);
    }
  }
  return bytes;
}

std::optional<Schema> decode_schema(std::string_view bytes) {
  Input from(bytes);
  const Schema schema = take_schema(from);
  return from.ok() ? std::optional(schema) : std::nullopt;
}

std::string encode(const observe::Names& names) {
  std::string bytes;
  for (const auto& [node, name] : names.all()) {
    append_number(bytes, node.value);
    append_text(bytes, name);
  }
  return bytes;
}

observe::Names decode_names(std::string_view schema) {
  Input from(schema);
  take_schema(from);
  observe::Names names;
  while (from.ok() && !from.rest().empty()) {
    const base::NodeId node{static_cast<std::uint16_t>(from.number())};
    names.set(node, from.text());
  }
  return names;
}

std::string take_as_text(const Field& field, Input& from) {
  if (field.optional && from.number() == 0) return {};
  if (field.type == Type::Text) return std::string(from.text());
  if (field.type == Type::Peers) return take_peers(from);
  const std::uint64_t value = from.number();
  switch (field.type) {
    case Type::Integer:
      return fmt::format("{}", unfolded(value));
    case Type::Flag:
      return value != 0 ? "true" : "false";
    case Type::Id:
      return fmt::format("{:016x}", value);
    case Type::Duration:
      return fmt::format("{}", base::in_ms(base::Duration(unfolded(value))));
    case Type::Choice:
      return value < field.choices.size() ? field.choices[value] : fmt::format("{}", value);
    case Type::Count:
    case Type::Text:
    case Type::Peers:
      break;
  }
  return fmt::format("{}", value);
}

}  // namespace ovid::record
