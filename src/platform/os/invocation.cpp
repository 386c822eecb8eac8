#include "platform/os/invocation.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "platform/os/child_process.hpp"

namespace ovid::app {

std::string shell_word(const std::string& text) {
  if (!text.empty() && text.find_first_of(" \t\n\"\\$`'&|;<>()[]{}*?#~") == std::string::npos)
    return text;
  std::string word = "\"";
  for (const char each : text) {
    if (each == '"' || each == '\\' || each == '$' || each == '`') word += '\\';
    word += each;
  }
  return word + '"';
}

std::string program_word(const std::string& path) {
  const std::filesystem::path name = std::filesystem::path(path).filename();
  const std::filesystem::path found = program_in_path(name);
  std::error_code ignored;
  // The directories are compared, because a virtual environment's Python is a link to another.
  const bool is_found = !found.empty() && std::filesystem::equivalent(
                                              found.parent_path(),
                                              std::filesystem::path(path).parent_path(), ignored);
  return shell_word(is_found ? name.string() : path);
}

std::string own_program() {
  return program_word(program_invocation_name);
}

std::string own_program_anywhere() {
  const std::filesystem::path path = program_invocation_name;
  return program_word(path.has_parent_path() ? std::filesystem::absolute(path) : path);
}

std::string pasteable(std::string_view command) {
  return own_program().append(command.substr(std::min(command.find(' '), command.size())));
}

}  // namespace ovid::app
