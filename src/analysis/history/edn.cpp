#include "analysis/history/edn.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include <fmt/format.h>

#include "analysis/history/parse_error.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::history {
namespace {

constexpr std::string_view kBlank = " \t\r\n\f,";
constexpr std::string_view kEndsOfWords = " \t\r\n\f,;\\\"()[]{}";

/// Equal numbers get one spelling: +1 and 1N become 1; 1.50 and 15e-1 become 1.5.
std::string canonical_word(std::string_view word) {
  constexpr std::string_view kDigits = "0123456789";
  const std::size_t sign = word.starts_with('+') || word.starts_with('-') ? 1 : 0;
  if (word.find_first_of(kDigits) != sign) return std::string(word);
  if (word.starts_with('+')) word.remove_prefix(1);
  if (word.ends_with('N')) word.remove_suffix(1);
  if (word == "-0") return "0";
  const bool is_integer = word.find_first_not_of(kDigits, 1) == std::string_view::npos;
  const auto real = is_integer ? std::nullopt : base::numbers::whole<double>(word);
  return real ? fmt::format("{:#}", *real) : std::string(word);
}

void check_map(const Edn& map, std::size_t line) {
  if (map.items.size() % 2 != 0) throw ParseError(line, "map has a key without a value");
  std::set<std::string_view> keys;
  for (std::size_t i = 0; i < map.items.size(); i += 2)
    if (const Edn& key = map.items[i]; key.kind == Edn::Kind::Word && !keys.insert(key.text).second)
      throw ParseError(line, "duplicate map key " + base::shown(key.text));
}

}  // namespace

const Edn* Edn::at(std::string_view keyword) const {
  for (std::size_t i = 0; kind == Kind::Map && i + 1 < items.size(); i += 2)
    if (items[i].is(keyword)) return &items[i + 1];
  return nullptr;
}

std::string_view EdnReader::take(std::size_t bytes) {
  const std::string_view taken = rest_.substr(0, bytes);
  rest_.remove_prefix(taken.size());
  line_ += static_cast<std::size_t>(std::count(taken.begin(), taken.end(), '\n'));
  return taken;
}

bool EdnReader::more(int depth) {
  if (depth > kNestingMax)
    throw ParseError(line_, fmt::format("nested more than {} levels deep", kNestingMax));
  for (bool is_tagged = false;;) {
    take(rest_.find_first_not_of(kBlank));
    const char dispatch = rest_.size() > 1 && rest_.front() == '#' ? rest_[1] : ' ';
    if (rest_.starts_with(';')) {
      take(rest_.find_first_of("\r\n"));
    } else if (dispatch == '_') {
      take(2);
      next(depth + 1);
    } else if (dispatch == ':' || ((dispatch | 0x20) >= 'a' && (dispatch | 0x20) <= 'z')) {
      take(rest_.find_first_of(kEndsOfWords));
      is_tagged = true;
    } else if (is_tagged && rest_.substr(0, 1).find_first_not_of(")]}") != 0) {
      throw ParseError(line_, "tag without an element");
    } else {
      return !rest_.empty();
    }
  }
}

bool EdnReader::accept(char delimiter, int depth) {
  if (!more(depth) || rest_.front() != delimiter) return false;
  take(1);
  return true;
}

Edn EdnReader::next(int depth) {
  if (!more(depth)) throw ParseError(line_, "unexpected end of file");
  const bool has_hash = rest_.starts_with("#{") || rest_.starts_with("#\"");
  if (has_hash) take(1);
  switch (rest_.front()) {
    case '"':
      return quoted(has_hash);
    case '\\':
      return character();
    case '(':
      return collection(Edn::Kind::List, ')', depth + 1);
    case '[':
      return collection(Edn::Kind::List, ']', depth + 1);
    case '{':
      return collection(has_hash ? Edn::Kind::Set : Edn::Kind::Map, '}', depth + 1);
    case ')':
    case ']':
    case '}':
      throw ParseError(line_, fmt::format("unexpected '{}'", rest_.front()));
    default:
      return {Edn::Kind::Word, canonical_word(take(rest_.find_first_of(kEndsOfWords)))};
  }
}

Edn EdnReader::collection(Edn::Kind kind, char end, int depth) {
  const std::size_t first_line = line_;
  const std::string_view opening = take(1);
  Edn all{kind};
  while (!accept(end, depth)) {
    if (rest_.empty()) throw ParseError(first_line, fmt::format("unclosed '{}'", opening));
    all.items.push_back(next(depth));
  }
  if (kind == Edn::Kind::Map) check_map(all, first_line);
  return all;
}

Edn EdnReader::quoted(bool is_regex) {
  const std::size_t first_line = line_;
  Edn string{Edn::Kind::Text};
  for (take(1);;) {
    string.text += take(rest_.find_first_of("\"\\"));
    if (take(1) == "\"") return string;
    if (rest_.empty()) throw ParseError(first_line, "unterminated string");
    if (is_regex)
      (string.text += '\\') += take(1);
    else
      unescape(string.text);
  }
}

Edn EdnReader::character() {
  // The byte after the backslash may be a delimiter, as in \( or \".
  const std::string_view name = take(rest_.find_first_of(kEndsOfWords, 2)).substr(1);
  Edn word{Edn::Kind::Word, "\\"};
  const bool is_named = name == "newline" || name == "return" || name == "tab";  // like \n, \r, \t
  if (is_named || (name.size() == 5 && name.front() == 'u'))
    EdnReader(name, line_).unescape(word.text);
  else
    word.text += name == "space" ? " " : name;
  return word;
}

/// Appends the character that the text after a backslash stands for.
void EdnReader::unescape(std::string& text) {
  constexpr std::string_view kLetters = "\"\\nrtbf";
  constexpr std::string_view kMeanings = "\"\\\n\r\t\b\f";
  const std::string_view letter = take(1);
  if (const std::size_t found = kLetters.find(letter); found != std::string_view::npos) {
    text += kMeanings[found];
    return;
  }
  if (letter != "u") throw ParseError(line_, "unknown escape \\" + base::shown(letter));
  unsigned code = code_unit();
  if (EdnReader ahead = *this; (code & 0xfc00) == 0xd800 && ahead.take(2) == "\\u") {
    if (const unsigned low = ahead.code_unit(); (low & 0xfc00) == 0xdc00) {  // a surrogate pair
      code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
      *this = ahead;
    }
  }
  base::write_utf8(std::back_inserter(text), code);
}

unsigned EdnReader::code_unit() {
  const std::string_view digits = rest_.substr(0, 4);
  const char* const end = digits.data() + digits.size();
  unsigned code = 0;
  if (digits.size() != 4 || std::from_chars(digits.data(), end, code, 16).ptr != end)
    throw ParseError(line_, "expected four hexadecimal digits after \\u");
  take(digits.size());
  return code;
}

}  // namespace ovid::history
