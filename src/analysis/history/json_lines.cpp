#include "analysis/history/json_lines.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "analysis/history/parse_error.hpp"

namespace ovid::history {
namespace {

using Json = nlohmann::ordered_json;

/// Takes members of an object, and remembers the first that is wrong.
class Members {
 public:
  explicit Members(const Json& object) : object_(object) {}

  bool has(const char* name) const { return object_.contains(name); }
  std::int64_t integer(const char* name) {
    const Json* member = find(name);
    if (member && member->is_number_integer() && fits(*member)) return member->get<std::int64_t>();
    refuse(name, "an integer");
    return 0;
  }
  /// A number is taken as the text of its digits.
  Value value(const char* name) {
    const Json* member = find(name);
    if (member && member->is_string()) return member->get<std::string>();
    if (member && member->is_number_integer()) return member->dump();
    if (!member || !member->is_null()) refuse(name, "a string, an integer or null");
    return std::nullopt;
  }
  bool yes(const char* name) {
    const Json* member = find(name);
    if (member && member->is_boolean()) return member->get<bool>();
    refuse(name, "true or false");
    return false;
  }
  Kind kind() {
    if (const auto kind = kind_named(value("operation").value_or(""))) return *kind;
    refuse("operation", "get, put, cas, append or delete");
    return Kind::Get;
  }
  const std::string& wrong() const { return wrong_; }
  void refuse(const char* name, const char* expected) {
    if (wrong_.empty()) wrong_ = fmt::format("\"{}\" must be {}", name, expected);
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
      if (!operation.value) members.refuse("value", "a string");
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

Operation operation_in(const Json& object, std::size_t line) {
  Members members(object);
  Operation operation;
  operation.line = line;
  operation.client = members.integer("client");
  operation.kind = members.kind();
  if (members.has("key")) operation.key = members.value("key").value_or("");
  operation.invoked = members.integer("invoke");
  if (members.has("return") && !object["return"].is_null())
    operation.returned = members.integer("return");
  read_values(members, operation);
  if (!members.wrong().empty()) throw ParseError(line, members.wrong());
  if (operation.returned && *operation.returned < operation.invoked)
    throw ParseError(line, "\"return\" is earlier than \"invoke\"");
  return operation;
}

Edn edn_of(const Json& json) {
  if (json.is_string()) return {Edn::Kind::Text, json.get<std::string>()};
  if (json.is_primitive()) return {Edn::Kind::Word, json.is_null() ? "nil" : json.dump()};
  Edn all{json.is_object() ? Edn::Kind::Map : Edn::Kind::List};
  for (const auto& each : json.items()) {
    if (json.is_object()) all.items.push_back({Edn::Kind::Word, fmt::format(":{}", each.key())});
    all.items.push_back(edn_of(each.value()));
  }
  return all;
}

/// Splits a text into objects and tracks their line numbers, which the JSON library does not.
class JsonObjects {
 public:
  explicit JsonObjects(std::string_view text) : rest_(text) { skip(0); }

  bool more() const { return !rest_.empty(); }
  bool is_at(char delimiter) const { return rest_.starts_with(delimiter); }
  std::size_t line() const { return line_; }
  bool accept(char delimiter) {
    if (!is_at(delimiter)) return false;
    skip(1);
    return true;
  }
  Json next() {
    const std::size_t size = object_size();
    Json object = Json::parse(rest_.substr(0, size), nullptr, false);
    if (!object.is_object()) throw ParseError(line_, "expected a valid JSON object in UTF-8");
    skip(size);
    return object;
  }

 private:
  /// Also skips the whitespace that follows.
  void skip(std::size_t bytes) {
    const std::string_view skipped = rest_.substr(0, rest_.find_first_not_of(" \t\r\n", bytes));
    line_ += static_cast<std::size_t>(std::count(skipped.begin(), skipped.end(), '\n'));
    rest_.remove_prefix(skipped.size());
  }
  std::size_t object_size() const {
    int depth = 0;
    bool in_string = false;
    for (std::size_t at = 0; at < rest_.size(); ++at) {
      const char c = rest_[at];
      if (c == '\\') ++at;
      if (c == '"') in_string = !in_string;
      if (in_string) continue;
      if ((c == '{' || c == '[') && ++depth > kNestingMax)
        throw ParseError(line_, fmt::format("nested more than {} levels deep", kNestingMax));
      if ((c == '}' || c == ']') && --depth <= 0) return at + 1;
    }
    return rest_.size();
  }

  std::string_view rest_;
  std::size_t line_ = 1;
};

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

void read_json(std::string_view text, std::vector<Operation>* operations, JepsenEvents& jepsen) {
  JsonObjects objects(text);
  const bool is_array = objects.accept('[');
  while (objects.more() && !(is_array && objects.is_at(']'))) {
    const std::size_t line = objects.line();
    const Json object = objects.next();
    if (!operations || jepsen.has_events() ||
        (operations->empty() && object.contains("process") && !object.contains("operation")))
      jepsen.read(edn_of(object), line);
    else
      operations->push_back(operation_in(object, line));
    objects.accept(',');
  }
  if (is_array && !objects.accept(']'))
    throw ParseError(objects.line(), "unexpected end of file; expected ']'");
  if (objects.more()) throw ParseError(objects.line(), "unexpected text after the JSON array");
}

}  // namespace ovid::history
