#pragma once
// `ovid examples`: writes the repository's directory examples/, which is compiled into the program.

#include <string>
#include <string_view>
#include <vector>

#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct ExamplesOptions {
  std::string directory = "examples";
};

void declare_examples(CLI::App& command, ExamplesOptions& options);
/// Never overwrites anything. Throws base::CannotStart.
int run_examples(const ExamplesOptions& options);

struct ExampleFile {
  std::string_view path;  ///< relative to examples/
  std::string_view text;
  bool is_library;  ///< It is a copy of a file of the Go or JavaScript library.
};

/// embed.py generates this function.
std::vector<ExampleFile> example_files();

/// Throws base::CannotStart if the directory exists or cannot be created.
void create_new_directory(const std::string& path);

}  // namespace ovid::app
