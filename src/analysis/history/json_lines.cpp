#include "analysis/history/json_lines.hpp"

#include <array>
#include <limits>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ovid::history {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array<std::pair<std::string_view, Kind>, 7> kKinds = {{{"get", Kind::Get},
                                                                      {"read", Kind::Get},
                                                                      {"put", Kind::Put},
                                                                      {"write", Kind::Put},
                                                                      {"cas", Kind::Cas},
                                                                      {"append", Kind::Append},
                                                                      {"delete", Kind::Delete}}};

/// Takes members of an object, and remembers the first that is wrong.
class Members {
 public:
  explicit Members(const Json& object) : object_(object) {}

  bool has(const char* name) const { return object_.contains(name); }
  std::int64_t integer(const char* name) {
    const Json* member = find(name);
    if (member && member->is_number_integer() && fits(*member)) return member->get<std::int64_t>();
    refuse(name, "a whole number");
    return 0;
  }
  /// A number is taken as the text of its digits.
  Value value(const char* name) {
    const Json* member = find(name);
    if (member && member->is_string()) return member->get<std::string>();
    if (member && member->is_number_integer()) return member->dump();
    if (!member || !member->is_null()) refuse(name, "a text, a whole number or null");
    return std::nullopt;
  }
  bool yes(const char* name) {
    const Json* member = find(name);
    if (member && member->is_boolean()) return member->get<bool>();
    refuse(name, "true or false");
    return false;
  }
  Kind kind() {
    const Value name = value("operation");
    for (const auto& [word, kind] : kKinds)
      if (name == word) return kind;
    refuse("operation", "one of get, put, cas, append and delete");
    return Kind::Get;
  }
  const std::string& wrong() const { return wrong_; }
  void refuse(const char* name, const char* expected) {
    if (wrong_.empty()) wrong_ = fmt::format("\"{}\" has to be {}", name, expected);
  }

 private:
  const Json* find(const char* name) const {
    const auto found = object_.find(name);
    return found == object_.end() ? nullptr : &*found;
  }
  static bool fits(const Json& number) {
    return !number.is_number_unsigned() ||
           number.get<std::uint64_t>() <= std::numeric_limits<std::int64_t>::max();
  }

  const Json& object_;
  std::string wrong_;
};

/// What only some kinds of operations have.
void read_values(Members& members, Operation& operation) {
  const bool has_returned = operation.returned.has_value();
  switch (operation.kind) {
    case Kind::Get:
      if (has_returned) operation.value = members.value("value");
      return;
    case Kind::Put:
      operation.value = members.value("value");
      return;
    case Kind::Append:
      operation.value = members.value("value");
      if (!operation.value) members.refuse("value", "a text");
      return;
    case Kind::Cas:
      operation.old = members.value("old");
      operation.value = members.value("new");
      if (has_returned) operation.done = members.yes("result");
      return;
    case Kind::Delete:
      if (has_returned && members.has("result")) operation.done = members.yes("result");
      return;
  }
}

Json json_of(const Value& value) {
  return value ? Json(*value) : Json();
}

}  // namespace

std::string write_line(const Operation& operation) {
  Json object = {{"client", operation.client}, {"operation", text_of(operation.kind)}};
  if (!operation.key.empty()) object["key"] = operation.key;
  if (operation.kind == Kind::Cas) object["old"] = json_of(operation.old);
  const bool has_value =
      operation.kind == Kind::Get ? operation.returned.has_value() : operation.kind != Kind::Delete;
  if (has_value) object[operation.kind == Kind::Cas ? "new" : "value"] = json_of(operation.value);
  if (operation.returned && operation.done) object["result"] = *operation.done;
  object["invoke"] = operation.invoked;
  if (operation.returned) object["return"] = *operation.returned;
  return object.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

std::variant<Operation, std::string> read_line(std::string_view line) {
  const Json object = Json::parse(line, nullptr, false);
  if (!object.is_object()) return "is no JSON object";
  Members members(object);
  Operation operation;
  operation.client = members.integer("client");
  operation.kind = members.kind();
  if (members.has("key")) operation.key = members.value("key").value_or("");
  operation.invoked = members.integer("invoke");
  if (members.has("return") && !object["return"].is_null())
    operation.returned = members.integer("return");
  read_values(members, operation);
  if (!members.wrong().empty()) return members.wrong();
  if (operation.returned && *operation.returned < operation.invoked)
    return "\"return\" is earlier than \"invoke\"";
  return operation;
}

}  // namespace ovid::history
