#pragma once

// Reads a command line by a table of commands. Each program has its own table.

#include <any>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "platform/cli/help.hpp"
#include "platform/cli/surroundings.hpp"

namespace ovid::app {

struct Command {
  std::string name;
  Help help;
  std::function<void(CLI::App&)> declare;
  /// Runs after the parser. The result holds the command's options, an Answer, or the text of a
  /// usage error.
  std::function<std::any(const CLI::App&, const AgentKinds&)> options;
};

struct CommandGroup {
  /// A heading ends in "commands", by which completion and manual pages recognize it.
  std::string heading;
  std::vector<Command> commands;
};

/// Advice for words that are commands of other tools, but not of this program.
struct CommandHint {
  std::vector<std::string> words;
  std::string advice;
};

/// `options_of` converts what was typed to a variant of options and errors. It may take the parser
/// as its first parameter.
template <typename Raw, typename OptionsOf>
Command command(const char* name, const Help& help, void (*declare)(CLI::App&, Raw&),
                OptionsOf options_of) {
  const auto raw = std::make_shared<Raw>();
  return {name, help, [raw, declare](CLI::App& app) { declare(app, *raw); },
          [raw, options_of]([[maybe_unused]] const CLI::App& app,
                            [[maybe_unused]] const AgentKinds& kinds) {
            if constexpr (requires { raw->kinds = kinds; }) raw->kinds = kinds;
            const auto erase = [](auto made) { return std::any(std::move(made)); };
            if constexpr (std::is_invocable_v<OptionsOf, const CLI::App&, Raw&>)
              return std::visit(erase, options_of(app, *raw));
            else
              return std::visit(erase, options_of(*raw));
          }};
}

/// The `options_of` of a command whose options need no further check.
template <typename Options>
std::variant<Options, std::string> as_typed(const Options& options) {
  return options;
}

/// The arguments without the program's name. `help COMMAND` becomes `COMMAND --help`.
std::vector<std::string> command_words(int argc, const char* const* argv);

/// The result holds the options of the named command, or an Answer. A usage error is one line that
/// names the wrong value.
std::any read_command(const std::vector<std::string>& words, const Help& program,
                      const std::vector<CommandGroup>& groups, const Surroundings& surroundings,
                      const std::vector<CommandHint>& hints = {});

}  // namespace ovid::app
