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

std::string with_project_name(std::string_view text, const std::string& name) {
  constexpr std::string_view kPlaceholder = "tickets";
  std::string result(text);
  for (auto at = result.find(kPlaceholder); at != std::string::npos;
       at = result.find(kPlaceholder, at + name.size()))
    result.replace(at, kPlaceholder.size(), name);
  return result;
}

}  // namespace

void declare_new(CLI::App& command, NewOptions& options) {
  add_text(command, "name", "NAME", options.name, "name of the service and of its new directory")
      .required();
  add_flag(command, "--python", options.python, "an agent in Python, tested with pytest");
  add_flag(command, "--cpp", options.cpp, "an agent in C++, built with Meson");
}

std::variant<NewOptions, std::string> new_options_of(const NewOptions& options) {
  const std::string& name = options.name;
  if (options.python == options.cpp) return "expected either --python or --cpp";
  if (name.empty() || name.front() < 'a' || name.size() > kProjectNameBytesMax ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    return fmt::format(
        "invalid name \"{}\"; expected up to {} lowercase letters, digits and underscores, "
        "beginning with a letter",
        name, kProjectNameBytesMax);
  const std::string_view reserved = options.python ? reserved_module_names() : kReservedTargets;
  if (reserved.find(" " + name + " ") != std::string_view::npos)
    return fmt::format("the name {} is reserved in {}", name, options.python ? "Python" : "Meson");
  return options;
}

int run_new(const NewOptions& options) {
  const std::string& name = options.name;
  create_new_directory(name);
  const std::string_view project = options.python ? "python/tickets/" : "tickets/";
  for (const ExampleFile& file : example_files()) {
    if (!file.path.starts_with(project)) continue;
    const std::string path = name + "/" + with_project_name(file.path.substr(project.size()), name);
    write_file(path, with_project_name(file.text, name));
    print_result(fmt::format("created {}\n", path));
  }
  const KindLoader* const loader = loader_of(options.kinds, "python:");
  const std::string python = loader ? loader->shell_command() : "python3";
  print_result(fmt::format(
      "test it: cd {0} && {1}\nthen run it: {2} grid {0}.toml\n", name,
      options.python ? python + " -m pytest" : "meson setup build && ninja -C build all test",
      options.python ? own_program_anywhere() : "build/" + name));
  return 0;
}

}  // namespace ovid::app
