#include "platform/cli/arguments.hpp"

#include <algorithm>
#include <sstream>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kShownMax = 100;

/// As it was typed; in quotes if its ends are not clear, and shortened if it is long.
std::string shown(const std::string& text) {
  const bool plain = !text.empty() && text.find_first_of(" \t\r\n") == std::string::npos;
  const std::string start = base::truncated(text, kShownMax);
  return plain ? start : fmt::format("'{}'", start);
}

/// Reads all texts, which must have the same value. `read` returns nullopt for a text that is
/// wrong; `wrong` describes what is.
template <typename Value, typename Read>
Take take(Value& value, const Read& read, const std::string& wrong) {
  return [&value, read, wrong](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      const std::optional<Value> one = read(text);
      if (!one) refuse(called, text, wrong);
      value = *one;
    }
    refuse_contradictions(called, texts, [&](const std::string& x, const std::string& y) {
      return read(x) == read(y);
    });
  };
}

template <typename Integer>
Take take_any_integer(Integer& value, Integer min, Integer max) {
  return take(
      value, [=](const std::string& text) { return base::read_integer(text, min, max); },
      fmt::format("is not an integer in {}..{}", min, max));
}

}  // namespace

void refuse(const std::string& called, const std::string& text, const std::string& wrong) {
  throw CLI::ValidationError(fmt::format("{} {} {}", called, shown(text), wrong));
}

void refuse_contradictions(
    const std::string& called, const std::vector<std::string>& texts,
    const std::function<bool(const std::string&, const std::string&)>& same) {
  for (const std::string& text : texts)
    if (!same(texts.front(), text))
      throw CLI::ValidationError(
          fmt::format("{} is given twice: {} and {}", called, shown(texts.front()), shown(text)));
}

Take take_integer(int& value, int min, int max) {
  return take_any_integer(value, min, max);
}

Take take_integer(std::int64_t& value, std::int64_t min, std::int64_t max) {
  return take_any_integer(value, min, max);
}

Take take_real(double& value, double min, double max) {
  return take(
      value, [=](const std::string& text) { return base::read_real(text, min, max); },
      fmt::format("is not a number in {}..{}", min, max));
}

Take take_integers(std::vector<int>& values, int min, int max) {
  return take(
      values, [=](const std::string& text) { return base::read_integers(text, min, max); },
      fmt::format("is not a list of integers in {}..{}, separated by commas", min, max));
}

Take take_text(std::string& value) {
  return take(
      value, [](const std::string& text) { return std::optional(text); }, "");
}

std::chrono::duration<double, std::milli> read_duration(const std::string& called,
                                                        const std::string& text) {
  const bool in_ms = text.ends_with("ms");
  const std::size_t unit = in_ms ? 2 : text.ends_with('s') ? 1 : 0;
  const auto value = base::read_real(text.substr(0, text.size() - unit), 0, 1e9);
  if (!value) refuse(called, text, "is not a duration such as 10s or 500ms");
  return std::chrono::duration<double, std::milli>(*value * (in_ms ? 1 : 1000));
}

Option Option::required(bool is) const {
  option_->required(is);
  return *this;
}

Option Option::shown_default(const std::string& text) const {
  option_->default_str(text);
  return *this;
}

Option Option::takes(int min, int max) const {
  option_->expected(min, max)->allow_extra_args();
  return *this;
}

Option Option::excludes(const std::string& name) const {
  option_->excludes(name);
  return *this;
}

Option add(CLI::App& command, const std::string& name, const std::string& looks, Take take,
           const std::string& text) {
  return Option(*command
                     .add_option(
                         name,
                         [name, take = std::move(take)](const CLI::results_t& texts) {
                           take(name, texts);
                           return true;
                         },
                         text)
                     ->type_name(looks)
                     ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll));
}

Option add_integer(CLI::App& command, const std::string& name, int& value, int min, int max,
                   const std::string& text) {
  return add(command, name, fmt::format("{}..{}", min, max), take_integer(value, min, max), text)
      .shown_default(std::to_string(value));
}

Option add_real(CLI::App& command, const std::string& name, double& value, double min, double max,
                const std::string& text) {
  return add(command, name, fmt::format("{}..{}", min, max), take_real(value, min, max), text)
      .shown_default(fmt::format("{}", value));
}

Option add_text(CLI::App& command, const std::string& name, const std::string& looks,
                std::string& value, const std::string& text) {
  return add(command, name, looks, take_text(value), text).shown_default(value);
}

Option add_texts(CLI::App& command, const std::string& name, const std::string& looks,
                 std::vector<std::string>& values, const std::string& text) {
  return Option(*command.add_option(name, values, text)->type_name(looks));
}

void add_flag(CLI::App& command, const std::string& name, bool& value, const std::string& text) {
  command.add_flag(name, value, text)->disable_flag_override();
}

Option option_of(CLI::App& command, const std::string& name) {
  return Option(*command.get_option(name));
}

bool is_open(const CLI::App& command, const std::string& name) {
  const CLI::Option* option = command.get_option_no_throw(name);
  return option && option->count() == 0;
}

std::optional<std::string> misread(const std::function<void(CLI::App&)>& declare,
                                   std::vector<std::string> words) {
  CLI::App command;
  declare(command);
  std::reverse(words.begin(), words.end());  // the parser takes the last one first
  try {
    command.parse(std::move(words));
  } catch (const CLI::ParseError& stopped) {
    return stopped.what();
  }
  return std::nullopt;
}

Answer answer_to(const CLI::App& app, const CLI::ParseError& stopped, const std::string& usage) {
  std::ostringstream asked_for;
  std::ostringstream complaint;  // the parser's text, which has several lines
  if (app.exit(stopped, asked_for, complaint) == 0) return {asked_for.str(), 0};
  return usage_error(app.get_name(), stopped.what(), usage);
}

}  // namespace ovid::app
