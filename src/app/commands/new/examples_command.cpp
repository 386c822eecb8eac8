#include "app/commands/new/examples_command.hpp"

#include <filesystem>

#include <fmt/format.h>

#include "app/commands/new/embedded_files.hpp"
#include "app/commands/new/project_library.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {

void declare_examples(CLI::App& command, ExamplesOptions& options) {
  add_text(command, "directory", "DIR", options.directory, "the new directory");
}

void create_new_directory(const std::string& path) {
  if (std::error_code error; !std::filesystem::create_directory(path, error))
    throw base::CannotStart(
        fmt::format("cannot create {}: {}", path, error ? error.message() : "it already exists"));
}

int run_examples(const ExamplesOptions& options) {
  namespace fs = std::filesystem;
  create_new_directory(options.directory);
  const EmbeddedFiles files = example_files();
  std::size_t count = files.size();
  for (const EmbeddedFile& file : files) {
    const fs::path path = fs::path(options.directory) / file.path;
    fs::create_directories(path.parent_path());
    write_file(path, std::string(file.text));
    if (file.text.starts_with("#!"))
      fs::permissions(path, fs::status(path.parent_path()).permissions() & fs::perms::all);
    if (path.filename() == "go.mod" || path.filename() == "package.json")
      count += install_library(path.parent_path());
  }
  print_result(fmt::format("wrote {} files to {}\n", count, base::on_one_line(options.directory)));
  return 0;
}

}  // namespace ovid::app
