#include "platform/os/dependency_paths.hpp"

#include <algorithm>
#include <cstdlib>
#include <iomanip>
#include <sstream>
#include <system_error>

#include <fnmatch.h>

namespace ovid::app {

std::optional<std::filesystem::path> npm_local_path(std::string specifier) {
  const auto matches = [&](const char* pattern) {
    return fnmatch(pattern, specifier.c_str(), FNM_CASEFOLD) == 0;
  };
  if (matches("file:*")) {
    specifier.erase(0, specifier.find(':') + 1);
  } else if (!matches("[./]*") && !matches("~/*")) {
    const std::string name = specifier.substr(0, specifier.find('#'));
    const bool is_github_shorthand = std::ranges::count(name, '/') == 1 && !name.ends_with('/') &&
                                     name.find_first_of("@ ") == name.npos;
    if (is_github_shorthand || matches("*:*") ||
        !(matches("*/*") || matches("*.tgz") || matches("*.tar.gz") || matches("*.tar")))
      return std::nullopt;
  }
  // npm ignores the slashes before these prefixes, as in "file://../a.tgz".
  for (const char* prefix : {"./", "../", "~/"})
    if (const auto at = specifier.find(prefix);
        at != specifier.npos && at == specifier.find_first_not_of('/'))
      specifier.erase(0, at);
  if (const char* const home = std::getenv("HOME"); matches("~/*"))
    specifier.replace(0, 1, home ? home : "/~");
  return std::filesystem::path(specifier).lexically_normal();
}

bool is_in_node_modules(const std::filesystem::path& path) {
  return std::find(path.begin(), path.end(), "node_modules") != path.end();
}

std::filesystem::path find_upwards(const std::filesystem::path& from, const std::string& name) {
  std::error_code ignored;
  return find_upwards(from, name, [&](const auto& each) { return exists(each, ignored); });
}

std::vector<std::string> go_mod_words(const std::string& line) {
  std::vector<std::string> words;
  std::istringstream stream(line.substr(0, line.find("//")));
  for (std::string word; stream >> std::quoted(word);) words.push_back(word);
  return words;
}

}  // namespace ovid::app
