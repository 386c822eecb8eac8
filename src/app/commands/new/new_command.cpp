#include "app/commands/new/new_command.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>

#include "app/commands/new/embedded_files.hpp"
#include "app/commands/new/project_library.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kProjectNameBytesMax = 32;
/// Targets of Meson itself, and of the project.
constexpr std::string_view kReservedTargets =
    " all benchmark clean coverage dispenser_test dist distcheck install phony reconfigure test "
    "uninstall ";
/// The project's directories, and what Go rejects in the path of a module.
constexpr std::string_view kReservedInGo = " aux con entities nul ovid prn third_party vendor ";
/// The project's other module, the library, and a file that `node --test` would run.
constexpr std::string_view kReservedInJavaScript = " entities ovid test ";

constexpr std::string_view kIgnoredInPython = "__pycache__/\n.pytest_cache/\n.venv/\n";

/// A project among the examples, whose name is replaced by that of the new one, also in the
/// commands and in the patterns for git.
struct ProjectTemplate {
  std::string_view directory;
  std::string_view name;
  std::string_view toolchain;
  std::string_view reserved_names;  ///< with a space before and after each
  std::string_view ignored;         ///< the lines of .gitignore that depend on the language
  std::string_view library{};       ///< The template depends on the library at this path.
  std::string_view build{};         ///< the command for `ovid grid --build`
  bool has_subdirectories = true;   ///< Otherwise, they are other projects.

  std::string renamed(std::string_view text, const std::string& new_name) const {
    std::string result(text);
    for (auto at = result.find(name); at != std::string::npos;
         at = result.find(name, at + new_name.size()))
      result.replace(at, name.size(), new_name);
    return result;
  }
};

ProjectTemplate template_for(const NewOptions& options) {
  if (options.cpp) return {"tickets/", "tickets", "Meson", kReservedTargets, "/build/\n"};
  if (options.go)
    return {"starter/go/",
            "starter",
            "Go",
            kReservedInGo,
            "/starter\n",
            "third_party/ovid",
            "CGO_ENABLED=0 go build -trimpath -buildvcs=false -o starter"};
  if (options.js)
    return {"starter/js/",         "starter",         "JavaScript",
            kReservedInJavaScript, "node_modules/\n", "ovid-agents.tgz"};
  if (options.ts)
    return {"starter/ts/",
            "starter",
            "TypeScript",
            kReservedInJavaScript,
            "/dist/\nnode_modules/\n",
            "ovid-agents.tgz",
            "npx tsc"};
  if (options.python)
    return {"python/tickets/", "tickets", "Python", reserved_module_names(), kIgnoredInPython};
  return {"starter/",       "starter", "Python", reserved_module_names(),
          kIgnoredInPython, {},        {},       false};
}

/// Returns the shell command that builds and tests the new project.
std::string project_test_command(const NewOptions& options) {
  if (options.cpp) return "meson setup build && ninja -C build all test";
  const std::string program = own_program_anywhere();
  // These tests run $OVID, or else the ovid of PATH.
  const std::string variable = program == "ovid" ? "" : "OVID=" + program + " ";
  if (options.go) return variable + "go test";
  if (options.js) return variable + "node --test";
  if (options.ts) return "npm install && " + variable + "npm test";
  return program + " test";
}

/// Returns the shell command that runs the new project, in its directory.
std::string project_run_command(const NewOptions& options, const ProjectTemplate& project) {
  const std::string& name = options.name;
  if (options.cpp) return fmt::format("build/{0} grid {0}.toml", name);
  return fmt::format("{} grid {}.toml --watch", own_program_anywhere(), name) +
         (project.build.empty() ? "" : " --build '" + project.renamed(project.build, name) + "'");
}

void write_project(const std::string& name, const ProjectTemplate& project) {
  const auto create = [&name](std::string_view relative, std::string_view text) {
    const std::filesystem::path path = std::filesystem::path(name) / relative;
    std::filesystem::create_directories(path.parent_path());
    write_file(path, text);
    print_result(fmt::format("created {}\n", path.string()));
  };
  create_new_directory(name);
  std::string ignored = project.renamed(project.ignored, name);
  for (const EmbeddedFile& file : example_files()) {
    if (file.path == ".gitignore") ignored += file.text;
    if (!file.path.starts_with(project.directory)) continue;
    const std::string_view relative = file.path.substr(project.directory.size());
    if (!project.has_subdirectories && relative.find('/') != std::string_view::npos) continue;
    create(project.renamed(relative, name), project.renamed(file.text, name));
  }
  create(".gitignore", ignored + fmt::format("\n# Deployments contain private keys and tokens.\n"
                                             "/{0}-kubernetes/\n/{0}-systemd/\n",
                                             name));
  if (project.library.empty()) return;
  install_library(name);
  print_result(fmt::format("created {}/{}, which is Ovid's library\n", name, project.library));
}

}  // namespace

void declare_new(CLI::App& command, NewOptions& options) {
  add_text(command, "name", "NAME", options.name,
           "name of the service and of its new directory; with --update, a project's directory "
           "(default: the current one)");
  add_flag(command, "--python", options.python, "an agent in Python, instead of an application");
  add_flag(command, "--cpp", options.cpp, "an agent in C++, built with Meson");
  add_flag(command, "--go", options.go, "an application in Go");
  add_flag(command, "--js", options.js, "an application in JavaScript");
  add_flag(command, "--ts", options.ts, "an application in TypeScript");
  add_flag(command, "--update", options.update,
           "renew an existing project's Go or JavaScript library");
}

std::variant<NewOptions, std::string> new_options_of(const NewOptions& options) {
  const std::string& name = options.name;
  const std::array modes{options.python, options.cpp, options.go,
                         options.js,     options.ts,  options.update};
  if (std::ranges::count(modes, true) > 1)
    return "--python, --cpp, --go, --js, --ts and --update exclude each other";
  if (options.update) return options;
  if (name.empty()) return "name is required";
  if (name.front() < 'a' || name.size() > kProjectNameBytesMax ||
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
  if (options.update) {
    update_library(options.name);
    return 0;
  }
  const ProjectTemplate project = template_for(options);
  write_project(options.name, project);
  if (options.python || options.cpp)
    print_result(
        fmt::format("{} is an agent: a state machine that exchanges messages, as in a protocol\n"
                    "for a Python application with entities, workflows and HTTP, run `{} new NAME` "
                    "without {}\n",
                    options.name, own_program_anywhere(), options.cpp ? "--cpp" : "--python"));
  print_result(fmt::format("test it: cd {} && {}\nthen run it: {}\n", options.name,
                           project_test_command(options), project_run_command(options, project)));
  if (!options.cpp && !options.python)
    print_result(
        "and call it: curl localhost:8081/Account/alice/deposit --json '{\"cents\": 500}'\n");
  if (!options.cpp)
    print_result("--watch restarts it after each edit; add --fresh to start from empty data\n");
  return 0;
}

}  // namespace ovid::app
