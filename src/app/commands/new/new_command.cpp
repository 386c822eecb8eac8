#include "app/commands/new/new_command.hpp"

#include <fmt/format.h>

#include "cli/arguments.hpp"
#include "cli/results.hpp"
#include "config/kind_loader.hpp"
#include "os/files.hpp"
#include "os/invocation.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kProjectNameBytesMax = 32;
/// Targets of Meson itself, and of the project.
constexpr std::string_view kReservedTargets =
    " all benchmark clean coverage dispenser_test dist distcheck install phony reconfigure test "
    "uninstall ";

/// A project among the examples, whose name is replaced by that of the new one.
struct ProjectTemplate {
  std::string_view directory;
  std::string_view name;

  std::string renamed(std::string_view text, const std::string& new_name) const {
    std::string result(text);
    for (auto at = result.find(name); at != std::string::npos;
         at = result.find(name, at + new_name.size()))
      result.replace(at, name.size(), new_name);
    return result;
  }
};

ProjectTemplate template_for(const NewOptions& options) {
  if (options.cpp) return {"tickets/", "tickets"};
  if (options.python) return {"python/tickets/", "tickets"};
  return {"starter/", "starter"};
}

}  // namespace

void declare_new(CLI::App& command, NewOptions& options) {
  add_text(command, "name", "NAME", options.name, "name of the service and of its new directory")
      .required();
  add_flag(command, "--python", options.python, "an agent in Python, instead of an application");
  add_flag(command, "--cpp", options.cpp, "an agent in C++, built with Meson");
}

std::variant<NewOptions, std::string> new_options_of(const NewOptions& options) {
  const std::string& name = options.name;
  if (options.python && options.cpp) return "--python and --cpp exclude each other";
  if (name.empty() || name.front() < 'a' || name.size() > kProjectNameBytesMax ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    return fmt::format(
        "invalid name \"{}\"; expected up to {} lowercase letters, digits and underscores, "
        "beginning with a letter",
        name, kProjectNameBytesMax);
  const std::string_view reserved = options.cpp ? kReservedTargets : reserved_module_names();
  if (reserved.find(" " + name + " ") != std::string_view::npos)
    return fmt::format("the name {} is reserved in {}", name, options.cpp ? "Meson" : "Python");
  return options;
}

int run_new(const NewOptions& options) {
  const std::string& name = options.name;
  create_new_directory(name);
  const ProjectTemplate project = template_for(options);
  for (const ExampleFile& file : example_files()) {
    if (!file.path.starts_with(project.directory)) continue;
    const std::string path =
        name + "/" + project.renamed(file.path.substr(project.directory.size()), name);
    write_file(path, project.renamed(file.text, name));
    print_result(fmt::format("created {}\n", path));
  }
  const KindLoader* const loader = loader_of(options.kinds, "python:");
  const std::string python = loader ? loader->shell_command() : "python3";
  print_result(fmt::format(
      "test it: cd {0} && {1}\nthen run it: {2} grid {0}.toml\n", name,
      options.cpp ? "meson setup build && ninja -C build all test" : python + " -m pytest",
      options.cpp ? "build/" + name : own_program_anywhere()));
  if (!options.cpp && !options.python)
    print_result(
        "and call it: curl localhost:8081/Account/alice/deposit --json '{\"cents\": 500}'\n");
  return 0;
}

}  // namespace ovid::app
