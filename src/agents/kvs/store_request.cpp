#include "agents/kvs/store_request.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "agents/kvs/key_listing.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr std::string_view kVersion2 = "v2 ";
// By Verb.
constexpr std::array<std::string_view, 5> kVerbNames{"put", "get", "delete", "list", "cas"};
constexpr std::array<std::string_view, 5> kVerbArguments{"<key> <value>", "<key>", "<key>",
                                                         "[prefix]", "<key> <old> <new>"};

StoreRequest validated(std::string_view name, std::string_view key, std::string_view old,
                       std::string_view value) {
  const auto index =
      static_cast<std::size_t>(std::ranges::find(kVerbNames, name) - kVerbNames.begin());
  if (index == kVerbNames.size())
    return {.value = fmt::format("unknown: {}; there are put, get, delete, list and cas",
                                 base::shown(name))};
  const auto verb = static_cast<Verb>(index);
  const bool takes_value = verb == Verb::Put || verb == Verb::Cas;
  if ((key.empty() && verb != Verb::List) || (old.empty() && verb == Verb::Cas) ||
      value.empty() == takes_value)
    return {.value = fmt::format("usage: {} {}", name, kVerbArguments[index])};
  return {verb, std::string(key), std::string(old), std::string(value)};
}

std::string escape_field(std::string_view field, bool spaces) {
  std::string text;
  for (const char each : field) {
    const bool special = each == '\\' || each == '\n' || (each == ' ' && spaces);
    if (special) text += '\\';
    text += each == '\n' ? 'n' : special && each == ' ' ? 's' : each;
  }
  return text;
}

std::string unescape_field(std::string_view text) {
  std::string field;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool escaped = text[i] == '\\' && i + 1 < text.size();
    if (escaped) ++i;
    field += escaped && text[i] == 'n' ? '\n' : escaped && text[i] == 's' ? ' ' : text[i];
  }
  return field;
}

std::string_view skip_any(std::string_view text, std::string_view blanks) {
  return text.substr(std::min(text.find_first_not_of(blanks), text.size()));
}

/// Splits `"a b" rest`; inside, \" is a quote and \\ a backslash. Quotes around a single word are
/// part of that word, so the result is nullopt for them.
std::optional<std::pair<std::string, std::string_view>> split_quoted(std::string_view text) {
  if (!text.starts_with('"')) return std::nullopt;
  std::string quoted;
  for (text.remove_prefix(1); !text.empty() && text.front() != '"'; text.remove_prefix(1)) {
    if (text.starts_with("\\\"") || text.starts_with("\\\\")) text.remove_prefix(1);
    quoted += text.front();
  }
  const auto [closing, rest] = base::first_word(text);
  if (closing != "\"" || quoted.find(' ') == std::string::npos) return std::nullopt;
  return std::pair(std::move(quoted), rest);
}

}  // namespace

StoreRequest read_store_request(std::string_view text) {
  if (text == kBegin) return {Verb::Begin};
  const bool escaped = text.starts_with(kVersion2);
  const auto [verb, rest] = base::first_word(text.substr(escaped ? kVersion2.size() : 0));
  auto [key, value] = base::first_word(rest);
  std::string_view old;
  if (verb == "cas") std::tie(old, value) = base::first_word(value);
  if (!escaped) return validated(verb, key, old, value);
  StoreRequest request =
      validated(verb, unescape_field(key), unescape_field(old), unescape_field(value));
  request.version = 2;
  return request;
}

StoreRequest read_typed_request(std::string_view text) {
  text = skip_any(text, " \t");
  if (text.ends_with('\n')) text.remove_suffix(1);  // the end of the line
  std::string verb(text.substr(0, text.find_first_of(" \t")));
  text.remove_prefix(std::min(verb.size() + 1, text.size()));
  std::string lower = verb;
  for (char& each : lower)
    if (each >= 'A' && each <= 'Z') each = static_cast<char>(each - 'A' + 'a');
  if (std::ranges::find(kVerbNames, lower) != kVerbNames.end()) verb = lower;
  auto [key, value] = base::first_word(skip_any(text, " "));
  if (verb != "put") value = skip_any(value, " ");
  std::string old;
  if (auto quoted = verb == "cas" ? split_quoted(value) : std::nullopt)
    std::tie(old, value) = *std::move(quoted);
  else if (verb == "cas")
    std::tie(old, value) = base::first_word(value);
  StoreRequest request = validated(verb, key, old, value);
  if (text.find('\n') != std::string_view::npos || old.find(' ') != std::string::npos)
    request.version = 2;
  return request;
}

std::string text_of(const StoreRequest& request) {
  const bool escaped = request.version == 2;
  std::string text(escaped ? kVersion2 : "");
  text += kVerbNames.at(static_cast<std::size_t>(request.verb));
  for (const std::string* field : {&request.key, &request.old, &request.value}) {
    if (field->empty()) continue;
    text += ' ';
    text += escaped ? escape_field(*field, field != &request.value) : *field;
  }
  return text;
}

std::string execute_request(const StoreRequest& request, Transaction& transaction) {
  const auto& [verb, key, expected, value, version] = request;
  if (verb == Verb::Invalid) return "refused " + value;
  if (verb == Verb::Begin) return "ok";
  if (verb == Verb::List) return KeyListing(transaction, key).reply();
  const auto old = transaction.find(key);
  if (!old && verb != Verb::Put) return "none";
  if ((verb == Verb::Get || verb == Verb::Cas) && old->is_collection())
    return fmt::format("refused the key holds a {}, not a string", type_name(old->type));
  if (verb == Verb::Get) return std::string("value ").append(old->string);
  if (verb == Verb::Cas && old->string != expected) return "differs";
  transaction.disable_rollback();
  if (verb == Verb::Delete)
    transaction.erase(key);
  else
    transaction.put_string(key, value);
  if (transaction.finish().empty()) return "ok";
  if (value.size() > kStoredValueBytesMax)
    return fmt::format("refused the value is longer than {} bytes", kStoredValueBytesMax);
  return fmt::format("refused the store is full: its capacity is {} bytes",
                     transaction.settings().capacity);
}

std::string text_for_people(std::string_view answer) {
  const auto [kind, rest] = base::first_word(answer);
  if (kind == "ok") return "ok";
  if (kind == "none") return "No such entry";
  if (kind == "differs") return "Not changed: the value is another one";
  return std::string(rest);
}

}  // namespace ovid::agents
