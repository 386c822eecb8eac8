#include "verify/sim/faults/action.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::sim {
namespace {

constexpr double kLastingMsMax = 1e9;
constexpr double kSecondsMax = 1e6;
constexpr std::string_view kWhiteSpace = " \t\n\v\f\r";

/// How the arguments of a verb are written.
enum class Form : std::uint8_t { Nothing, Node, Groups, Arrow, Pair, Text };

struct Grammar {
  Verb verb;
  std::string_view word;
  Form form;
  std::string_view amount{};  // key of the number that the verb takes, empty if it takes none
  std::int64_t min = 0, max = 0;
  std::int64_t without = 0;  // the number if the line has none; 0: the line must have one
  bool lasts = true;         // takes for_ms
  bool quality = false;      // takes the settings of a path's quality
};

constexpr std::array kGrammar{
    Grammar{Verb::Crash, "crash", Form::Node},
    Grammar{Verb::Shutdown, "shutdown", Form::Node},
    Grammar{Verb::Restart, "restart", Form::Node},
    Grammar{Verb::Pause, "pause", Form::Node},
    Grammar{Verb::Continue, "continue", Form::Node},
    Grammar{Verb::Partition, "partition", Form::Groups},
    Grammar{Verb::Block, "block", Form::Arrow},
    Grammar{Verb::Hold, "hold", Form::Arrow},
    Grammar{Verb::Deliver, "deliver", Form::Arrow, "count", 1, 1'000'000, 1, false},
    Grammar{Verb::Release, "release", Form::Arrow, "", 0, 0, 0, false},
    Grammar{Verb::Heal, "heal", Form::Nothing},
    Grammar{Verb::Cut, "cut", Form::Pair},
    Grammar{Verb::Poor, "poor", Form::Arrow, "", 0, 0, 0, true, true},
    Grammar{Verb::Refuse, "refuse", Form::Arrow},
    Grammar{Verb::Slow, "slow", Form::Node, "by_ms", 1, 1'000'000},
    Grammar{Verb::Late, "late", Form::Node, "by_ms", 1, 1'000'000},
    Grammar{Verb::Drift, "drift", Form::Node, "by_ppm", -500'000, 500'000},
    Grammar{Verb::Duplicate, "duplicate", Form::Nothing, "per_thousand", 1, 1000},
    Grammar{Verb::Corrupt, "corrupt", Form::Nothing, "per_thousand", 1, 1000},
    Grammar{Verb::Forge, "forge", Form::Nothing, "per_s", 1, 1000},
    Grammar{Verb::Settle, "settle", Form::Nothing, "", 0, 0, 0, false},
    Grammar{Verb::Line, "line", Form::Text},
    Grammar{Verb::PowerCut, "power_cut", Form::Node},
    Grammar{Verb::DiskSlow, "disk_slow", Form::Node, "by_ms", 1, 1'000'000},
    Grammar{Verb::DiskFull, "disk_full", Form::Node},
    Grammar{Verb::DiskError, "disk_error", Form::Node},
    Grammar{Verb::DiskWipe, "disk_wipe", Form::Node},
    Grammar{Verb::DiskDamage, "disk_damage", Form::Node, "", 0, 0, 0, false},
    Grammar{Verb::DiskCut, "disk_cut", Form::Node},
    Grammar{Verb::DiskCopy, "disk_copy", Form::Node, "", 0, 0, 0, false},
    Grammar{Verb::DiskRollback, "disk_rollback", Form::Node},
};

const Grammar& grammar_of(Verb verb) {
  return *std::find_if(kGrammar.begin(), kGrammar.end(),
                       [verb](const Grammar& g) { return g.verb == verb; });
}

std::string_view separator_of(Form form) {
  switch (form) {
    case Form::Groups:
      return "|";
    case Form::Arrow:
      return ">";
    case Form::Pair:
      return "-";
    case Form::Nothing:
    case Form::Node:
    case Form::Text:
      return "";
  }
  return "";
}

std::string ids(const std::vector<base::NodeId>& nodes, const observe::Names& names) {
  std::vector<std::string> values;
  for (const base::NodeId id : nodes) values.push_back(names.of(id));
  return fmt::format("{}", fmt::join(values, ","));
}

std::optional<base::NodeId> parse_id(std::string_view text, int nodes,
                                     const observe::Names& names) {
  for (const auto& [id, name] : names.all())
    if (text == name) return id;
  const auto number = base::read_integer(text, 0, nodes - 1);
  if (!number) return std::nullopt;
  return base::NodeId{static_cast<std::uint16_t>(*number)};
}

std::optional<std::vector<base::NodeId>> parse_ids(std::string_view text, int nodes,
                                                   const observe::Names& names) {
  std::vector<base::NodeId> found;
  for (;;) {
    const std::size_t comma = text.find(',');
    const auto id = parse_id(text.substr(0, comma), nodes, names);
    if (!id) return std::nullopt;
    found.push_back(*id);
    if (comma == std::string_view::npos) return found;
    text.remove_prefix(comma + 1);
  }
}

/// The time in a text such as "1.5"; nullopt if it is not valid.
std::optional<base::Duration> parse_time(std::string_view word) {
  const auto seconds = base::read_real(word, 0, kSecondsMax);
  if (!seconds) return std::nullopt;
  return std::chrono::microseconds(static_cast<std::int64_t>(*seconds * 1e6 + 0.5));
}

/// The settings that a verb takes, with their ranges.
std::string settings_of(const Grammar& grammar) {
  std::vector<std::string> settings;
  if (!grammar.amount.empty())
    settings.push_back(fmt::format("{}={}..{}", grammar.amount, grammar.min, grammar.max));
  if (grammar.quality) settings.push_back(QualitySettings::all());
  if (grammar.lasts) settings.push_back(fmt::format("for_ms=0..{}", kLastingMsMax));
  return settings.empty() ? "no setting" : fmt::format("{}", fmt::join(settings, " "));
}

/// key=value words at the end of a line.
class Settings {
 public:
  explicit Settings(const Grammar& grammar) : grammar_(grammar) {}

  /// Reads one setting. Returns what is wrong with it, empty if nothing is.
  std::string take(std::string_view word) {
    const std::size_t equals = word.find('=');
    const std::string_view key = word.substr(0, equals);
    const std::string_view text = word.substr(equals == std::string_view::npos ? 0 : equals + 1);
    if (grammar_.lasts && key == "for_ms")
      return put(lasting_ms_, base::read_real(text, 0, kLastingMsMax), word);
    if (grammar_.quality) return take_quality(key, text, word);
    if (grammar_.amount.empty() || key != grammar_.amount) return not_taken(word);
    return put(amount_, base::read_integer(text, grammar_.min, grammar_.max), word);
  }

  /// Writes the settings to the action. Returns what is missing, empty if nothing is.
  std::string give_to(Action& action) const {
    if (!grammar_.amount.empty() && !amount_.set && grammar_.without == 0)
      return fmt::format("{} needs {}={}..{}", grammar_.word, grammar_.amount, grammar_.min,
                         grammar_.max);
    if (grammar_.quality && quality_.empty())
      return fmt::format("{} needs one of {}", grammar_.word, QualitySettings::all());
    action.quality = quality_.quality();
    action.amount = amount_.set ? amount_.value : grammar_.without;
    action.lasting =
        std::chrono::microseconds(static_cast<std::int64_t>(lasting_ms_.value * 1e3 + 0.5));
    return {};
  }

 private:
  std::string take_quality(std::string_view key, std::string_view text, std::string_view word) {
    switch (quality_.take(key, text)) {
      case QualitySettings::Taken::Yes:
        return {};
      case QualitySettings::Taken::Unknown:
      case QualitySettings::Taken::Wrong:
        return not_taken(word);
      case QualitySettings::Taken::Contradiction:
        break;
    }
    return contradicts(word);
  }
  static std::string contradicts(std::string_view word) {
    return fmt::format("{} contradicts an earlier setting", word);
  }
  std::string not_taken(std::string_view word) const {
    return fmt::format("{} does not take {}", grammar_.word, word);
  }
  template <typename Number>
  struct Place {
    Number value{};
    bool set = false;
  };
  template <typename Number>
  std::string put(Place<Number>& place, std::optional<Number> value, std::string_view word) const {
    if (!value) return not_taken(word);
    if (place.set && place.value != *value) return contradicts(word);
    place = {*value, true};
    return {};
  }

  const Grammar& grammar_;
  Place<double> lasting_ms_;
  Place<std::int64_t> amount_;
  QualitySettings quality_;
};

/// Removes and returns the first word, which is empty if there is none.
std::string_view take_word(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(kWhiteSpace));
  text.remove_prefix(word.size());
  return word;
}

/// The words before any comment, with one space between them and none around "," and "=".
std::string compacted(std::string_view text) {
  const auto joins = [](char c) { return c == ',' || c == '='; };
  std::string result;
  for (auto word = take_word(text); !word.empty() && word[0] != '#'; word = take_word(text)) {
    if (!result.empty() && !joins(result.back()) && !joins(word[0])) result += ' ';
    result += word;
  }
  return result;
}

/// Turns "a>b" into "a > b". Names may contain hyphens, so the text is changed only if exactly one
/// separator stands between known nodes.
std::string with_spaced_separator(const std::string& text, Form form, int nodes,
                                  const observe::Names& names) {
  const std::string separator(separator_of(form));
  if (separator.empty() || text.find(" " + separator + " ") != std::string::npos) return text;
  std::vector<std::string> readings;
  for (auto at = text.find(separator); at != std::string::npos; at = text.find(separator, at + 1)) {
    std::string_view before = std::string_view(text).substr(0, at);
    std::string_view after = std::string_view(text).substr(at + 1);
    if (form == Form::Arrow && before.ends_with('-') &&
        !parse_ids(before, nodes, names))  // "->", as in schedules
      before.remove_suffix(1);
    if (before.ends_with(' ')) before.remove_suffix(1);
    const std::string_view right = take_word(after);
    if (parse_ids(before, nodes, names) && parse_ids(right, nodes, names))
      readings.push_back(fmt::format("{} {} {}{}", before, separator, right, after));
  }
  return readings.size() == 1 ? readings.front() : text;
}

/// How a script may name the nodes: "0..4", or "one of a, b, c".
std::string known_nodes(int nodes, const observe::Names& names) {
  std::vector<std::string> known;
  for (const auto& [id, name] : names.all()) known.push_back(name);
  if (known.empty()) return fmt::format("0..{}", nodes - 1);
  return base::shown(fmt::format("one of {}", fmt::join(known, ", ")));
}

}  // namespace

std::string_view word_of(Verb verb) {
  return grammar_of(verb).word;
}

std::optional<Verb> verb_of(std::string_view word) {
  for (const Grammar& grammar : kGrammar)
    if (grammar.word == word) return grammar.verb;
  return std::nullopt;
}

std::string settings_of(Verb verb) {
  return settings_of(grammar_of(verb));
}

std::string text_of(const Action& action, const observe::Names& names) {
  const Grammar& grammar = grammar_of(action.verb);
  std::string line =
      fmt::format("t={:.6f} {}", std::chrono::duration<double>(action.at).count(), grammar.word);
  if (!action.left.empty()) line += " " + ids(action.left, names);
  if (!action.right.empty())
    line += fmt::format(" {} {}", separator_of(grammar.form), ids(action.right, names));
  if (!action.text.empty()) line += " " + action.text;
  if (grammar.quality) line += " " + text_of(action.quality);
  if (!grammar.amount.empty()) line += fmt::format(" {}={}", grammar.amount, action.amount);
  if (action.lasting > base::Duration{})
    line += fmt::format(" for_ms={}", base::in_ms(action.lasting));
  return line;
}

std::variant<Action, std::string> parse_action(std::string_view line, int nodes,
                                               std::optional<base::Duration> before,
                                               const observe::Names& names) {
  const bool timed = compacted(line).starts_with("t=");
  if (timed) line.remove_prefix(line.find('=') + 1);
  const auto at = timed ? parse_time(take_word(line)) : before;
  if (timed && !at) return fmt::format("a time is t=<seconds>, 0 to {}", kSecondsMax);
  const std::string_view word = take_word(line);
  if (word.empty() || !at) return "expected: t=<seconds> <verb> ...";
  const auto verb = verb_of(word);
  if (!verb) return fmt::format("unknown verb: {}", word);
  const Grammar& grammar = grammar_of(*verb);
  const std::string arguments = with_spaced_separator(compacted(line), grammar.form, nodes, names);
  if (grammar.form != Form::Text) line = arguments;
  Action action;
  action.at = *at;
  action.follows = !timed;
  action.verb = *verb;
  if (grammar.form != Form::Nothing) {
    auto left = parse_ids(take_word(line), nodes, names);
    if (!left || (grammar.form != Form::Groups && left->size() != 1))
      return fmt::format("{} needs a node, {}", grammar.word, known_nodes(nodes, names));
    action.left = *left;
  }
  if (const std::string_view separator = separator_of(grammar.form); !separator.empty()) {
    if (take_word(line) != separator || line.empty())
      return fmt::format("{0} needs: {1} {2} {1}", grammar.word,
                         grammar.form == Form::Groups ? "<node>,..." : "<node>", separator);
    auto right = parse_ids(take_word(line), nodes, names);
    if (!right || (grammar.form != Form::Groups && right->size() != 1))
      return fmt::format("{} needs nodes, {}", grammar.word, known_nodes(nodes, names));
    action.right = *right;
  }
  if (grammar.form == Form::Text) {
    if (line.empty()) return "line needs a text";
    action.text = line.substr(1);
    return action;
  }
  Settings settings(grammar);
  while (!line.empty())
    if (std::string what = settings.take(take_word(line)); !what.empty()) return what;
  if (std::string what = settings.give_to(action); !what.empty()) return what;
  return action;
}

}  // namespace ovid::sim
