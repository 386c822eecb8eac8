#pragma once
// Two levels of help: --help lists the common options, --help-all lists every option.
// share/ovid.bash and share/manual_pages.py parse the output of --help-all.

#include <string>
#include <string_view>

#include "platform/cli/arguments.hpp"

namespace ovid::app {

/// Refers to string literals.
struct Help {
  std::string_view arguments;  ///< the usage line, after the command
  std::string_view summary;
  std::string_view common;    ///< long names of the options that --help lists, separated by spaces
  std::string_view example;   ///< arguments, after the command; one line for each example
  std::string_view remark{};  ///< a paragraph after the summary, with its line breaks
};

/// Adds --help, --help-all and --version to a program or subcommand.
void add_help(CLI::App& command, const Help& help, const std::string& version);

/// Lists one word that an argument accepts, in a section of the help after the arguments. A command
/// can have one such section.
void add_help_entry(CLI::App& command, const std::string& heading, const std::string& term,
                    const std::string& description);

}  // namespace ovid::app
