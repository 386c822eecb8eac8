#pragma once

// `ovid new`: writes a project of the examples under another name, or renews its library.

#include <string>
#include <variant>

#include "app/commands/new/examples_command.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct NewOptions {
  std::string name;  ///< with `update`, the directory; empty for the current one
  bool python = false;
  bool cpp = false;
  bool go = false;
  bool js = false;
  bool ts = false;
  bool update = false;
};

void declare_new(CLI::App& command, NewOptions& options);
/// The options, or what is wrong with them.
std::variant<NewOptions, std::string> new_options_of(const NewOptions& options);
/// Overwrites nothing but the library, and that only with `update`. Throws base::CannotStart.
int run_new(const NewOptions& options);

}  // namespace ovid::app
