#include "analysis/history/jepsen.hpp"

#include <limits>
#include <utility>

#include <fmt/format.h>

#include "core/base/numbers.hpp"

namespace ovid::history {
namespace {

std::optional<Kind> kind_of(const Edn& function) {
  if (function.is(":read") || function.is(":get")) return Kind::Get;
  if (function.is(":write") || function.is(":put")) return Kind::Put;
  if (function.is(":cas")) return Kind::Cas;
  if (function.is(":append")) return Kind::Append;
  if (function.is(":delete")) return Kind::Delete;
  return std::nullopt;
}

bool is_pair(const Edn& value) {
  return value.kind == Edn::Kind::List && value.items.size() == 2;
}

/// A text, a number or nil.
bool read_value(const Edn& from, Value& value) {
  if (from.kind != Edn::Kind::Text && from.kind != Edn::Kind::Word) return false;
  if (from.is_keyword()) return false;
  value = from.is("nil") ? std::nullopt : Value(from.text);
  return true;
}

}  // namespace

std::optional<std::string> JepsenReader::read_values(const Event& event, Operation& operation) {
  const auto kind = kind_of(*event.function);
  if (!kind) return fmt::format("unknown operation {}", event.function->text);
  operation.kind = *kind;
  const Edn* value = event.value;
  Value key;
  if (event.key && !read_value(*event.key, key)) return "the key is no text and no number";
  // Jepsen's "independent" tests write a key and a value as a pair.
  if (!event.key && is_pair(*value) && (kind != Kind::Cas || is_pair(value->items[1]))) {
    if (!read_value(value->items[0], key)) return "the key is no text and no number";
    value = &value->items[1];
  }
  operation.key = key.value_or("");
  const bool is_read = kind == Kind::Cas
                           ? is_pair(*value) && read_value(value->items[0], operation.old) &&
                                 read_value(value->items[1], operation.value)
                           : read_value(*value, operation.value);
  if (is_read) return std::nullopt;
  return kind == Kind::Cas ? "the value is not [old new]" : "the value is no text and no number";
}

std::optional<std::string> JepsenReader::begin(const Event& event, std::int64_t client,
                                               std::int64_t number) {
  Operation operation;
  if (auto wrong = read_values(event, operation)) return wrong;
  operation.client = client;
  operation.invoked = number;
  operation.line = static_cast<std::size_t>(number);
  if (begun_.emplace(client, std::move(operation)).second) return std::nullopt;
  return fmt::format("process {} begins an operation before its last one has ended", client);
}

std::optional<std::string> JepsenReader::end(const Event& event, std::int64_t client,
                                             std::int64_t number) {
  const auto begun = begun_.extract(client);
  if (!begun || kind_of(*event.function) != begun.mapped().kind)
    return fmt::format("process {} ends an operation that it has not begun", client);
  Operation& operation = begun.mapped();
  // The value of an operation without success may be the reason instead.
  const bool is_refused = event.type->is(":fail") && operation.kind == Kind::Cas &&
                          event.value->kind == Edn::Kind::List;
  if (event.type->is(":ok") || is_refused) {
    Operation ended;
    if (auto wrong = read_values(event, ended)) return wrong;
    if (operation.kind == Kind::Get) operation.value = ended.value;
    if (ended.key != operation.key || ended.value != operation.value || ended.old != operation.old)
      return fmt::format("process {} ends an operation that it has not begun", client);
    if (operation.kind == Kind::Cas) operation.done = !is_refused;
    operation.returned = number;
  } else if (event.type->is(":fail")) {
    return std::nullopt;
  }
  ended_.emplace(operation.invoked, std::move(operation));
  return std::nullopt;
}

std::optional<std::string> JepsenReader::read(const Event& event, std::int64_t number) {
  if (event.process->is_keyword()) return std::nullopt;  // :nemesis, who makes the trouble
  const auto client = base::read_integer<std::int64_t>(event.process->text, 0,
                                                       std::numeric_limits<std::int64_t>::max());
  if (!client) return fmt::format("{} is no number of a process", event.process->text);
  if (event.type->is(":invoke")) return begin(event, *client, number);
  if (event.type->is(":ok") || event.type->is(":fail") || event.type->is(":info"))
    return end(event, *client, number);
  return fmt::format("{} is not one of :invoke, :ok, :fail and :info", event.type->text);
}

std::optional<std::string> JepsenReader::read_log(std::string_view line, std::int64_t number) {
  constexpr std::string_view kLogger = "jepsen.util";
  const std::size_t logger = line.find(kLogger);
  if (logger == std::string_view::npos) {
    for (const char* level : {"DEBUG", "INFO", "WARN", "ERROR"})
      if (line.find(level) != std::string_view::npos) return std::nullopt;  // other news
    return "is no line of a log";
  }
  line.remove_prefix(logger + kLogger.size());
  line.remove_prefix(std::min(line.find_first_not_of(" :-"), line.size()));
  const auto words = read_edn(line);
  constexpr std::size_t kWords = 4;  // and perhaps a reason
  if (!words || words->size() < kWords) return "is not complete: process, type, operation, value";
  const std::vector<Edn>& all = *words;
  return read({&all[0], &all[1], &all[2], nullptr, &all[3]}, number);
}

std::optional<std::string> JepsenReader::read_map(std::string_view line, std::int64_t number) {
  const auto values = read_edn(line);
  if (!values || values->size() != 1 || values->front().kind != Edn::Kind::Map)
    return "is no map of EDN";
  const Edn& map = values->front();
  const Event event{map.at(":process"), map.at(":type"), map.at(":f"), map.at(":key"),
                    map.at(":value")};
  if (event.process && event.type && event.function && event.value) return read(event, number);
  return "lacks one of :process, :type, :f and :value";
}

std::vector<Operation> JepsenReader::operations() {
  for (auto& [client, operation] : begun_) ended_.emplace(operation.invoked, std::move(operation));
  std::vector<Operation> all;
  for (auto& [number, operation] : ended_) all.push_back(std::move(operation));
  return all;
}

}  // namespace ovid::history
