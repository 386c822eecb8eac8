#include "agents/entities/call.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agents/entities/json/errors.hpp"
#include "agents/entities/workflows/workflow_text.hpp"
#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"
#include "core/base/words.hpp"

namespace ovid::entities {
namespace {

constexpr std::size_t kNestingMax = 100;
constexpr std::string_view kIdempotencyOption = "idempotency_key=";
constexpr std::string_view kArgumentsExample = R"({"count": 3})";
constexpr std::string_view kQueryOption = "query";
constexpr std::array<std::string_view, 8> kStatusNames{
    "ok", "refused", "not-yet", "invalid", "not-found", "conflict", "unavailable", "failed"};

std::string percent_encoded(std::string_view text, std::string_view also = {}) {
  std::string encoded;
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte <= ' ' || std::string_view("%/?\x7f").find(each) != std::string_view::npos ||
        also.find(each) != std::string_view::npos)
      encoded += fmt::format("%{:02X}", byte);
    else
      encoded += each;
  }
  return encoded;
}

std::string called_path(const EntityId& entity) {
  return percent_encoded(entity.type, "@") + "/" + percent_encoded(entity.key);
}

/// Writes each value as the parser reports it. A tree would round numbers.
class ArgumentWriter {
 public:
  using Json = nlohmann::json;

  bool null() { return add("null"); }
  bool boolean(bool value) { return add(value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return add(std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return add(std::to_string(value)); }
  bool number_float(double /*value*/, std::string source) {
    std::ranges::replace(source, ',', '.');  // The parser has put in the locale's decimal point.
    return add(source);
  }
  bool string(const std::string& value) { return add(Json(value).dump()); }
  bool binary(const Json::binary_t& /*value*/) { return fail("are not JSON"); }
  bool start_object(std::size_t /*size*/) { return open(); }
  bool start_array(std::size_t /*size*/) { return open(); }
  bool key(const std::string& name) {
    const auto [member, is_new] = open_.back().members.try_emplace(name, Json(name).dump() + ':');
    open_.back().current = &member->second;
    return is_new || fail(fmt::format("have the name \"{}\" twice", base::shown(name)));
  }
  bool end_object() {
    for (const auto& [name, member] : open_.back().members) open_.back().append(member);
    return close('{', '}');
  }
  bool end_array() { return close('[', ']'); }
  static bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                          const Json::exception& /*error*/) {
    return false;
  }

  std::string text;
  std::string error;  // empty after a syntax error

 private:
  struct Container {
    void append(std::string_view item) { items.append(items.empty() ? "" : ",").append(item); }

    std::string items;
    std::map<std::string, std::string> members;
    std::string* current = nullptr;  // the member whose value is next
  };

  bool open() {
    open_.emplace_back();
    return open_.size() <= kNestingMax ||
           fail(fmt::format("are nested more than {} levels deep", kNestingMax));
  }
  bool close(char left, char right) {
    text = left + open_.back().items + right;
    open_.pop_back();
    return open_.empty() || add(text);
  }
  bool add(std::string_view value) {
    if (open_.empty())
      return fail(fmt::format("are not a JSON object, such as {}, but {}{}", kArgumentsExample,
                              value.starts_with('"') ? "the string " : "", base::shown(value)));
    if (std::string* member = open_.back().current)
      member->append(value);
    else
      open_.back().append(value);
    return true;
  }
  bool fail(const std::string& why) {
    error = "the arguments " + why;
    return false;
  }

  std::deque<Container> open_;
};

bool resembles_form(std::string_view text) {
  const std::size_t end = text.find_first_of("={[\" ");
  return end != std::string_view::npos && end > 0 && text[end] == '=';
}

}  // namespace

bool percent_decode(std::string_view text, std::string& decoded) {
  for (std::size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%')) {
    const std::string_view digits = text.substr(at + 1, 2);
    unsigned char byte = 0;
    if (digits.size() < 2 ||
        std::from_chars(digits.data(), digits.data() + 2, byte, 16).ptr != digits.data() + 2)
      return false;
    decoded.append(text.substr(0, at)).push_back(static_cast<char>(byte));
    text.remove_prefix(at + 3);
  }
  decoded += text;
  return true;
}

std::string normalize_arguments(std::string& arguments) {
  ArgumentWriter writer;
  // The parser would take a null byte for the end of its input.
  if (arguments.find('\0') == std::string::npos && nlohmann::json::sax_parse(arguments, &writer)) {
    arguments = std::move(writer.text);
    return {};
  }
  if (resembles_form(arguments))
    return fmt::format("the arguments are not a JSON object, such as {}, but form-encoded: {}",
                       kArgumentsExample, base::shown(arguments));
  if (!writer.error.empty()) return writer.error;
  return "the arguments are not a JSON object: " + json_error_in(arguments);
}

std::string notice_of(const EntityId& entity) {
  return fmt::format("{:x}", base::text_hash(entity.key, base::text_hash(entity.type)) >> 16);
}

std::string end_notice_of(const EntityId& workflow) {
  return notice_of(workflow) + '.';
}

std::string time_notice_of(std::string_view call) {
  return fmt::format("t{:x}", base::text_hash(call) >> 16);
}

std::string shown_handler(const Schema& schema, const Event& event) {
  const std::string entity = path_of(schema.shown(event.entity));
  if (is_hidden(event.method)) return entity + " (" + hidden_invocation_text(event.method) + ")";
  return entity + "/" + base::shown(schema.shown_method(event.entity.type, event.method));
}

std::string type_and_method(const Schema& schema, const std::string& type,
                            std::string_view method) {
  const std::string name = schema.shown({type, ""}).type;
  if (is_hidden(method)) return name + " (" + hidden_invocation_text(method) + ")";
  return name + "." + schema.shown_method(type, method);
}

base::LogFields log_fields(const Schema& schema, const EntityId& entity, const TraceParent& trace,
                           std::string_view task, std::uint32_t attempt) {
  return {trace.trace_id(), path_of(schema.shown(entity)), schema.shown_task(task), attempt};
}

std::string path_of(const EntityId& entity) {
  const std::string path = called_path(entity);
  std::string shown;
  for (std::string_view rest = path; !rest.empty();) {
    const std::size_t size = base::displayable_bytes(rest);
    shown += rest.substr(0, size);
    if (size == 0) shown += fmt::format("%{:02X}", static_cast<unsigned char>(rest.front()));
    rest.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return shown;
}

std::string text_of(const Call& call) {
  std::string text = called_path(call.entity) + "/" + percent_encoded(call.method);
  const std::size_t path_size = text.size();
  if (call.is_query)
    text += fmt::format("?{}", kQueryOption);
  else if (!call.idempotency_key.empty())
    text += fmt::format("?{}{}", kIdempotencyOption, percent_encoded(call.idempotency_key));
  const bool has_option = text.size() > path_size;
  if (call.arguments != "{}") (text += ' ') += call.arguments;
  if (call.trace.empty()) return text;
  const std::string trace = fmt::format("?{}{}", kTraceOption, call.trace.value);
  if (text.size() + trace.size() > agent::kContentsBytesMax) return text;
  if (has_option) text[path_size] = '&';
  text.insert(path_size, trace);
  return text;
}

std::variant<Call, std::string> parse_call(std::string_view text) {
  const auto [target, arguments] = base::halves_of(text, ' ');
  const auto [path, options] = base::halves_of(target, '?');
  if (std::ranges::count(path, '/') != 2)
    return fmt::format("\"{}\" is not of the form TYPE/KEY/METHOD", base::shown(path));
  const auto [type, rest] = base::halves_of(path, '/');
  const auto [key, method] = base::halves_of(rest, '/');
  const auto [trace, option] = options.starts_with(kTraceOption)
                                   ? base::halves_of(options.substr(kTraceOption.size()), '&')
                                   : std::pair(std::string_view(), options);
  const bool has_key = option.starts_with(kIdempotencyOption);
  Call call{.is_query = option == kQueryOption};
  if (!trace.empty()) call.trace = TraceParent::parse(trace);
  if (!option.empty() && !has_key && !call.is_query)
    return fmt::format("unknown option \"{}\"; write %3F for a question mark", base::shown(option));
  if (!percent_decode(type, call.entity.type) || !percent_decode(key, call.entity.key) ||
      !percent_decode(method, call.method) ||
      (has_key && !percent_decode(option.substr(kIdempotencyOption.size()), call.idempotency_key)))
    return "a percent sign lacks its two hexadecimal digits; write %25 for the sign itself";
  if (std::string why = key_objection(call.entity.key); !why.empty()) return why;
  if (has_key &&
      (call.idempotency_key.empty() || call.idempotency_key.size() > kIdempotencyKeyBytesMax))
    return fmt::format("an idempotency key must have 1 to {} bytes", kIdempotencyKeyBytesMax);
  if (arguments.size() > kJsonBytesMax)
    return fmt::format("the arguments have {} bytes; the limit is {}", arguments.size(),
                       kJsonBytesMax);
  if (!arguments.empty()) call.arguments = arguments;
  return call;
}

std::string_view name_of(Status status) {
  return kStatusNames.at(static_cast<std::size_t>(status));
}

std::string text_of(const Reply& reply) {
  return fmt::format("{} {}", name_of(reply.status), reply.text);
}

std::optional<Reply> parse_reply(std::string_view text) {
  const auto [word, rest] = base::halves_of(text, ' ');
  const auto* const found = std::ranges::find(kStatusNames, word);
  if (found == kStatusNames.end()) return std::nullopt;
  return Reply{static_cast<Status>(found - kStatusNames.begin()), std::string(rest)};
}

std::variant<Event, Reply> event_of(const Call& call, const Schema& schema) {
  const auto is_exposed = [](const Schema::Method& method) {
    return method.access != Schema::Access::Internal;
  };
  std::vector<std::string_view> known;
  const Schema::Type* type = schema.type_named(call.entity.type);
  if (!type) {
    for (const Schema::Type& each : schema.types)
      if (std::ranges::any_of(each.methods, is_exposed)) known.push_back(each.name);
    if (known.empty()) known.emplace_back("no public methods");
    return Reply{Status::NotFound,
                 fmt::format("unknown type \"{}\"; the application has {}",
                             base::shown(call.entity.type), fmt::join(known, ", "))};
  }
  const Schema::Method* method = type->method_named(call.method);
  if (!method || !is_exposed(*method)) {
    for (const Schema::Method& each : type->methods)
      if (is_exposed(each)) known.push_back(each.name);
    if (known.empty()) known.emplace_back("none");
    return Reply{Status::NotFound,
                 fmt::format("{} has no public method \"{}\"; it has {}", type->name,
                             base::shown(call.method), fmt::join(known, ", "))};
  }
  if (call.is_query && method->access != Schema::Access::Query)
    return Reply{Status::Unavailable,
                 fmt::format("{}.{} is not a query in the version that the application runs",
                             type->name, method->name)};
  return Event{method->access == Schema::Access::Query ? Event::Cause::Query : Event::Cause::Call,
               {type->stored_name, call.entity.key},
               method->stored_name,
               call.arguments};
}

Reply reply_after(const Outcome& outcome) {
  switch (outcome.end) {
    case Outcome::End::Returned:
      return {Status::Ok, outcome.text};
    case Outcome::End::Refused:
      return {Status::Refused, outcome.text};
    case Outcome::End::NotYet:
      return {Status::NotYet, outcome.text};
    case Outcome::End::Invalid:
      return {Status::Invalid, outcome.text};
    case Outcome::End::Failed:
      break;
  }
  return {Status::Failed, outcome.text};
}

}  // namespace ovid::entities
