#include "platform/cli/help.hpp"

#include <sstream>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

namespace ovid::app {
namespace {

constexpr std::size_t kHelpIndent = 28;
constexpr std::size_t kHelpWidth = 80;

/// A term, and its description wrapped in a second column.
std::string help_entry(const std::string& term, const std::string& description) {
  std::string text;
  std::string line = "  " + term;
  if (line.size() >= kHelpIndent) text = std::exchange(line, "") + "\n";
  std::istringstream words(description);
  for (std::string word; words >> word;) {
    if (line.size() + word.size() >= kHelpWidth) text += std::exchange(line, "") + "\n";
    line = fmt::format("{:<{}} {}", line, kHelpIndent, word);
  }
  return text + line + "\n";
}

std::string help_entry(const CLI::Option& option) {
  std::string term = option.get_name(option.get_positional());
  if (!option.get_snames().empty()) term = "-" + option.get_snames().front() + ", " + term;
  if (option.get_items_expected_max() == 0) return help_entry(term, option.get_description());
  const std::string value = option.get_default_str();
  const std::string type = option.get_type_name();
  // A placeholder such as FILE names an argument by itself; a range or a list of choices does not.
  const bool is_placeholder = !type.empty() && type.front() >= 'A' && type.front() <= 'Z';
  return help_entry(option.get_positional() && is_placeholder ? type : term + " " + type,
                    option.get_description() + (value.empty() ? "" : " (default: " + value + ")"));
}

std::string help_text(const CLI::App& command, const std::string& name, const Help& help,
                      bool all) {
  std::string text = fmt::format("Usage: {} {}\n\n{}\n", name, help.arguments, help.summary);
  if (!help.remark.empty()) text += fmt::format("\n{}\n", help.remark);
  std::string section;
  const auto append = [&](const std::string& heading, const std::string& entry) {
    if (std::exchange(section, heading) != heading) text += "\n" + heading + ":\n";
    text += entry;
  };
  for (const CLI::App* each : command.get_subcommands({}))
    append(each->get_group(), help_entry(each->get_name(), each->get_description()));
  for (const CLI::Option* each : command.get_options())
    if (each->get_positional()) append("Arguments", help_entry(*each));
  text += command.get_footer();
  const std::string common = fmt::format(" {} --help-all ", help.common);
  for (const CLI::Option* each : command.get_options()) {
    const bool is_common = common.find(" " + each->get_name() + " ") != std::string::npos;
    if (!each->get_positional() && (all || is_common)) append("Options", help_entry(*each));
  }
  text += "\nExamples:\n";
  std::istringstream examples{std::string(help.example)};
  for (std::string line; std::getline(examples, line);)
    text += fmt::format("  {} {}\n", name, line);
  return text;
}

}  // namespace

void add_help(CLI::App& command, const Help& help, const std::string& version) {
  command.description(std::string(help.summary));
  command.set_help_flag("-h,--help", "show the common options");
  command.set_help_all_flag("--help-all", "show all options");
  command.set_version_flag("--version", version)->description("show the version");
  command.formatter_fn(
      [help](const CLI::App* app, const std::string& name, CLI::AppFormatMode mode) {
        return help_text(*app, name, help, mode == CLI::AppFormatMode::All);
      });
}

void add_help_entry(CLI::App& command, const std::string& heading, const std::string& term,
                    const std::string& description) {
  const std::string before = command.get_footer();
  command.footer((before.empty() ? "\n" + heading + ":\n" : before) +
                 help_entry(term, description));
}

}  // namespace ovid::app
