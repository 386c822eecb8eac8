#include "verify/maelstrom/message.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "verify/exec/child.hpp"

namespace ovid::maelstrom {
namespace {

constexpr int kJsonDepthMax = 256;
constexpr std::size_t kDescriptionBytesMax = 160;
/// Begins the string that stands for a large integer, which the library would round.
constexpr std::string_view kIntegerMark = R"("\u0001integer )";

bool is_large_integer(std::string_view number) {
  return number.size() > 19 && number.find_first_of(".eE") == std::string_view::npos &&
         !base::numbers::whole<std::uint64_t>(number) &&
         !base::numbers::whole<std::int64_t>(number);
}

bool is_keyword_name(std::string_view name) {
  return !name.empty() &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyzG0123456789-_?") ==
             std::string_view::npos &&
         name.front() > '9';
}

}  // namespace

Json parse_json(std::string_view text) {
  std::string marked;
  std::size_t copied = 0;
  int depth = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char each = text[at];
    if (each == '\0' || ((each == '[' || each == '{') && ++depth > kJsonDepthMax))
      return Json::value_t::discarded;
    if (each == ']' || each == '}') --depth;
    if (each == '"')
      while (++at < text.size() && text[at] != '"') at += text[at] == '\\' ? 1U : 0U;
    if (each != '-' && (each < '0' || each > '9')) continue;
    const std::string_view number =
        text.substr(at, text.find_first_not_of("0123456789.eE+-", at) - at);
    if (is_large_integer(number)) {
      marked += fmt::format("{}{}{}\"", text.substr(copied, at - copied), kIntegerMark, number);
      copied = at + number.size();
    }
    at += number.size() - 1;
  }
  return Json::parse(copied == 0 ? text : std::string_view(marked += text.substr(copied)), nullptr,
                     false);
}

std::string json_text(const Json& value) {
  std::string text = value.dump(-1, ' ', false, Json::error_handler_t::replace);
  for (std::size_t at = 0; (at = text.find(kIntegerMark, at)) != std::string::npos;) {
    text.erase(at, kIntegerMark.size());
    text.erase(text.find('"', at), 1);
  }
  return text;
}

std::string edn_text(const Json& value) {
  if (value.is_null()) return "nil";
  if (const auto* text = value.get_ptr<const std::string*>();
      text && text->starts_with(':') && is_keyword_name(text->substr(1)))
    return *text;
  if (value.is_number_unsigned()) return std::to_string(value.get<std::uint64_t>());
  if (!value.is_structured()) return json_text(value);
  std::string text;
  for (auto each = value.begin(); each != value.end(); ++each) {
    if (!text.empty()) text += value.is_object() ? ", " : " ";
    if (value.is_object())
      (text += is_keyword_name(each.key()) ? ":" + each.key() : json_text(each.key())) += ' ';
    text += edn_text(*each);
  }
  return value.is_object() ? "{" + text + "}" : "[" + text + "]";
}

const Json& member(const Json& object, std::string_view name) {
  static const Json null;
  const auto found = object.find(name);
  return found == object.end() ? null : *found;
}

Message parse_message(std::string_view line) {
  Json all = parse_json(line);
  const auto refuse = [line](std::string_view why) {
    throw exec::ProgramError(
        fmt::format("wrote a line to standard output that {}: {}", why,
                    line.empty() ? "(an empty line)"
                                 : base::on_one_line(base::truncated(line, kDescriptionBytesMax))));
  };
  if (line == "{") refuse("is only the start of a JSON object (write each message on one line)");
  if (!all.is_object()) refuse("is not a JSON object (print debugging output to standard error)");
  for (const char* name : {"src", "dest"})
    if (!member(all, name).is_string()) refuse(fmt::format("lacks the string \"{}\"", name));
  if (!member(all, "body").is_object()) refuse("lacks the object \"body\"");
  if (all.size() > (member(all, "id").is_number_integer() ? 4U : 3U))
    refuse("has members other than src, dest, body and an integer id");
  return {all["src"].get<std::string>(), all["dest"].get<std::string>(), std::move(all["body"])};
}

std::string line_of(const Message& message, std::uint64_t id) {
  return fmt::format("{{\"id\":{},\"src\":{},\"dest\":{},\"body\":{}}}\n", id,
                     json_text(message.source), json_text(message.destination),
                     json_text(message.body));
}

Json error_body(int code, const std::string& text) {
  return {{"type", "error"}, {"code", code}, {"text", text}};
}

std::string describe(const Json& body) {
  const auto* type = member(body, "type").get_ptr<const std::string*>();
  if (!type) return base::truncated(json_text(body), kDescriptionBytesMax);
  std::vector<std::string> members;
  for (const auto& [name, value] : body.items())
    if (name != "type" && name != "msg_id" && name != "in_reply_to")
      members.push_back(name + "=" + json_text(value));
  return base::on_one_line(base::truncated(fmt::format("{}({})", *type, fmt::join(members, ", ")),
                                           kDescriptionBytesMax));
}

}  // namespace ovid::maelstrom
