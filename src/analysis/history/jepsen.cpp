#include "analysis/history/jepsen.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "analysis/history/parse_error.hpp"
#include "core/base/shown.hpp"

namespace ovid::history {
namespace {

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

Value JepsenReader::scalar(const Edn& value) const {
  if (value.kind == Edn::Kind::Text) return fmt::format("\"{}\"", value.text);
  if (value.kind != Edn::Kind::Word)
    throw ParseError(line(), "collections are not supported as keys or values");
  return value.is("nil") ? std::nullopt : Value(value.text);
}

Kind JepsenReader::kind_of(const Edn& event) const {
  const Edn& function = field(event, ":f");
  if (const auto kind = kind_named(keyword_name(function))) return *kind;
  throw ParseError(
      line(),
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
    if (is_cas && !is_pair(*value)) throw ParseError(line(), "the value of cas must be [old new]");
    if (is_cas) operation.old = scalar(value->items[0]);
    operation.value = scalar(is_cas ? value->items[1] : *value);
  }
  if (key) operation.key = scalar(*key).value_or("");
  if (operation.kind == Kind::Append && !operation.value)
    throw ParseError(line(), "cannot append nil");
  return operation;
}

void JepsenReader::invoke(const Edn& event, const std::string& process) {
  Operation operation = operation_of(event);
  operation.client = std::stoll(process);
  operation.invoked = time();
  operation.line = line();
  has_appends_ |= operation.kind == Kind::Append;
  has_keyed_gets_ |= event.at(":key") && keyword_name(field(event, ":f")) == "get";
  operations_.emplace_back(std::move(operation));
}

void JepsenReader::complete(const Edn& event, std::size_t number, Completion completion) {
  Operation& operation = *operations_[number];
  if (kind_of(event) != operation.kind)
    throw ParseError(line(), fmt::format("process {} completes an operation that it did not invoke",
                                         operation.client));
  if (completion == Completion::Fail) return operations_[number].reset();
  if (completion == Completion::Ok) {  // otherwise the value may be an error message
    const Operation ended = operation_of(event);
    if (operation.kind == Kind::Get) {
      if (!event.at(":value")) throw ParseError(line(), "successful read has no :value");
      operation.value = ended.value;
    }
    if (ended.key != operation.key || ended.value != operation.value || ended.old != operation.old)
      throw ParseError(line(), fmt::format("key or value differs from the invocation on line {}",
                                           operation.line));
    if (operation.kind == Kind::Cas) operation.done = true;
    operation.returned = time();
    operation.return_line = line();
  }
}

History JepsenReader::history() {
  std::vector<Operation> all;
  for (std::optional<Operation>& each : operations_)
    if (each) all.push_back(*std::move(each));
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
