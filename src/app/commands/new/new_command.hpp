#pragma once

// `ovid new`: writes the project of a tutorial under another name.

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cli/arguments.hpp"

namespace ovid::app {

struct NewOptions {
  std::string name;
  bool python = false;
  bool cpp = false;
};

void declare_new(CLI::App& command, NewOptions& options);
/// The options, or what is wrong with them.
std::variant<NewOptions, std::string> new_options_of(const NewOptions& options);
/// Never overwrites anything. Throws base::CannotStart.
int run_new(const NewOptions& options);

struct TemplateFile {
  bool python = false;
  std::string_view name;
  std::string_view text;
};

// embed.py generates these two.
std::vector<TemplateFile> template_files();
/// Names that a Python module cannot have, with a space before and after each.
std::string_view reserved_module_names();

}  // namespace ovid::app
