#include "app/commands/deploy/setup_plan.hpp"

#include <algorithm>
#include <filesystem>
#include <initializer_list>
#include <iterator>
#include <span>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "platform/os/dependency_paths.hpp"

namespace ovid::app {
namespace {

using SetupWords = std::span<const std::string>;

bool is_listed(const std::string& word, std::initializer_list<std::string_view> list) {
  return std::ranges::find(list, word) != list.end();
}

/// Splits at white space, and between an option and its value. Drops a comment.
std::vector<std::string> setup_words(const std::string& line) {
  std::vector<std::string> words;
  std::istringstream stream(line);
  for (std::string word; stream >> word && !word.starts_with('#');) {
    std::erase_if(word, [](char c) { return c == '"' || c == '\''; });
    if (const auto equals = word.find('='); word.starts_with("--") && equals != word.npos)
      words.insert(words.end(), {word.substr(0, equals), word.substr(equals + 1)});
    else if (word.size() > 2 && is_listed(word.substr(0, 2), {"-r", "-c", "-f", "-i"}))
      words.insert(words.end(), {word.substr(0, 2), word.substr(2)});
    else if (word != "\\")
      words.push_back(word);
  }
  return words;
}

/// Each `add` function returns false if it cannot tell what the command reads or writes.
class InstallCommands {
 public:
  explicit InstallCommands(const DeployedFiles& release) : release_(release) {}

  const SetupPlan& plan() const { return plan_; }
  bool is_activated() const { return is_activated_; }

  bool add(const std::string& command) {
    if (!is_plain(command)) return false;
    const std::vector<std::string> all = setup_words(command);
    if (all.size() < 2) return all.empty();
    const Path program = Path(all[0]).lexically_normal();
    SetupWords words = SetupWords(all).subspan(1);
    if (program == "npm") return add_npm(words);
    if (program == "." && Path(words[0]).lexically_normal() == ".venv/bin/activate") {
      is_activated_ = true;
      return true;
    }
    std::string tool = program.filename();
    if (tool.starts_with("python") && words.size() > 2 && words[0] == "-m") {
      tool = words[1];
      words = words.subspan(2);
    }
    if (tool == "venv") return add_venv(all[0], words);
    return (program.has_parent_path() ? program.parent_path() == ".venv/bin" : is_activated_) &&
           is_listed(tool, {"pip", "pip3"}) && words[0] == "install" &&
           add_pip(words.subspan(1), {});
  }

 private:
  using Path = std::filesystem::path;

  /// Returns whether the shell only splits the command and removes its quotation marks.
  static bool is_plain(const std::string& command) {
    char quote = 0;
    for (const char c : command) {
      if (std::string_view(quote == 0 ? "$`\\#&|<>()*?~" : "$`\\# ").find(c) != std::string::npos)
        return false;
      if (c == quote)
        quote = 0;
      else if (quote == 0 && (c == '"' || c == '\''))
        quote = c;
    }
    return quote == 0;
  }

  bool add_venv(const std::string& python, SetupWords words) {
    plan_.interpreters.insert(python);
    plan_.outputs.insert(".venv");
    // With the system's packages in sight, pip's result depends on them too.
    return (python.starts_with('/') || python.find('/') == python.npos) &&
           std::ranges::all_of(words, [](const std::string& word) {
             return is_listed(word, {".venv", "./.venv", "--clear", "--copies", "--symlinks",
                                     "--upgrade-deps", "--without-pip"});
           });
  }

  /// Adds a file of the release, or all files of a directory.
  bool add_files(const Path& path) {
    const std::string prefix = (path / "").lexically_normal();
    bool is_found = false;
    for (const auto& [name, contents] : release_) {
      if (prefix != "./" && !(name + "/").starts_with(prefix)) continue;
      plan_.inputs.insert(name);
      is_found = true;
    }
    return is_found;
  }

  /// The words are from the command line, or from a requirements file in `directory`.
  bool add_pip(SetupWords words, const Path& directory) {
    for (std::size_t at = 0; at < words.size(); ++at) {
      const std::string& word = words[at];
      const auto value = [&] { return ++at < words.size() ? words[at] : std::string(); };
      if (is_listed(word, {"-r", "--requirement", "-c", "--constraint"})) {
        if (!add_requirements((directory / value()).lexically_normal())) return false;
      } else if (is_listed(word, {"-f", "--find-links"})) {
        if (!add_links(value(), directory)) return false;
      } else if (is_listed(word, {"-i", "--index-url", "--extra-index-url"})) {
        if (!is_remote(value())) return false;
      } else if (is_listed(word, {"--hash", "--only-binary", "--no-binary", "--trusted-host",
                                  "--timeout", "--retries", "--proxy", "--cert"})) {
        ++at;
      } else if (!is_pip_flag(word) && !add_package(word)) {
        return false;
      }
    }
    return true;
  }

  static bool is_pip_flag(const std::string& word) {
    return word.starts_with("--no-") ||
           is_listed(word, {"-q", "-qq", "--quiet", "-v", "--verbose", "-U", "--upgrade", "--pre",
                            "--prefer-binary", "--require-hashes", "--disable-pip-version-check"});
  }

  static bool is_remote(const std::string& word) {
    return word.find("://") != word.npos && word.find("file:") == word.npos;
  }

  /// pip looks beside the requirements file first. A directory of the host counts as an index.
  bool add_links(const std::string& place, const Path& directory) {
    return !place.ends_with(".html") && (is_remote(place) || place.starts_with('/') ||
                                         add_files(directory / place) || add_files(place));
  }

  /// The build of a local directory may read and write any file, unlike that of an archive.
  bool add_package(const std::string& word) {
    if (word.starts_with('-')) return false;
    if (is_remote(word)) return true;
    std::string path = word.substr(0, word.find_first_of("[;"));
    if (path.starts_with("file:")) path.erase(0, path.find(':') + 1);
    if (release_.contains(Path(path).lexically_normal())) return add_files(path);
    return !word.starts_with('.') && word.find_first_of("/:$") == word.npos &&
           !is_listed(Path(path).extension(), {".whl", ".gz", ".zip"});
  }

  bool add_requirements(const Path& path) {
    const auto file = release_.find(path);
    // pip also reads UTF-16, which has NUL bytes.
    if (file == release_.end() || file->second.find('\0') != std::string::npos) return false;
    if (!requirements_.insert(path).second) return true;
    plan_.inputs.insert(path);
    std::vector<std::string> words;
    std::istringstream lines(file->second.substr(file->second.starts_with("\xef\xbb\xbf") ? 3 : 0));
    for (std::string line; std::getline(lines, line);)
      std::ranges::move(setup_words(line), std::back_inserter(words));
    return add_pip(words, path.parent_path());
  }

  static bool is_npm_option(const std::string& word) {
    return word.starts_with("--no-") ||
           is_listed(word, {"--omit", "--include", "--only", "dev", "optional", "peer",
                            "production", "--production", "--ignore-scripts", "--offline",
                            "--prefer-offline", "--legacy-peer-deps", "--install-links", "true",
                            "false", "--workspaces", "--quiet", "--silent", "--registry"}) ||
           is_remote(word);
  }

  bool add_npm(SetupWords words) {
    if (!is_listed(words[0], {"ci", "install", "i"}) || !release_.contains("package.json") ||
        !std::ranges::all_of(words.subspan(1), is_npm_option))
      return false;
    plan_.interpreters.insert({"node", "npm"});
    plan_.outputs.insert("*node_modules");
    // The install script of a dependency may generate code from a data file, such as a schema.
    const auto lock = release_.find("package-lock.json");
    const bool reads_data =
        lock == release_.end() || lock->second.find("\"hasInstallScript\"") != std::string::npos;
    for (const auto& [name, contents] : release_) {
      if (words[0] == "ci" && name.starts_with("node_modules/")) continue;  // npm deletes these.
      const Path path = name;
      if (path.filename() == "binding.gyp" ||
          (path.filename() == "package.json" && !add_manifest(path, contents)))
        return false;
      if (is_listed(path.filename(), {"package-lock.json", "npm-shrinkwrap.json", ".npmrc"}) ||
          name.find("node_modules/") != name.npos ||
          (reads_data && !is_listed(path.extension(), {".js", ".mjs", ".cjs", ".ts", ".map"})))
        plan_.inputs.insert(name);
    }
    return true;
  }

  bool add_manifest(const Path& path, const std::string& text) {
    plan_.inputs.insert(path);
    auto manifest = nlohmann::json::parse(text, nullptr, false);
    // npm changes the mode of a linked package's programs, which lie outside node_modules.
    if (!manifest.is_object() || (path.has_parent_path() && manifest.contains("bin"))) return false;
    for (const char* script : {"preinstall", "install", "postinstall", "prepublish", "preprepare",
                               "prepare", "postprepare", "dependencies"})
      if (manifest["scripts"].contains(script)) return false;
    for (const char* section : {"dependencies", "devDependencies", "optionalDependencies",
                                "peerDependencies", "overrides"})
      for (const nlohmann::json& each : manifest[section].flatten()) {
        const auto local = npm_local_path(each.is_string() ? each.get<std::string>() : "");
        if (local && !add_files(path.parent_path() / *local) &&
            (local->is_absolute() || local->native().starts_with("..")))
          return false;
      }
    return true;
  }

  const DeployedFiles& release_;
  SetupPlan plan_;
  std::set<std::string> requirements_;  // The files that have been read.
  bool is_activated_ = false;
};

}  // namespace

SetupPlan plan_setup(const std::string& setup, const DeployedFiles& release) {
  SetupPlan plan{.rest = setup};
  // An alternative may handle the failure of any command before it.
  if (setup.find("||") != setup.npos) return plan;
  InstallCommands commands(release);
  std::string install;
  for (std::size_t begin = 0; begin < setup.size();) {
    const std::size_t end =
        std::min({setup.find("&&", begin), setup.find_first_of(";\n", begin), setup.size()});
    const std::string command = setup.substr(begin, end - begin);
    if (!commands.add(command)) break;
    install += command + "\n";
    begin = std::min(setup.find_first_not_of("&; \t\n", end), setup.size());
    if (commands.plan().interpreters.empty()) continue;
    plan = commands.plan();
    plan.install = install;
    plan.rest = setup.substr(begin);
    if (commands.is_activated() && !plan.rest.empty())
      plan.rest.insert(0, ". .venv/bin/activate\n");
  }
  return plan;
}

}  // namespace ovid::app
