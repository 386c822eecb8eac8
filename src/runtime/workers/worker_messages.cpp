#include "runtime/workers/worker_messages.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/entities/json/parser.hpp"
#include "core/base/shown.hpp"
#include "runtime/workers/supervision/process.hpp"

namespace ovid::workers {
namespace {

/// Returns null for a field that is left out.
const nlohmann::json& reply_field(const nlohmann::json& object, std::string_view name) {
  static const nlohmann::json kAbsent;
  const auto found = object.find(name);
  return found == object.end() ? kAbsent : *found;
}

template <typename Value>
Value reply_field_or(const nlohmann::json& object, std::string_view name, Value fallback) {
  const nlohmann::json& field = reply_field(object, name);
  try {
    return field.is_null() ? std::move(fallback) : field.get<Value>();
  } catch (const nlohmann::json::type_error& error) {
    throw nlohmann::json::type_error::create(
        error.id, fmt::format("the field {} cannot be of type {}", name, field.type_name()),
        nullptr);
  }
}

std::string reply_text(const nlohmann::json& object, std::string_view name) {
  return reply_field_or<std::string>(object, name, "");
}

/// Returns a field that has JSON inside its string. Other text would make an entity unreadable.
std::string reply_json(const nlohmann::json& object, std::string_view name,
                       const std::string& fallback, bool is_checked = false) {
  constexpr int kTypeError = 302;
  std::string text = reply_field_or(object, name, fallback);
  if (is_checked || text == fallback || entities::is_json(text)) return text;
  throw nlohmann::json::type_error::create(
      kTypeError, fmt::format("the field {} is not JSON: {}", name, base::shown(text)), nullptr);
}

/// A state has a quotation mark every few bytes, so this escapes them without a branch.
void append_quoted(std::string& to, std::string_view text) {
  constexpr std::size_t kPieceBytes = 1024;
  std::array<char, kPieceBytes * std::string_view("\\u0000").size()> piece;
  to += '"';
  for (std::size_t at = 0; at < text.size(); at += kPieceBytes) {
    char* end = piece.data();
    for (const char byte : text.substr(at, kPieceBytes)) {
      if (static_cast<unsigned char>(byte) < ' ') [[unlikely]] {
        end = fmt::format_to(end, "\\u{:04x}", static_cast<int>(byte));
        continue;
      }
      *end = '\\';
      end += static_cast<int>(byte == '"') | static_cast<int>(byte == '\\');
      *end++ = byte;
    }
    to.append(piece.data(), end);
  }
  to += '"';
}

/// Writes nine decimals, which is slow with fmt.
void append_seconds(std::string& to, double seconds) {
  std::array<char, 32> digits{};
  to.append(digits.data(),
            std::to_chars(digits.begin(), digits.end(), seconds, std::chars_format::fixed, 9).ptr);
}

double protocol_seconds(base::Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

/// A double has no more than the microseconds of a date. If each library rounded the rest by
/// itself, a timer in a search could see a time just before its date.
double protocol_date(base::Duration unix_time) {
  using namespace std::chrono;
  return duration<double>(floor<microseconds>(unix_time)).count();
}

/// A value that is out of range stays so, but cannot overflow.
base::Duration protocol_duration(double seconds) {
  const double clamped = std::clamp(seconds, -1.0, protocol_seconds(entities::kDelayMax) + 1);
  return std::chrono::round<base::Duration>(std::chrono::duration<double>(clamped));
}

/// Reads the names of the types, of the tasks, or of one type's methods.
class DescribedNames {
 public:
  explicit DescribedNames(std::string what) : what_(std::move(what)) {}

  template <typename Item>
  Item next(const nlohmann::json& described) {
    Item item{described.at("name").get<std::string>(), reply_text(described, "stored_name")};
    if (item.stored_name.empty()) item.stored_name = item.name;
    for (const std::string& name : std::set{item.name, item.stored_name})
      if (name.empty() || name.size() > entities::kNameBytesMax || !base::is_printable(name))
        throw std::runtime_error(
            fmt::format("one of the {} has the invalid name \"{}\"", what_, base::shown(name)));
    if (!names_.insert(item.name).second || !stored_names_.insert(item.stored_name).second)
      throw std::runtime_error(fmt::format("two {} have the name {}", what_, item.stored_name));
    return item;
  }

 private:
  const std::string what_;
  std::set<std::string> names_;
  std::set<std::string> stored_names_;
};

std::string described_schema(const nlohmann::json& object, std::string_view name) {
  const nlohmann::json& schema = reply_field(object, name);
  return schema.is_object() ? schema.dump() : "{}";
}

/// Returns the JSON Schema of the arguments by name. It is written by hand, to keep their order.
std::string described_parameters(const nlohmann::json& method, const std::string& label) {
  std::string properties;
  nlohmann::json required = nlohmann::json::array();
  std::set<std::string> names;
  for (const nlohmann::json& each : reply_field(method, "parameters")) {
    const auto name = each.at("name").get<std::string>();
    if (name == "wait" || !names.insert(name).second)
      throw std::runtime_error(fmt::format("{} has a parameter with the {} name {}", label,
                                           name == "wait" ? "reserved" : "repeated", name));
    properties += fmt::format("{}{}:{}", properties.empty() ? "" : ",", each.at("name").dump(),
                              described_schema(each, "schema"));
    if (!reply_field(each, "schema").contains("default")) required.push_back(name);
  }
  return fmt::format(
      R"({{"type":"object","properties":{{{}}},"required":{},"additionalProperties":false}})",
      properties, required.dump());
}

void describe_methods(entities::Schema::Type& type, const nlohmann::json& methods) {
  using Access = entities::Schema::Access;
  DescribedNames names("methods of " + type.name);
  for (const nlohmann::json& each : methods) {
    auto& method = type.methods.emplace_back(names.next<entities::Schema::Method>(each));
    const std::string label = type.name + "." + method.name;
    const std::string access = reply_text(each, "access");
    method.starts_workflow = reply_field(each, "starts_workflow") == true;
    if (access == "internal") continue;
    if (access != "public" && access != "query")
      throw std::runtime_error(
          fmt::format("{} has the unknown access \"{}\"", label, base::shown(access)));
    method.access = access == "query" ? Access::Query : Access::Public;
    method.parameters = described_parameters(each, label);
    method.result = described_schema(each, "result");
    method.description = reply_text(each, "description");
  }
}

void describe_limits(entities::Schema::Task& task, const nlohmann::json& described) {
  if (const nlohmann::json& attempts = reply_field(described, "attempts"); !attempts.is_null()) {
    constexpr std::uint32_t kAttemptsMax = std::numeric_limits<std::uint32_t>::max();
    if (!attempts.is_number_integer() || attempts < 1 || attempts > kAttemptsMax)
      throw std::runtime_error(
          fmt::format("task {}: attempts is {}; expected an integer from 1 to {}", task.name,
                      base::shown(attempts.dump()), kAttemptsMax));
    task.attempts = attempts.get<std::uint32_t>();
  }
  const nlohmann::json& seconds = reply_field(described, "give_up_after");
  if (seconds.is_null()) return;
  task.give_up_after = protocol_duration(seconds.is_number() ? seconds.get<double>() : 0);
  if (*task.give_up_after <= base::Duration() || *task.give_up_after > entities::kDelayMax)
    throw std::runtime_error(fmt::format(
        "task {}: give_up_after is {}; expected positive seconds, and at most 100 years", task.name,
        base::shown(seconds.dump())));
}

std::optional<entities::Continuation> continuation_in(const nlohmann::json& next, bool is_checked) {
  if (next.is_null()) return std::nullopt;
  return entities::Continuation{reply_text(next, "method"),
                                reply_json(next, "context", "[]", is_checked)};
}

void read_effects(const nlohmann::json& reply, entities::Outcome& outcome, bool is_checked) {
  const auto arguments = [is_checked](const nlohmann::json& effect) {
    return reply_json(effect, "arguments", "[]", is_checked);
  };
  outcome.state = reply_json(reply, "state", "", is_checked);
  outcome.deletes = reply_field_or(reply, "deletes", false);
  outcome.final_record = reply_json(reply, "final_record", "", is_checked);
  for (const nlohmann::json& each : reply_field(reply, "sends"))
    outcome.sends.push_back({{reply_text(each, "entity_type"), reply_text(each, "entity_key")},
                             reply_text(each, "method"),
                             arguments(each),
                             reply_json(each, "context", "", is_checked)});
  if (!reply_field(reply, "awaited").is_null()) outcome.awaited = reply_text(reply, "awaited");
  if (!reply_field(reply, "sends_before_restart").is_null())
    outcome.sends_before_restart = reply_field_or(reply, "sends_before_restart", std::uint32_t{});
  for (const nlohmann::json& each : reply_field(reply, "timers")) {
    outcome.timers.push_back({reply_text(each, "method"), arguments(each)});
    if (const nlohmann::json& delay = reply_field(each, "delay"); !delay.is_null())
      outcome.timers.back().delay = protocol_duration(delay.get<double>());
  }
  for (const nlohmann::json& each : reply_field(reply, "tasks"))
    outcome.tasks.push_back({reply_text(each, "name"), arguments(each),
                             continuation_in(reply_field(each, "then"), is_checked),
                             continuation_in(reply_field(each, "otherwise"), is_checked)});
  for (const nlohmann::json& each : reply_field(reply, "cancellations")) {
    outcome.cancellations.push_back({reply_text(each, "name"), arguments(each)});
    if (!reply_field(each, "position").is_null())
      outcome.cancellations.back().position = reply_field_or(each, "position", std::uint32_t{});
  }
  outcome.table_changes =
      entities::table_changes_in(reply_field(reply, "table_changes"), is_checked);
}

std::vector<entities::LogLine> log_in(const nlohmann::json& reply) {
  using base::Severity;
  std::vector<entities::LogLine> log;
  for (const nlohmann::json& each : reply_field(reply, "log")) log.push_back(log_line_in(each));
  if (reply_field(reply, "traceback").is_null()) return log;
  std::istringstream lines(reply_text(reply, "traceback"));
  for (std::string line; std::getline(lines, line);)
    log.push_back({.severity = Severity::Error, .text = line, .is_traceback = true});
  return log;
}

entities::TaskResult end_of_attempt(const nlohmann::json& reply, bool is_checked) {
  using End = entities::TaskResult::End;
  const auto has = [&](std::string_view name) { return !reply_field(reply, name).is_null(); };
  if (has("result")) {
    std::string result = reply_text(reply, "result");
    // checked_result() rejects a result that is too large, so that one need not be read.
    if (is_checked || result.size() > entities::kJsonBytesMax || entities::is_json(result))
      return {End::Returned, std::move(result)};
    return {End::Unstorable,
            "the result is not JSON, or has a lone surrogate: " + base::shown(result)};
  }
  if (has("refusal"))
    return entities::refusal(reply_text(reply, "refusal"), reply_text(reply, "refusal_class"));
  if (has("unstorable")) return {End::Unstorable, reply_text(reply, "unstorable")};
  if (has("postponed")) return {End::Interrupted, reply_text(reply, "postponed"), kPostponement};
  if (!has("error")) return {End::Failed, "the worker's reply has no outcome"};
  entities::TaskResult failure{End::Failed, reply_text(reply, "error")};
  if (has("retry_after"))
    failure.retry_after = std::clamp(protocol_duration(reply_field_or(reply, "retry_after", 0.0)),
                                     base::Duration(), entities::kDelayMax);
  return failure;
}

/// Only tests use the constants, so a wrong one is left out, and does not prevent a start.
std::vector<double> described_constants(const nlohmann::json& hello) {
  constexpr std::size_t kDescribedConstantsMax = 200;
  std::set<double> constants;
  for (const nlohmann::json& each : reply_field(hello, "constants"))
    if (each.is_number() && constants.size() < kDescribedConstantsMax)
      constants.insert(each.get<double>());
  return {constants.begin(), constants.end()};
}

std::vector<entities::Schema::Comparison> described_comparisons(const nlohmann::json& hello) {
  constexpr std::size_t kDescribedComparisonsMax = 200;
  std::vector<entities::Schema::Comparison> all;
  for (const nlohmann::json& each : reply_field(hello, "comparisons"))
    if (const nlohmann::json& value = reply_field(each, "value");
        (value.is_number() || value.is_string()) && reply_field(each, "name").is_string() &&
        all.size() < kDescribedComparisonsMax)
      all.push_back(
          {reply_text(each, "name"), value.dump(), reply_field(each, "assigned") == true});
  return all;
}

}  // namespace

entities::Schema schema_in(const nlohmann::json& hello) {
  constexpr std::uint32_t kDefaultConcurrency = 256;
  entities::Schema schema;
  DescribedNames types("types");
  for (const nlohmann::json& each : reply_field(hello, "types")) {
    auto& type = schema.types.emplace_back(types.next<entities::Schema::Type>(each));
    type.description = reply_text(each, "description");
    type.is_workflow = reply_field(each, "workflow") == true;
    if (const nlohmann::json& seconds = reply_field(each, "retention"); seconds.is_number())
      type.retention = protocol_duration(seconds.get<double>());
    describe_methods(type, reply_field(each, "methods"));
  }
  if (schema.types.empty()) throw std::runtime_error("it has no entity types");
  DescribedNames tasks("tasks");
  for (const nlohmann::json& each : reply_field(hello, "tasks")) {
    auto& task = schema.tasks.emplace_back(tasks.next<entities::Schema::Task>(each));
    task.timeout = protocol_duration(reply_field_or(each, "timeout", 0.0));
    task.concurrency = reply_field_or(each, "concurrency", kDefaultConcurrency);
    task.is_adaptive = reply_field(each, "concurrency").is_null();
    if (task.timeout <= base::Duration() || task.concurrency == 0)
      throw std::runtime_error(
          fmt::format("the timeout and the concurrency of task {} must be positive", task.name));
    describe_limits(task, each);
    task.uses_fakes = !reply_field(each, "uses").is_null();
  }
  schema.constants = described_constants(hello);
  schema.comparisons = described_comparisons(hello);
  schema.resumes_attempts = reply_field(hello, "resumes_attempts") == true;
  schema.uses_utc = reply_field(hello, "uses_utc") == true;
  return schema;
}

void write_handle_request(std::string& to, const entities::HandlerInput& input) {
  constexpr std::array kCauses{"call", "query", "send", "timer", "result"};
  // Building a tree would take longer than most handlers do.
  const auto& [event, state, time, level] = input;
  (to += R"({"type":"handle","cause":")") += kCauses.at(static_cast<std::size_t>(event.cause));
  append_quoted(to += R"(","entity_type":)", event.entity.type);
  append_quoted(to += R"(,"entity_key":)", event.entity.key);
  append_quoted(to += R"(,"method":)", event.method);
  append_quoted(to += R"(,"arguments":)", event.arguments);
  if (event.reply_to) {
    append_quoted(to += R"(,"reply_to":{"entity_type":)", event.reply_to->entity.type);
    append_quoted(to += R"(,"entity_key":)", event.reply_to->entity.key);
    append_quoted(to += R"(,"context":)", event.reply_to->context);
    to += '}';
  }
  to += R"(,"state":)";
  if (state)
    append_quoted(to, state->json);
  else
    to += "null";
  if (state && !state->pending.empty()) {
    to += R"(,"pending":[)";
    for (const std::string& member : state->pending) {
      append_quoted(to, member);
      to += ',';
    }
    to.back() = ']';
  }
  (to += R"(,"state_version":)") += std::to_string(state ? state->version : 0);
  append_seconds(to += R"(,"now":)", protocol_seconds(time.elapsed));
  append_seconds(to += R"(,"unix_time":)", protocol_date(time.unix_time));
  (to += R"(,"level":)") += std::to_string(level);
  to += R"(,"choices":[]})";
}

entities::TableReader reader_of(const entities::HandlerInput& input) {
  return {input.state ? input.state->tables : entities::Tables(), true};
}

Awaited awaited_of(const entities::Event& event) {
  return event.reply_to ? Awaited::ByWorkflow : Awaited::No;
}

entities::Outcome outcome_in(const nlohmann::json& reply, entities::Event::Cause cause,
                             bool is_checked, Awaited awaited) try {
  using End = entities::Outcome::End;
  constexpr std::array<std::pair<std::string_view, End>, 5> kEnds{{{"result", End::Returned},
                                                                   {"refusal", End::Refused},
                                                                   {"not_yet", End::NotYet},
                                                                   {"invalid", End::Invalid},
                                                                   {"error", End::Failed}}};
  const auto* const end = std::ranges::find_if(
      kEnds, [&](const auto& each) { return !reply_field(reply, each.first).is_null(); });
  if (end == kEnds.end()) return {End::Failed, "the worker's reply has no outcome"};
  entities::Outcome outcome{
      .end = end->second, .text = reply_text(reply, end->first), .log = log_in(reply)};
  if (outcome.end == End::Refused && reply_field(reply, "queue_full") == true)
    outcome.obstacle = entities::Outcome::Obstacle::FullQueue;
  if (outcome.end == End::Refused) outcome.refusal_class = reply_text(reply, "refusal_class");
  if (outcome.end != End::Returned) return outcome;
  read_effects(reply, outcome, is_checked);
  outcome.text = reply_json(reply, "result", "null", is_checked);
  outcome.keeps_state =
      cause != entities::Event::Cause::Query && !outcome.deletes && outcome.state.empty();
  if (outcome.keeps_state && awaited == Awaited::No)
    return {End::Failed, "the worker's reply has no state"};
  return outcome;
} catch (const nlohmann::json::exception& error) {
  return {entities::Outcome::End::Failed,
          fmt::format("the worker's reply is malformed: {}", error.what())};
} catch (const entities::TableError& error) {
  return {entities::Outcome::End::Failed, error.what()};
}

bool has_used_time(const nlohmann::json& reply) {
  return reply_field(reply, "used_time") == true;
}

entities::LogLine log_line_in(const nlohmann::json& line) {
  using base::Severity;
  entities::LogLine logged{Severity::Info, reply_text(line, "text")};
  for (const Severity severity : {Severity::Debug, Severity::Warning, Severity::Error})
    if (reply_field(line, "severity") == base::text_of(severity)) logged.severity = severity;
  return logged;
}

void write_task_request(std::string& to, const char* type, const entities::TaskAttempt& attempt) {
  append_quoted(to += R"({"type":)", type);
  append_quoted(to += R"(,"name":)", attempt.name);
  append_quoted(to += R"(,"arguments":)", attempt.arguments);
  append_quoted(to += R"(,"task_id":)", attempt.id);
  append_quoted(to += R"(,"entity_type":)", attempt.entity.type);
  append_quoted(to += R"(,"entity_key":)", attempt.entity.key);
  if (!attempt.trace.empty()) append_quoted(to += R"(,"traceparent":)", attempt.trace.value);
  append_seconds(to += R"(,"timeout":)", protocol_seconds(attempt.timeout));
  (to += R"(,"attempt":)") += std::to_string(attempt.number);
  (to += R"(,"level":)") += std::to_string(attempt.level);
  to += '}';
}

nlohmann::json task_request(const char* type, const entities::TaskAttempt& attempt) {
  std::string line;
  write_task_request(line, type, attempt);
  return nlohmann::json::parse(line);
}

entities::TaskResult task_result_in(const nlohmann::json& reply, bool is_checked) {
  using End = entities::TaskResult::End;
  try {
    return entities::checked_result(end_of_attempt(reply, is_checked));
  } catch (const nlohmann::json::exception& error) {
    // A task that has returned has done its work, whatever else is wrong with its reply.
    const bool has_returned =
        !reply_field(reply, "result").is_null() || !reply_field(reply, "unstorable").is_null();
    return {has_returned ? End::Unstorable : End::Failed,
            fmt::format("the worker's reply is malformed: {}", error.what())};
  }
}

nlohmann::json attempt_request(const entities::TaskAttempt& attempt,
                               const entities::FakeStates& fakes, agent::StepTime time) {
  nlohmann::json request = task_request("attempt", attempt);
  request["fakes"] = fakes;
  for (const entities::Resumption& each : attempt.resumptions)
    request["resumptions"].push_back({{"calls", each.calls}, {"fakes", each.fakes}});
  request["now"] = protocol_seconds(time.elapsed);
  request["unix_time"] = protocol_date(time.unix_time);
  return request;
}

entities::AttemptRun attempt_run_in(const nlohmann::json& reply) try {
  entities::AttemptRun run{.result = task_result_in(reply),
                           .mistake = reply_text(reply, "mistake")};
  for (const nlohmann::json& each : reply_field(reply, "calls")) {
    entities::OutsideCall call{reply_text(each, "fake"), reply_text(each, "request"),
                               reply_text(each, "reply"), reply_json(each, "state", ""),
                               reply_field(each, "overlaps") == true};
    if (call.fake.empty() || call.state.empty())
      return {.mistake = "the worker's reply has a call without a fake or a state"};
    run.calls.push_back(std::move(call));
  }
  return run;
} catch (const nlohmann::json::exception& error) {
  return {.mistake = fmt::format("the worker's reply is malformed: {}", error.what())};
}

}  // namespace ovid::workers
