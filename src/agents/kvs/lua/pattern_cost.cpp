#include "agents/kvs/lua/pattern_cost.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>

namespace ovid::lua {
namespace {

constexpr std::size_t kMatchStepWork = 8;
constexpr std::size_t kMatchDepthMax = 500;
constexpr std::size_t kNone = std::string_view::npos;

/// Whether "%" and `letter` match the byte.
bool matches_escape(unsigned char letter, unsigned char byte) {
  constexpr std::string_view kLetters = "acdlpsuwxz";
  const std::size_t index = kLetters.find(static_cast<char>(std::tolower(letter)));
  if (index == kNone) return letter == byte;
  constexpr std::array<int (*)(int), kLetters.size()> kTests = {
      isalpha, iscntrl, isdigit, islower,  ispunct,
      isspace, isupper, isalnum, isxdigit, [](int other) { return other == 0 ? 1 : 0; }};
  return (kTests[index](byte) != 0) == (std::islower(letter) != 0);
}

/// `item` is a byte, a dot, an escape or a set in brackets.
bool matches_item(std::string_view item, unsigned char byte) {
  const auto at = [&](std::size_t i) { return static_cast<unsigned char>(item[i]); };
  if (item[0] == '%') return matches_escape(at(1), byte);
  if (item[0] != '[') return item[0] == '.' || at(0) == byte;
  const bool negated = item[1] == '^';
  for (std::size_t i = negated ? 2 : 1; i + 1 < item.size(); ++i) {
    bool hit = at(i) == byte;
    if (item[i] == '%') {
      hit = matches_escape(at(++i), byte);
    } else if (item[i + 1] == '-' && i + 3 < item.size()) {
      hit = at(i) <= byte && byte <= at(i + 2);
      i += 2;
    }
    if (hit) return !negated;
  }
  return negated;
}

/// Empty if the pattern does not begin with a whole item.
std::string_view first_item(std::string_view pattern) {
  std::size_t last = pattern.starts_with('%') ? 1 : 0;
  if (pattern.starts_with('[')) {
    last = pattern.starts_with("[^") ? 2 : 1;
    while (last < pattern.size()) {
      last += pattern[last] == '%' ? 2U : 1U;
      if (last < pattern.size() && pattern[last] == ']') break;
    }
  }
  return last < pattern.size() ? pattern.substr(0, last + 1) : std::string_view{};
}

/// A malformed pattern counts as a match: the library raises its error at the same step.
class Rehearsal {
 public:
  Rehearsal(Meter& meter, std::string_view text) : meter_(meter), text_(text) {}

  /// The end of the match that begins at `at`, or kNone.
  std::size_t match(std::size_t at, std::string_view pattern, std::size_t depth) {
    if (depth > kMatchDepthMax)
      throw Abort{"ERR a pattern is too complex; the script had no effect"};
    while (at != kNone && !pattern.empty()) {
      meter_.charge(kMatchStepWork);
      if (pattern[0] == '(' || pattern[0] == ')') return capture(at, pattern, depth);
      if (pattern == "$") return at == text_.size() ? at : kNone;
      if (const auto next = match_special(at, pattern)) {
        at = *next;
        continue;
      }
      const std::string_view item = first_item(pattern);
      if (item.empty()) break;
      pattern.remove_prefix(item.size());
      const char repeat = pattern.empty() ? '\0' : pattern[0];
      if (std::string_view("*+-?").find(repeat) != kNone)
        return match_repeated(at, item, repeat, pattern.substr(1), depth);
      at = accepts(item, at) ? at + 1 : kNone;
    }
    return at;
  }

 private:
  struct Capture {
    std::size_t begin = 0;
    bool is_position = false;  // "()", to which no back reference matches
    std::size_t end = kNone;
  };

  bool accepts(std::string_view item, std::size_t at) {
    meter_.charge(kMatchStepWork + 2 * item.size());
    return at < text_.size() && matches_item(item, static_cast<unsigned char>(text_[at]));
  }

  std::size_t match_repeated(std::size_t at, std::string_view item, char repeat,
                             std::string_view rest, std::size_t depth) {
    std::size_t end = at;
    while (repeat != '-' && (repeat != '?' || end == at) && accepts(item, end)) ++end;
    if (repeat == '+' && end == at++) return kNone;
    while (true) {
      meter_.charge(kMatchStepWork);
      const std::size_t result = match(end, rest, depth + 1);
      if (result != kNone || (repeat == '-' ? !accepts(item, end++) : end-- == at)) return result;
    }
  }

  std::size_t capture(std::size_t at, std::string_view pattern, std::size_t depth) {
    const bool opens = pattern[0] == '(';
    std::size_t index = opens ? count_ : count_ - 1;
    while (!opens && index < count_ && captures_[index].end != kNone) --index;
    if (index >= captures_.size()) return at;
    const Capture before = captures_[index];
    captures_[index] = opens ? Capture{at, pattern.starts_with("()")}
                             : Capture{before.begin, before.is_position, at};
    count_ += opens ? 1 : 0;
    const std::size_t result = match(at, pattern.substr(1), depth + 1);
    count_ -= opens ? 1 : 0;
    captures_[index] = before;
    return result;
  }

  /// Consumes %bxy, %f[set] or a back reference, if the pattern begins with one.
  std::optional<std::size_t> match_special(std::size_t at, std::string_view& pattern) {
    if (pattern.starts_with("%b") && pattern.size() >= 4) {
      const char open = pattern[2];
      const char close = pattern[3];
      pattern.remove_prefix(4);
      if (at >= text_.size() || text_[at] != open) return kNone;
      for (std::size_t unclosed = 1; ++at < text_.size(); meter_.charge(2)) {
        if (text_[at] == close && --unclosed == 0) return at + 1;
        if (text_[at] != close && text_[at] == open) ++unclosed;
      }
      return kNone;
    }
    if (pattern.starts_with("%f[") && !first_item(pattern.substr(2)).empty()) {
      const std::string_view set = first_item(pattern.substr(2));
      pattern.remove_prefix(2 + set.size());
      meter_.charge(4 * set.size());
      const auto in_set = [&](std::size_t i) {
        return matches_item(set, i < text_.size() ? static_cast<unsigned char>(text_[i]) : 0);
      };
      return !in_set(at - 1) && in_set(at) ? at : kNone;
    }
    if (pattern.size() < 2 || pattern[0] != '%' || pattern[1] < '1' || pattern[1] > '9') return {};
    const auto index = static_cast<std::size_t>(pattern[1] - '1');
    if (index >= count_) return {};
    pattern.remove_prefix(2);
    const Capture& earlier = captures_[index];
    const std::string_view wanted = text_.substr(earlier.begin, earlier.end - earlier.begin);
    meter_.charge(wanted.size() / 8);
    return !earlier.is_position && text_.substr(at).starts_with(wanted) ? at + wanted.size()
                                                                        : kNone;
  }

  Meter& meter_;
  const std::string_view text_;
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
  std::size_t count_ = 0;
};

}  // namespace

std::size_t charge_matches(Meter& meter, std::string_view text, std::string_view pattern,
                           std::size_t from, std::size_t limit) {
  pattern = pattern.substr(0, pattern.find('\0'));
  const bool anchored = pattern.starts_with('^');
  Rehearsal rehearsal(meter, text);
  std::size_t matches = 0;
  while (from <= text.size() && matches < limit) {
    meter.charge(kMatchStepWork);
    const std::size_t end = rehearsal.match(from, pattern.substr(anchored ? 1 : 0), 0);
    matches += end != kNone ? 1 : 0;
    from = end != kNone && end > from ? end : from + 1;
    if (anchored) break;
  }
  return matches;
}

void charge_plain_search(Meter& meter, std::string_view text, std::string_view wanted,
                         std::size_t from) {
  while (!wanted.empty() && from < text.size()) {
    const std::size_t at = std::min(text.find(wanted[0], from), text.size());
    meter.charge(kMatchStepWork + (at - from + wanted.size()) / 16);
    if (text.substr(at).starts_with(wanted)) return;
    from = at + 1;
  }
}

}  // namespace ovid::lua
