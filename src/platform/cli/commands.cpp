#include "platform/cli/commands.hpp"

#include <algorithm>
#include <map>
#include <optional>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "platform/cli/suggestion.hpp"
#include "platform/cli/version.hpp"

namespace ovid::app {
namespace {

/// Names the option that the first unknown one resembles, if there is any.
std::string option_suggestion(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::Option* option : command.get_options())
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  for (const std::string& extra : command.remaining())
    if (extra.starts_with('-')) return suggestion_for(extra.substr(0, extra.find('=')), names);
  return {};
}

/// Names the first option that lacks its value. The parser takes any next word as one, and then
/// blames what follows that word.
std::optional<std::string> missing_value(const CLI::App& command,
                                         const std::vector<std::string>& words) {
  const auto option_named = [&](const std::string& word) {
    return word.starts_with('-') ? command.get_option_no_throw(word.substr(0, word.find('=')))
                                 : nullptr;
  };
  for (auto word = words.begin(); word != words.end() && *word != "--"; ++word) {
    const std::string name = word->ends_with('=') ? word->substr(0, word->size() - 1) : *word;
    const CLI::Option* option = name.contains('=') ? nullptr : option_named(name);
    if (option && option->get_expected_min() > 0 &&
        (word + 1 == words.end() || option_named(word[1])))
      return fmt::format("{} needs a value, {}: {}", name, option->get_type_name(),
                         option->get_description());
  }
  return std::nullopt;
}

std::string command_suggestion(const std::string& word, const std::vector<std::string>& names,
                               const std::vector<CommandHint>& hints) {
  for (const CommandHint& hint : hints)
    if (std::ranges::count(hint.words, word) > 0) return " (" + hint.advice + ")";
  return suggestion_for(word, names);
}

Answer with_dash_notes(Answer answer, const std::vector<std::string>& words) {
  if (answer.exit_code == 0) return answer;
  for (const std::string& word : words)
    if (const std::string mistake = dash_mistake(word); !mistake.empty())
      answer.text += "note: " + base::on_one_line(mistake) + "\n";
  return answer;
}

}  // namespace

std::vector<std::string> command_words(int argc, const char* const* argv) {
  std::vector<std::string> words(argv + std::min(argc, 1), argv + argc);
  if (words.empty() || words[0] != "help") return words;
  if (words.size() == 1 || words[1] == "help") return {"--help"};
  return {words[1], "--help"};
}

std::any read_command(const std::vector<std::string>& words, const Help& program,
                      const std::vector<CommandGroup>& groups, const Surroundings& surroundings,
                      const std::vector<CommandHint>& hints) {
  const std::string version = std::string("ovid ") + ovid_version();
  const std::string word = words.empty() ? "" : words[0];
  CLI::App app("", surroundings.program);
  app.require_subcommand(1);
  add_help(app, program, version);
  std::map<std::string, const Command*> commands;
  std::vector<std::string> names{"help", "--version"};
  for (const CommandGroup& group : groups)
    for (const Command& each : group.commands) {
      CLI::App& parser = *app.add_subcommand(each.name)->group(group.heading);
      // Declaring options is most of the work here, and only those of the named command count.
      if (each.name == word || word.starts_with('-')) {
        each.declare(parser);
        add_help(parser, each.help, version);
      }
      commands[each.name] = &each;
      names.push_back(each.name);
    }
  const bool is_known = commands.contains(word);
  const std::string usage = fmt::format("{0}{2} {3} (more: {1}{2} --help)", surroundings.program,
                                        surroundings.invocation, is_known ? " " + word : "",
                                        (is_known ? commands.at(word)->help : program).arguments);
  if (!is_known && !words.empty() && !word.starts_with('-'))
    return usage_error("ovid", "unknown command: " + word + command_suggestion(word, names, hints),
                       usage);
  const CLI::App& named = is_known ? *app.get_subcommand(word) : app;
  try {
    // The parser takes the last word first.
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
    const CLI::App* parser = app.get_subcommands().front();
    std::any options = commands.at(parser->get_name())->options(*parser, surroundings.kinds);
    if (const auto* error = std::any_cast<std::string>(&options))
      return with_dash_notes(usage_error("ovid", *error, usage), words);
    return options;
  } catch (const CLI::ExtrasError& extras) {
    const std::string error =
        missing_value(named, words).value_or(extras.what() + option_suggestion(named));
    return with_dash_notes(usage_error(app.get_name(), error, usage), words);
  } catch (const CLI::ArgumentMismatch& mismatch) {
    const std::string error = missing_value(named, words).value_or(mismatch.what());
    return with_dash_notes(usage_error(app.get_name(), error, usage), words);
  } catch (const CLI::ParseError& stopped) {
    return with_dash_notes(answer_to(app, stopped, usage), words);
  }
}

}  // namespace ovid::app
