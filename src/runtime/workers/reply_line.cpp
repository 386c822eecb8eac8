#include "runtime/workers/reply_line.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/application.hpp"
#include "agents/entities/json/errors.hpp"
#include "agents/entities/json/parser.hpp"
#include "agents/entities/json/parts.hpp"
#include "core/base/shown.hpp"

namespace ovid::workers {
namespace {

constexpr std::size_t kEscapeBytesMax = 6;
constexpr std::size_t kShortenedTextBytes = std::size_t{16} << 10;
constexpr std::array<std::string_view, 9> kFieldsForPeople{"error",     "traceback", "refusal",
                                                           "not_yet",   "invalid",   "unstorable",
                                                           "postponed", "log",       "awaited"};
/// These stay in a reply that becomes an error.
constexpr std::array<std::string_view, 3> kFieldsOfAnyReply{"id", "used_time", "choices"};
constexpr std::array<std::string_view, 4> kFieldsOfEffects{"sends", "timers", "tasks",
                                                           "cancellations"};

/// Returns a lower bound on the bytes that JSON has once its escape sequences are decoded.
std::size_t decoded_bytes_min(std::string_view json) {
  const auto escapes = static_cast<std::size_t>(std::ranges::count(json, '\\'));
  return json.size() - std::min(json.size(), escapes * (kEscapeBytesMax - 1));
}

/// Returns the JSON of a huge string's beginning, and any other value as it is.
std::string shortened_json(std::string_view json) {
  if (json.size() <= entities::kJsonBytesMax || !json.starts_with('"')) return std::string(json);
  std::size_t end = 0;
  while (end < kShortenedTextBytes)
    end += json[end] != '\\' ? 1 : json[end + 1] == 'u' ? kEscapeBytesMax : 2;
  return std::string(json.substr(0, base::character_boundary(json, end))) + "...\"";
}

/// Replaces lone surrogates and invalid UTF-8.
std::string unicode_json(std::string json) {
  for (std::size_t at = 0; (at = entities::lone_surrogate_in(json, at)) != json.npos;)
    json.replace(at, kEscapeBytesMax, "\\ufffd");
  const std::string quoted =
      nlohmann::json(json).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return nlohmann::json::parse(quoted).get<std::string>();
}

/// Returns a lower bound on what a change counts. As JSON, its table and key have at most three
/// times their stored size, and at most a few KiB.
std::size_t change_bytes_min(std::string_view json) {
  constexpr std::size_t kTableAndKeyBytesMax = 8192;
  const std::size_t bytes = decoded_bytes_min(json);
  return entities::kTableChangeOverheadBytes +
         std::max(bytes / 3, bytes - std::min(bytes, kTableAndKeyBytesMax));
}

std::string excess_of_changes(std::size_t bytes) {
  return fmt::format("the sum of the changes to tables has at least {} bytes; the limit is {}",
                     bytes, entities::kTableChangesBytesMax);
}

/// Reads the fields one by one. `error` is the excess of the line, if it has any.
nlohmann::json salvaged_reply(std::string_view line, std::string error) {
  nlohmann::json reply = nlohmann::json::object();
  bool has_returned = false;
  bool is_read = false;
  for (const auto& [name, value] : entities::json_parts(line)) {
    has_returned |= name == "result" && value != "null";
    is_read |= name == "table_read";
    if (!error.empty() && std::ranges::count(kFieldsOfAnyReply, name) == 0) continue;
    auto field = std::ranges::count(kFieldsForPeople, name) > 0
                     ? nlohmann::json::parse(unicode_json(shortened_json(value)), nullptr, false)
                     : nlohmann::json::parse(value, nullptr, false);
    if (!field.is_discarded())
      reply[std::string(name)] = std::move(field);
    else
      error = fmt::format("the worker's reply is malformed: the field {} is not JSON in UTF-8: {}",
                          base::shown(name), base::shown(value));
  }
  if (error.empty()) return reply;
  // After a read the worker waits for an answer, so that line must not end its request.
  nlohmann::json failure{{is_read ? "table_read" : "error", error}};
  if (has_returned) failure["unstorable"] = error;
  for (const std::string_view name : kFieldsOfAnyReply)
    if (const auto kept = reply.find(name); kept != reply.end())
      failure[std::string(name)] = std::move(*kept);
  return failure;
}

}  // namespace

nlohmann::json reply_in(std::string_view line) {
  std::string excess = error_for_excess(line);
  if (excess.empty() && line.size() <= entities::kEffectsBytesMax)
    if (auto reply = entities::parsed_json(line); reply.is_object()) return reply;
  if (!line.starts_with('{') || !line.ends_with('}')) return nullptr;
  return salvaged_reply(line, std::move(excess));
}

void redact_diagnostics(nlohmann::json& reply, bool is_task, const app::Redactor& redactor) {
  const auto redact = [&redactor](nlohmann::json& object, const char* name) {
    if (const auto text = object.find(name); text != object.end() && text->is_string())
      *text = redactor.redacted(text->get_ref<const std::string&>());
  };
  for (const char* name : {"error", "traceback", "unstorable", "postponed"}) redact(reply, name);
  if (is_task) redact(reply, "refusal");
  if (const auto log = reply.find("log"); log != reply.end())
    for (nlohmann::json& line : *log) redact(line, "text");
}

std::string error_for_excess(std::string_view line) {
  // The names of an effect's fields, and its entity's type, do not count towards the limit.
  constexpr std::size_t kUncountedBytesMax = 320;
  constexpr std::size_t kEffectBytesMin = 128;  // as checked_outcome() counts
  static_assert(entities::kEffectsBytesMax > kEscapeBytesMax * (entities::kJsonBytesMax + 1),
                "a string of that size exceeds its limit, however it is escaped");
  if (line.size() <= entities::kJsonBytesMax) return {};
  std::size_t effect_bytes = 0;
  std::size_t change_bytes = 0;
  std::string error;
  bool has_returned = false;
  for (const auto& [name, value] : entities::json_parts(line)) {
    has_returned |= name == "result" && value != "null";
    if ((name == "state" || name == "result") && value.size() > entities::kEffectsBytesMax)
      error = fmt::format("the {} has over {} bytes in the reply; the limit is {}", name,
                          entities::kEffectsBytesMax, entities::kJsonBytesMax);
    if (name == "table_read" && value.size() > entities::kTableChangesBytesMax)
      return excess_of_changes(value.size());
    if (name == "table_changes")
      for (const entities::JsonPart& change : entities::json_parts(value))
        change_bytes += change_bytes_min(change.value);
    if (std::ranges::count(kFieldsOfEffects, name) == 0) continue;
    for (const entities::JsonPart& effect : entities::json_parts(value))
      effect_bytes += kEffectBytesMin +
                      std::max(decoded_bytes_min(effect.value), kUncountedBytesMax) -
                      kUncountedBytesMax;
  }
  if (effect_bytes > entities::kEffectsBytesMax)
    error =
        fmt::format("the sum of the sends, timers and tasks has at least {} bytes; the limit is {}",
                    effect_bytes, entities::kEffectsBytesMax);
  if (change_bytes > entities::kTableChangesBytesMax) error = excess_of_changes(change_bytes);
  return has_returned ? error : "";
}

}  // namespace ovid::workers
