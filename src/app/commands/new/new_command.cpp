#include "app/commands/new/new_command.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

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
/// The library's directory, and what Go rejects in the path of a module.
constexpr std::string_view kReservedInGo = " aux con nul ovid prn vendor ";
/// The library, and a file that `node --test` would run.
constexpr std::string_view kReservedInJavaScript = " ovid test ";

/// A project among the examples, whose name is replaced by that of the new one.
struct ProjectTemplate {
  std::string_view directory;
  std::string_view name;
  std::string_view toolchain;
  std::string_view reserved_names;  ///< with a space before and after each
  bool has_subdirectories = false;  ///< Otherwise, they are other projects.

  std::string renamed(std::string_view text, const std::string& new_name) const {
    std::string result(text);
    for (auto at = result.find(name); at != std::string::npos;
         at = result.find(name, at + new_name.size()))
      result.replace(at, name.size(), new_name);
    return result;
  }
};

ProjectTemplate template_for(const NewOptions& options) {
  if (options.cpp) return {"tickets/", "tickets", "Meson", kReservedTargets};
  if (options.go) return {"starter/go/", "starter", "Go", kReservedInGo, true};
  if (options.js) return {"starter/js/", "starter", "JavaScript", kReservedInJavaScript};
  if (options.python) return {"python/tickets/", "tickets", "Python", reserved_module_names()};
  return {"starter/", "starter", "Python", reserved_module_names()};
}

/// Returns the shell command that builds and tests the new project.
std::string project_test_command(const NewOptions& options) {
  if (options.cpp) return "meson setup build && ninja -C build all test";
  if (options.go || options.js) {
    // The tests run $OVID, or else the ovid of PATH.
    const std::string program = own_program_anywhere();
    return (program == "ovid" ? "" : "OVID=" + program + " ") +
           (options.go ? "go test" : "node --test");
  }
  const KindLoader* const loader = loader_of(options.kinds, "python:");
  return (loader ? loader->shell_command() : "python3") + " -m pytest";
}

}  // namespace

void declare_new(CLI::App& command, NewOptions& options) {
  add_text(command, "name", "NAME", options.name, "name of the service and of its new directory")
      .required();
  add_flag(command, "--python", options.python, "an agent in Python, instead of an application");
  add_flag(command, "--cpp", options.cpp, "an agent in C++, built with Meson");
  add_flag(command, "--go", options.go, "an application in Go");
  add_flag(command, "--js", options.js, "an application in JavaScript");
}

std::variant<NewOptions, std::string> new_options_of(const NewOptions& options) {
  const std::string& name = options.name;
  if (std::ranges::count(std::array{options.python, options.cpp, options.go, options.js}, true) > 1)
    return "--python, --cpp, --go and --js exclude each other";
  if (name.empty() || name.front() < 'a' || name.size() > kProjectNameBytesMax ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    return fmt::format(
        "invalid name \"{}\"; expected up to {} lowercase letters, digits and underscores, "
        "beginning with a letter",
        name, kProjectNameBytesMax);
  const ProjectTemplate project = template_for(options);
  if (project.reserved_names.find(" " + name + " ") != std::string_view::npos ||
      (options.js && name.ends_with("_test")))
    return fmt::format("the name {} is reserved in {}", name, project.toolchain);
  return options;
}

int run_new(const NewOptions& options) {
  const std::string& name = options.name;
  create_new_directory(name);
  const ProjectTemplate project = template_for(options);
  for (const ExampleFile& file : example_files()) {
    if (!file.path.starts_with(project.directory)) continue;
    const std::string_view relative = file.path.substr(project.directory.size());
    if (!project.has_subdirectories && relative.find('/') != std::string_view::npos) continue;
    const std::string path = name + "/" + project.renamed(relative, name);
    std::filesystem::create_directories(std::filesystem::path(path).parent_path());
    write_file(path, project.renamed(file.text, name));
    print_result(fmt::format("created {}\n", path));
  }
  print_result(fmt::format("test it: cd {0} && {1}\nthen run it: {2} grid {0}.toml\n", name,
                           project_test_command(options),
                           options.cpp ? "build/" + name : own_program_anywhere()));
  if (!options.cpp && !options.python)
    print_result(
        "and call it: curl localhost:8081/Account/alice/deposit --json '{\"cents\": 500}'\n");
  return 0;
}

}  // namespace ovid::app
