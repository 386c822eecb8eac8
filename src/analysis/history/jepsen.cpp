#include "analysis/history/jepsen.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "analysis/history/parse_error.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::history {
namespace {

/// A keyword without its colon. JSON has strings in place of keywords.
std::string_view keyword_name(const Edn& keyword) {
  return std::string_view(keyword.text).substr(keyword.text.starts_with(':') ? 1 : 0);
}

bool is_pair(const Edn& value) {
  return value.kind == Edn::Kind::List && value.items.size() == 2;
}

std::string_view unquoted(std::string_view scalar) {
  return scalar.starts_with('"') ? scalar.substr(1, scalar.size() - 2) : scalar;
}

/// Whether two different scalars would be equal without quotes, like "1" and 1.
bool need_quotes(const std::vector<std::string*>& scalars) {
  std::set<std::string_view> words;
  for (const std::string* each : scalars)
    if (!each->starts_with('"')) words.insert(*each);
  return std::any_of(scalars.begin(), scalars.end(), [&](const std::string* each) {
    return each->starts_with('"') && words.contains(unquoted(*each));
  });
}

void remove_quotes(const std::vector<std::string*>& scalars) {
  for (std::string* each : scalars) *each = std::string(unquoted(*each));
}

/// Whether the store answers "" for a missing key: some read returns "", and none returns nil.
bool reads_missing_as_empty(const std::vector<Operation>& operations) {
  const auto is_read = [&](const Value& value) {
    return std::any_of(operations.begin(), operations.end(), [&](const Operation& each) {
      return each.kind == Kind::Get && each.returned && each.value == value;
    });
  };
  return is_read("") && !is_read(std::nullopt);
}

}  // namespace

const Edn& JepsenReader::field(const Edn& event, std::string_view keyword) const {
  if (const Edn* found = event.at(keyword)) return *found;
  throw ParseError(line_, fmt::format("event has no {}", keyword));
}

Value JepsenReader::scalar(const Edn& value) const {
  if (value.kind == Edn::Kind::Text) return fmt::format("\"{}\"", value.text);
  if (value.kind != Edn::Kind::Word)
    throw ParseError(line_, "collections are not supported as keys or values");
  return value.is("nil") ? std::nullopt : Value(value.text);
}

Kind JepsenReader::kind_of(const Edn& event) const {
  const Edn& function = field(event, ":f");
  if (const auto kind = kind_named(keyword_name(function))) return *kind;
  throw ParseError(
      line_,
      fmt::format("unknown operation {}; expected read, write, get, put, cas, append or delete",
                  base::shown(function.text)));
}

Operation JepsenReader::operation_of(const Edn& event) const {
  Operation operation;
  operation.kind = kind_of(event);
  const Edn* key = event.at(":key");
  if (event.at(":value") || (operation.kind != Kind::Get && operation.kind != Kind::Delete)) {
    const bool is_cas = operation.kind == Kind::Cas;
    const Edn* value = &field(event, ":value");
    // Jepsen's "independent" tests write a key and a value as a pair.
    if (!key && is_pair(*value) && (!is_cas || is_pair(value->items[1]))) {
      key = &value->items[0];
      value = &value->items[1];
    }
    if (is_cas && !is_pair(*value)) throw ParseError(line_, "the value of cas must be [old new]");
    if (is_cas) operation.old = scalar(value->items[0]);
    operation.value = scalar(is_cas ? value->items[1] : *value);
  }
  if (key) operation.key = scalar(*key).value_or("");
  if (operation.kind == Kind::Append && !operation.value)
    throw ParseError(line_, "cannot append nil");
  return operation;
}

void JepsenReader::begin(const Edn& event, std::int64_t client) {
  Operation operation = operation_of(event);
  operation.client = client;
  operation.invoked = time_;
  operation.line = line_;
  has_appends_ |= operation.kind == Kind::Append;
  has_keyed_gets_ |= event.at(":key") && keyword_name(field(event, ":f")) == "get";
  if (const auto [pending, is_new] = begun_.emplace(client, std::move(operation)); !is_new)
    throw ParseError(
        line_, fmt::format("process {} invokes an operation while the one on line {} is pending",
                           client, pending->second.line));
}

void JepsenReader::end(const Edn& event, std::int64_t client, std::string_view type) {
  const auto begun = begun_.extract(client);
  if (!begun || kind_of(event) != begun.mapped().kind)
    throw ParseError(
        line_, fmt::format("process {} completes an operation that it did not invoke", client));
  if (type == "fail") return;
  Operation& operation = begun.mapped();
  if (type == "ok") {  // otherwise the value may be an error message
    const Operation ended = operation_of(event);
    if (operation.kind == Kind::Get) {
      if (!event.at(":value")) throw ParseError(line_, "successful read has no :value");
      operation.value = ended.value;
    }
    if (ended.key != operation.key || ended.value != operation.value || ended.old != operation.old)
      throw ParseError(line_, fmt::format("key or value differs from the invocation on line {}",
                                          operation.line));
    if (operation.kind == Kind::Cas) operation.done = true;
    operation.returned = time_;
    operation.return_line = line_;
  }
  ended_.emplace(operation.invoked, std::move(operation));
}

void JepsenReader::read(const Edn& event, std::size_t line) {
  line_ = line;
  if (event.kind != Edn::Kind::Map)
    throw ParseError(line_, "expected an event: a map with :process, :type, :f and :value");
  const Edn& process = field(event, ":process");
  const std::string_view type = keyword_name(field(event, ":type"));
  time_ = std::max(time_ + 1, static_cast<std::int64_t>(line));
  const auto client = base::numbers::whole<std::int64_t>(process.text);
  if (!client || *client < 0) {
    if (type == "info" || keyword_name(process) == "nemesis") return;
    throw ParseError(line_,
                     fmt::format("invalid process {}; expected a non-negative integer or :nemesis",
                                 base::shown(process.text)));
  }
  if (type == "invoke") return begin(event, *client);
  if (type == "ok" || type == "fail" || type == "info") return end(event, *client, type);
  throw ParseError(
      line_, fmt::format("unknown type {}; expected invoke, ok, fail or info", base::shown(type)));
}

History JepsenReader::history() {
  for (auto& [client, operation] : begun_) ended_.emplace(operation.invoked, std::move(operation));
  std::vector<Operation> all;
  for (auto& [time, operation] : ended_) all.push_back(std::move(operation));
  std::vector<std::string*> keys;
  std::vector<std::string*> values;
  for (Operation& each : all) {
    keys.push_back(&each.key);
    if (each.value) values.push_back(&*each.value);
    if (each.old) values.push_back(&*each.old);
  }
  if (!need_quotes(keys)) remove_quotes(keys);
  if (has_appends_ || !need_quotes(values)) remove_quotes(values);
  const bool starts_empty = has_appends_ || (has_keyed_gets_ && reads_missing_as_empty(all));
  return {std::move(all), false, starts_empty};
}

}  // namespace ovid::history
