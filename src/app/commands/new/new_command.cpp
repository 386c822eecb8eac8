#include "app/commands/new/new_command.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "app/commands/new/embedded_files.hpp"
#include "app/commands/new/project_library.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/invocation.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kProjectNameBytesMax = 32;
/// Targets of Meson itself, and of the project.
constexpr std::string_view kReservedTargets =
    " all benchmark clean clean-ctlist clean-gcda clean-gcno coverage coverage-html coverage-text "
    "coverage-xml dispenser_test dist distcheck install phony reconfigure scan-build test "
    "uninstall ";
/// The project's directories, and what Go rejects in the path of a module.
constexpr std::string_view kReservedInGo = " aux con entities nul ovid prn third_party vendor ";
/// The project's other modules, the library, and a file that `node --test` would run.
constexpr std::string_view kReservedInJavaScript =
    " entities invoice-workflow ovid ovid-agents test ";

constexpr std::string_view kIgnoredInPython = "__pycache__/\n.pytest_cache/\n.venv/\n";

/// Returns the name of a project's Python module.
std::string module_name(std::string name) {
  std::ranges::replace(name, '-', '_');
  return name;
}

/// A project among the examples, whose name is replaced by that of the new one, also in the
/// commands, in the README and in the patterns for git.
struct ProjectTemplate {
  std::string_view directory;
  std::string_view name = "starter";
  std::string_view toolchain;
  std::string_view reserved_names;  ///< with a space before and after each
  std::string_view ignored;         ///< the lines of .gitignore that depend on the language
  std::string_view library{};       ///< The template depends on the library at this path.
  std::string_view build{};         ///< the command for `ovid grid --build`
  std::string_view page{};          ///< the language's first page in the manual; none for an agent
  std::string_view files{};         ///< the README's rows about the source files
  bool has_subdirectories = true;   ///< Otherwise, they are other projects.

  bool is_application() const { return !page.empty(); }

  std::string renamed(std::string_view text, const std::string& new_name) const {
    std::string result;
    for (auto at = text.find(name); at != std::string_view::npos; at = text.find(name)) {
      result += text.substr(0, at);
      text.remove_prefix(at + name.size());
      const bool is_module =
          text.starts_with(".py") || result.ends_with("python:") || result.ends_with("\nfrom ");
      result += is_module ? module_name(new_name) : new_name;
    }
    return result.append(text);
  }
};

ProjectTemplate template_for(const NewOptions& options) {
  if (options.cpp) return {"tickets/", "tickets", "Meson", kReservedTargets, "/build/\n"};
  if (options.python)
    return {"python/tickets/", "tickets", "Python", reserved_module_names(), kIgnoredInPython};
  if (options.go)
    return {.directory = "starter/go/",
            .toolchain = "Go",
            .reserved_names = kReservedInGo,
            .ignored = "/starter\n",
            .library = "third_party/ovid",
            .build = "CGO_ENABLED=0 go build -trimpath -buildvcs=false -o starter",
            .page = "go.md",
            .files =
                "| `entities/account.go` | the entity |\n"
                "| `entities/invoice.go` | the workflow |\n"
                "| `entities/checks.go` | a check, and a story of calls for the tests |\n"
                "| `main.go`, `main_test.go` | the program, and its tests |\n"};
  if (options.js)
    return {.directory = "starter/js/",
            .toolchain = "JavaScript",
            .reserved_names = kReservedInJavaScript,
            .ignored = "node_modules/\n",
            .library = "ovid-agents.tgz",
            .page = "javascript.md",
            .files =
                "| `entities.mjs` | the entity |\n"
                "| `invoice-workflow.mjs` | the workflow |\n"
                "| `starter.mjs` | the program, a check, and a story of calls for the tests |\n"
                "| `starter.test.mjs` | the tests |\n"};
  if (options.ts)
    return {.directory = "starter/ts/",
            .toolchain = "TypeScript",
            .reserved_names = kReservedInJavaScript,
            .ignored = "/dist/\nnode_modules/\n",
            .library = "ovid-agents.tgz",
            .build = "npx tsc",
            .page = "javascript.md",
            .files =
                "| `src/entities.ts` | the entity |\n"
                "| `src/invoice-workflow.ts` | the workflow |\n"
                "| `src/starter.ts` | the program, a check, and a story of calls for the tests |\n"
                "| `src/starter.test.ts` | the tests |\n"};
  return {.directory = "starter/",
          .toolchain = "Python",
          .reserved_names = reserved_module_names(),
          .ignored = kIgnoredInPython,
          .page = "python.md",
          .files =
              "| `starter.py` | the entity, the workflow, a check, and a story of calls for the "
              "tests |\n"
              "| `test_starter.py` | the tests |\n",
          .has_subdirectories = false};
}

bool is_reserved(const NewOptions& options, const ProjectTemplate& project) {
  const std::string& name = options.name;
  if (options.cpp && name.starts_with("meson-")) return true;
  // `node --test` would run the program as a test.
  if (options.js && (module_name(name).ends_with("_test") || name.starts_with("test-")))
    return true;
  const std::string listed = project.toolchain == "Python" ? module_name(name) : name;
  return project.reserved_names.contains(" " + listed + " ");
}

/// Returns the shell command that builds and tests the new project. `program` runs Ovid.
std::string project_test_command(const NewOptions& options, const std::string& program) {
  if (options.cpp) return "meson setup build && ninja -C build all test";
  // These tests run $OVID, or else the ovid of PATH.
  const std::string variable = program == "ovid" ? "" : "OVID=" + program + " ";
  if (options.go) return variable + "go test";
  if (options.js) return variable + "node --test";
  if (options.ts) return "npm install && " + variable + "npm test";
  return program + " test";
}

/// Returns the shell command that runs the new project, in its directory.
std::string project_run_command(const NewOptions& options, const ProjectTemplate& project,
                                const std::string& program) {
  const std::string& name = options.name;
  if (options.cpp) return fmt::format("build/{0} grid {0}.toml", name);
  return fmt::format("{} grid {}.toml --watch", program, name) +
         (project.build.empty() ? "" : " --build '" + project.renamed(project.build, name) + "'");
}

/// The README is shared with others, so it has no path of this program.
std::string project_readme(const NewOptions& options, const ProjectTemplate& project) {
  const auto renamed = [&](std::string_view text) { return project.renamed(text, options.name); };
  std::string files = renamed(project.files);
  if (!project.library.empty())
    files += fmt::format("| `{}` | Ovid's library, which `ovid new --update` renews |\n",
                         project.library);
  const std::pair<std::string_view, std::string> values[] = {
      {"@LANGUAGE@", std::string(project.toolchain)},
      {"@FILES@", files},
      {"@TEST@", project_test_command(options, "ovid")},
      {"@BUILD@", project.build.empty() ? "" : renamed(project.build) + " && "},
      {"@RUN@", project_run_command(options, project, "ovid")},
      {"@PAGE@", std::string(project.page)}};
  std::string text = renamed(readme_template());
  for (const auto& [variable, value] : values)
    text.replace(text.find(variable), variable.size(), value);
  return text;
}

void write_project(const NewOptions& options, const ProjectTemplate& project) {
  const std::string& name = options.name;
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
  if (project.is_application()) create("README.md", project_readme(options, project));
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
  if (name.front() < 'a' || name.back() == '-' || name.size() > kProjectNameBytesMax ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") != std::string::npos)
    return fmt::format(
        "invalid name \"{}\"; expected up to {} lowercase letters, digits, hyphens and "
        "underscores, beginning with a letter and not ending with a hyphen",
        base::shown(name), kProjectNameBytesMax);
  const ProjectTemplate project = template_for(options);
  if (is_reserved(options, project))
    return fmt::format("the name {} is reserved in {}", name, project.toolchain);
  return options;
}

int run_new(const NewOptions& options) {
  if (options.update) {
    update_library(options.name);
    return 0;
  }
  const ProjectTemplate project = template_for(options);
  const std::string program = own_program_anywhere();
  write_project(options, project);
  if (!project.is_application())
    print_result(
        fmt::format("{} is an agent: a state machine that exchanges messages, as in a protocol\n"
                    "for a Python application with entities, workflows and HTTP, run `{} new NAME` "
                    "without {}\n",
                    options.name, program, options.cpp ? "--cpp" : "--python"));
  print_result(fmt::format("test it: cd {} && {}\nthen run it: {}\n", options.name,
                           project_test_command(options, program),
                           project_run_command(options, project, program)));
  if (project.is_application())
    print_result(
        "and call it: curl localhost:8081/Account/alice/deposit --json '{\"cents\": 500}'\n");
  if (!options.cpp)
    print_result("--watch restarts it after each edit; add --fresh to start from empty data\n");
  if (project.is_application())
    print_result(fmt::format("{}/README.md says how to start its workflow, Invoice, and watch it\n",
                             options.name));
  return 0;
}

}  // namespace ovid::app
