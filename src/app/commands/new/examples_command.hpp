#pragma once
// `ovid examples`: writes the repository's directory examples/, which is compiled into the program.

#include <string>

#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct ExamplesOptions {
  std::string directory = "examples";
};

void declare_examples(CLI::App& command, ExamplesOptions& options);
/// Never overwrites anything. Throws base::CannotStart.
int run_examples(const ExamplesOptions& options);

/// Throws base::CannotStart if the directory exists or cannot be created.
void create_new_directory(const std::string& path);

}  // namespace ovid::app
