#include "replication/config/json_mistake.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";
constexpr std::string_view kMarks = "{}[]:,";
constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

/// The token that begins at `at`: a mark, a text with its quotes, or what stands together. A text
/// ends with its line at the latest.
std::string_view token_at(std::string_view file, std::size_t at) {
  const auto up_to = [&](std::size_t end) { return file.substr(at, end - at); };
  if (kMarks.find(file[at]) != kMarks.npos) return up_to(at + 1);
  if (file[at] != '"')
    return up_to(std::min(file.find_first_of(" \t\r\n{}[]:,\"", at), file.size()));
  for (std::size_t end = at + 1; end < file.size(); ++end) {
    if (file[end] == '"') return up_to(end + 1);
    if (file[end] == '\n') return up_to(end);
    if (file[end] == '\\' && end + 1 < file.size() && file[end + 1] != '\n') ++end;
  }
  return file.substr(at);
}

bool is_whole(std::string_view token) {
  return kMarks.find(token.front()) != kMarks.npos || nlohmann::json::accept(token);
}

/// Knows what may follow the tokens so far.
class Grammar {
 public:
  void take(std::string_view token, std::size_t at) {
    const bool is_key = expects_key();
    last_ = token.front();
    if (last_ == '{' || last_ == '[')
      open_.push_back({last_, at});
    else if (last_ == '}' || last_ == ']')
      open_.pop_back();
    after_key_ = is_key && last_ == '"';
  }

  std::string expected() const {
    if (last_ == 0) return "{";
    if (after_key_) return "a : after the key";
    if (expects_key()) return last_ == '{' ? "a key in quotes, or }" : "a key in quotes";
    if (last_ == '[') return "a value, or ]";
    if (last_ == ':' || last_ == ',') return "a value: a string, a number, a list, {...}";
    if (open_.empty()) return "the end of the file";
    return open_.back().mark == '{' ? "a comma or }" : "a comma or ]";
  }
  bool after_comma() const { return last_ == ','; }

  struct Bracket {
    char mark;
    std::size_t at;
  };
  const std::vector<Bracket>& open() const { return open_; }

 private:
  bool expects_key() const {
    return !open_.empty() && open_.back().mark == '{' && (last_ == '{' || last_ == ',');
  }

  std::vector<Bracket> open_;
  char last_ = 0;  // how the last token begins
  bool after_key_ = false;
};

/// A place of the file, for people.
struct Place {
  int line;
  std::size_t column;  // in characters, from 1
};

Place place_of(std::string_view file, std::size_t at) {
  if (file.starts_with(kByteOrderMark)) {
    file.remove_prefix(kByteOrderMark.size());
    at -= std::min(at, kByteOrderMark.size());
  }
  const std::string_view before = file.substr(0, at);
  const std::string_view line = before.substr(before.rfind('\n') + 1);  // npos + 1 is 0
  const auto starts_character = [](char c) { return (c & 0xc0) != 0x80; };
  return {1 + static_cast<int>(std::count(before.begin(), before.end(), '\n')),
          1 + static_cast<std::size_t>(std::count_if(line.begin(), line.end(), starts_character))};
}

Mistake mistake_in(int line, std::string what, std::string right) {
  return {line, {}, {}, std::move(what), std::move(right)};
}

/// Of a token that is none in JSON.
Mistake broken(std::string_view token, const Place& place, const Grammar& grammar) {
  if (token.front() != '"') {
    const bool comment = token.starts_with("//") || token.starts_with("/*") || token[0] == '#';
    return mistake_in(place.line,
                      fmt::format("{} in column {} is not JSON", base::shown(token), place.column),
                      comment ? "no comment" : grammar.expected());
  }
  if (token.size() == 1 || token.back() != '"')
    return mistake_in(place.line, fmt::format("unterminated string in column {}", place.column),
                      "a closing \" on the same line");
  return mistake_in(
      place.line, fmt::format("the string in column {} has bytes that JSON forbids", place.column),
      R"(UTF-8, with \\ for \ and \t for a tab)");
}

/// Of a token that stands where another should.
Mistake misplaced(std::string_view token, const Place& place, const Grammar& grammar) {
  const bool spare_comma = grammar.after_comma() && (token == "}" || token == "]");
  return mistake_in(
      place.line, fmt::format("{} in column {} is out of place", base::shown(token), place.column),
      spare_comma ? "no comma before it" : grammar.expected());
}

Mistake cut_off(std::string_view file, const Grammar& grammar) {
  const int line = place_of(file, file.size()).line;
  if (grammar.open().empty()) return mistake_in(line, "the file is empty", "a configuration");
  const Grammar::Bracket& last = grammar.open().back();
  return mistake_in(line,
                    fmt::format("the file ends within the {} of line {}", last.mark,
                                place_of(file, last.at).line),
                    grammar.expected());
}

}  // namespace

Mistake json_mistake(std::string_view file, std::size_t at) {
  if (at < file.size() && file[at] == '\0') {
    const Place place = place_of(file, at);
    return mistake_in(place.line, fmt::format("NUL byte in column {}", place.column), "UTF-8 text");
  }
  Grammar grammar;
  std::size_t start = file.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  while ((start = file.find_first_not_of(kBlanks, start)) != file.npos) {
    const std::string_view token = token_at(file, start);
    if (!is_whole(token)) return broken(token, place_of(file, start), grammar);
    if (start + token.size() > at) return misplaced(token, place_of(file, start), grammar);
    grammar.take(token, start);
    start += token.size();
  }
  return cut_off(file, grammar);
}

}  // namespace ovid::config
