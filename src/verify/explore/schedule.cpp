#include "verify/explore/schedule.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <stdexcept>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::explore {
namespace {

/// In the order of Action.
constexpr std::array<std::string_view, 15> kVerbs{"start",   "start-disconnected",
                                                  "deliver", "lose",
                                                  "call",    "timer",
                                                  "restart", "disconnect",
                                                  "connect", "crash",
                                                  "deliver", "task",
                                                  "attempt", "wait",
                                                  "upgrade"};
constexpr std::string_view kOrderedTimers = "ordered-timers";
constexpr std::string_view kAttempts = "attempts";
constexpr std::string_view kPreemptions = "preemptions";
/// A reply is a comment, so that earlier releases can read the file.
constexpr std::string_view kReplyComment = "# reply: ";

constexpr std::size_t kReadingsMax = 16;
constexpr std::string_view kBlanks = " \t\r";

std::string_view without_leading_blanks(std::string_view text) {
  return text.substr(std::min(text.size(), text.find_first_not_of(kBlanks)));
}

std::string_view without_trailing_blanks(std::string_view text) {
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

/// Removes and returns the text up to one of the separators, after any blanks.
std::string_view take(std::string_view& text, std::string_view separators = kBlanks) {
  text = without_leading_blanks(text);
  const std::string_view part = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

/// Also escapes what a reader would take for padding or for a comment.
std::string escaped(std::string_view text) {
  std::string result;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == ' ' && (at == 0 || at + 1 == text.size()))
      result += "\\x20";
    else if (text[at] == '#' && (at == 0 || text[at - 1] == ' '))
      result += "\\x23";
    else
      result.append(text[at] == '\\' ? 2 : 1, text[at]);
  }
  return base::on_one_line(result);
}

std::string unescaped(std::string_view text) {
  std::string raw;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\\') {
      raw += text[at];
      continue;
    }
    const char code = ++at < text.size() ? text[at] : '?';
    const std::string_view digits = text.substr(std::min(at + 1, text.size()), 2);
    unsigned char byte = 0;
    if (const std::size_t known = std::string_view("\\nrt").find(code); known < 4) {
      raw += "\\\n\r\t"[known];
    } else if (code == 'x' && digits.size() == 2 &&
               std::from_chars(digits.data(), digits.data() + 2, byte, 16).ptr ==
                   digits.data() + 2) {
      raw += static_cast<char>(byte);
      at += 2;
    } else {
      throw std::invalid_argument(R"(invalid escape; expected \\, \n, \r, \t or \xNN)");
    }
  }
  return raw;
}

/// A comment begins with # after a blank. In a request, a word such as "#tag" is text.
void parse_text(std::string_view line, Step& step) {
  const auto is_blank = [line](std::size_t at) {  // so is what lies outside the text
    return at >= line.size() || kBlanks.find(line[at]) != std::string_view::npos;
  };
  std::vector<std::string_view> readings;
  for (std::size_t at = 0; at < line.size() && readings.size() < kReadingsMax; ++at)
    if (line[at] == '#' && is_blank(at - 1) &&
        (step.action != Action::Call || is_blank(at + 1) ||
         (at > 0 && (line[at - 1] == '\t' || is_blank(at - 2)))))
      readings.push_back(without_trailing_blanks(line.substr(0, at)));
  readings.push_back(without_trailing_blanks(line));
  step.text = unescaped(without_leading_blanks(readings.front()));
  for (const std::string_view each : readings) {
    try {
      if (std::string text = unescaped(each); text != step.text)
        step.readings.insert(step.readings.begin(), std::move(text));
    } catch (const std::invalid_argument&) {
      return;  // a comment may contain anything
    }
  }
}

/// A saved schedule has these bytes only as escapes. Taking them for text would hide steps.
void check_encoding(std::string_view line) {
  if (line.find('\0') != std::string_view::npos)
    throw std::invalid_argument("NUL byte; the file is binary or mixes encodings");
  if (without_trailing_blanks(line).find('\r') != std::string_view::npos)
    throw std::invalid_argument("CR within the line; the file mixes line ends");
}

/// The only word of a line such as "seed 7".
std::string_view value_of(std::string_view line) {
  return without_trailing_blanks(take(line, "#"));
}

Index parse_agent(const Model& model, std::string_view name) {
  const Index agent = model.agent_named(name);
  if (agent == kNone) throw std::invalid_argument(fmt::format("unknown agent \"{}\"", name));
  return agent;
}

std::uint64_t parse_number(std::string_view text, std::uint64_t min, std::uint64_t max) {
  if (const auto number = base::read_integer<std::uint64_t>(text, min, max)) return *number;
  throw std::invalid_argument(fmt::format("\"{}\" is not a number in {}..{}", text, min, max));
}

/// "FROM -> TO" or "FROM -> TO:PORT".
void parse_channel(const Model& model, std::string_view& line, Step& step) {
  const std::string_view from = take(line);
  if (take(line) != "->") throw std::invalid_argument("expected SENDER -> RECEIVER");
  std::string_view port = take(line);
  const std::string_view to = take(port, ":");
  step.subject = model.channel_between(parse_agent(model, from), parse_agent(model, to));
  if (step.subject == kNone)
    throw std::invalid_argument(fmt::format("no route connects {} and {}", from, to));
  const auto& ports = model.channels[step.subject].ports;
  if (!ports.empty()) step.port = *ports.begin();
  if (!port.empty()) step.port = static_cast<std::uint16_t>(parse_number(port, 0, 65535));
}

/// "callerN -> AGENT", or "AGENT" for its first caller.
Index parse_caller(const Model& model, std::string_view& line) {
  const std::string_view first = take(line);
  std::string_view rest = line;
  const bool is_named = first.starts_with("caller") && take(rest) == "->";
  if (is_named) take(line);
  const Actor& actor = model.agents[parse_agent(model, is_named ? take(line) : first)];
  for (const Index caller : actor.callers)
    if (!is_named || first == caller_name(caller)) return caller;
  throw std::invalid_argument(
      is_named ? fmt::format("{} does not call {}; see --callers", first, actor.name)
               : actor.name + " takes no calls");
}

Step parse_step(const Model& model, std::string_view verb, std::string_view line) {
  const auto* const found = std::ranges::find(kVerbs, verb);
  if (found == kVerbs.end()) throw std::invalid_argument(fmt::format("unknown step \"{}\"", verb));
  Step step{static_cast<Action>(found - kVerbs.begin())};
  std::string_view rest = line;
  if (const Index first = model.agent_named(take(rest));
      step.action == Action::Deliver && first != kNone && model.agents[first].handlers)
    step.action = Action::Receive;
  if (step.action == Action::Call)
    step.subject = parse_caller(model, line);
  else if (is_local(step.action))
    step.subject = parse_agent(model, take(line));
  else if (!is_global(step.action))
    parse_channel(model, line, step);
  parse_text(line, step);
  if (step.action == Action::Wait) step.text = std::to_string(parse_number(step.text, 1, kNone));
  if (step.action == Action::Upgrade && !model.upgrades)
    throw std::invalid_argument("this step needs --upgrade-from");
  return step;
}

void parse_choices(std::string_view line, Schedule& schedule) {
  if (schedule.steps.empty() || schedule.cycle == schedule.steps.size())
    throw std::invalid_argument("choose must follow the step that makes the choice");
  do {
    schedule.steps.back().choices.push_back(
        static_cast<std::uint32_t>(parse_number(take(line), 1, kNone) - 1));
  } while (!line.empty());
}

}  // namespace

std::string_view text_of(sim::Delivery network) {
  return network == sim::Delivery::Ordered ? "ordered" : "unreliable";
}

std::string caller_name(Index caller) {
  return fmt::format("caller{}", caller + 1);
}

std::string text_of(const Model& model, const Step& step) {
  std::string line(kVerbs.at(static_cast<std::size_t>(step.action)));
  if (step.action == Action::Call) {
    line += fmt::format(" {} -> {}", caller_name(step.subject),
                        model.agents[model.callers[step.subject]].name);
  } else if (is_local(step.action)) {
    line += " " + model.agents[step.subject].name;
  } else if (!is_global(step.action)) {
    const Channel& channel = model.channels[step.subject];
    line +=
        fmt::format(" {} -> {}", model.agents[channel.from].name, model.agents[channel.to].name);
    if (channel.ports.size() > 1 && (step.action == Action::Deliver || step.action == Action::Lose))
      line += fmt::format(":{}", step.port);
  }
  if (!step.text.empty()) line += " " + escaped(step.text);
  if (!step.choices.empty()) line += "\n  choose";
  for (const std::uint32_t option : step.choices) line += fmt::format(" {}", option + 1);
  return line;
}

std::string text_of(const Model& model, const Schedule& schedule) {
  std::string file = fmt::format("network {}\nseed {}\n", text_of(model.network), schedule.seed);
  if (model.orders_timers) file += fmt::format("{}\n", kOrderedTimers);
  if (model.attempts != kDefaultAttempts) file += fmt::format("{} {}\n", kAttempts, model.attempts);
  if (model.preemptions > 0 && model.uses_fakes())
    file += fmt::format("{} {}\n", kPreemptions, model.preemptions);
  for (std::size_t i = 0; i < schedule.steps.size(); ++i) {
    const Step& step = schedule.steps[i];
    file += text_of(model, step) + "\n";
    if (!step.reply.empty()) file += fmt::format("  {}{}\n", kReplyComment, step.reply);
    if (schedule.cycle == i + 1) file += "cycle\n";
  }
  return schedule.settles ? file + "settle\n" : file;
}

sim::Delivery network_of(std::string_view file) {
  while (!file.empty())
    if (std::string_view line = take(file, "\n");
        take(line) == "network" && value_of(line) == "unreliable")
      return sim::Delivery::Unreliable;
  return sim::Delivery::Ordered;
}

bool orders_timers(std::string_view file) {
  while (!file.empty())
    if (std::string_view line = take(file, "\n"); take(line) == kOrderedTimers) return true;
  return false;
}

std::optional<std::uint32_t> attempts_in(std::string_view file) {
  while (!file.empty())
    if (std::string_view line = take(file, "\n"); take(line) == kAttempts)
      return base::read_integer<std::uint32_t>(value_of(line), 1, kAttemptsMax);
  return std::nullopt;
}

std::uint32_t preemptions_in(std::string_view file) {
  while (!file.empty())
    if (std::string_view line = take(file, "\n"); take(line) == kPreemptions)
      return base::read_integer<std::uint32_t>(value_of(line), 0, kPreemptionsMax).value_or(0);
  return 0;
}

std::variant<Schedule, std::string> parse_schedule(const Model& model, std::string_view file) {
  Schedule schedule;
  for (int number = 1; !file.empty(); ++number) {
    std::string_view line = take(file, "\n");
    const bool has_no_break_space = line.find("\u00a0") != std::string_view::npos;
    try {
      check_encoding(line);
      if (line.starts_with(kReplyComment) && !schedule.steps.empty())
        schedule.steps.back().reply = without_trailing_blanks(line.substr(kReplyComment.size()));
      if (line.empty() || line.starts_with('#')) continue;
      const std::string_view verb = take(line);
      if (schedule.settles) throw std::invalid_argument("nothing may follow settle");
      if (schedule.cycle && (verb == "settle" || verb == "cycle"))
        throw std::invalid_argument("only steps may follow cycle");
      if ((verb == kOrderedTimers || verb == "cycle") && !value_of(line).empty())
        throw std::invalid_argument(fmt::format("{} takes no value", verb));
      if (verb == kOrderedTimers && !model.orders_timers)
        return "the schedule needs --ordered-timers";
      if (verb == kAttempts && parse_number(value_of(line), 1, kAttemptsMax) != model.attempts)
        return fmt::format("the schedule needs --attempts {}", value_of(line));
      if (verb == kPreemptions &&
          parse_number(value_of(line), 0, kPreemptionsMax) != model.preemptions)
        return fmt::format("the schedule needs --preemptions {}", value_of(line));
      if (verb == kOrderedTimers || verb == kAttempts || verb == kPreemptions) continue;
      if (verb == "seed" || verb == "network") line = value_of(line);
      if (verb == "seed")
        schedule.seed = parse_number(line, 0, std::numeric_limits<std::uint64_t>::max());
      else if (verb == "settle")
        schedule.settles = true;
      else if (verb == "cycle")
        schedule.cycle = schedule.steps.size();
      else if (verb == "choose")
        parse_choices(value_of(line), schedule);
      else if (verb != "network")
        schedule.steps.push_back(parse_step(model, verb, line));
      else if (line != "ordered" && line != "unreliable")
        throw std::invalid_argument("unknown network; expected ordered or unreliable");
      else if (line != text_of(model.network))
        return fmt::format("the schedule needs --network {}, not {}", line, text_of(model.network));
    } catch (const std::invalid_argument& error) {
      return fmt::format("line {}: {}{}", number, base::shown(error.what()),
                         has_no_break_space ? " (the line has a no-break space)" : "");
    }
  }
  if (schedule.steps.empty() || schedule.cycle == 0U ||
      schedule.steps.front().action > Action::StartDisconnected)
    return "the first step must be start or start-disconnected";
  return schedule;
}

}  // namespace ovid::explore
