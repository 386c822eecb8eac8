#include "platform/os/executables.hpp"

#include <array>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <string_view>
#include <system_error>

#include <unistd.h>

#include "platform/os/source_files.hpp"

namespace ovid::app {
namespace {

constexpr std::string_view kElfMagic = "\177ELF";

/// Returns the start of a file's first line, or nothing if the file cannot be read.
std::optional<std::string> first_line_of(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return std::nullopt;
  std::ifstream file(path);
  if (!file) return std::nullopt;
  std::array<char, 256> start{};
  file.get(start.data(), start.size());
  return std::string(start.data(), static_cast<std::size_t>(file.gcount()));
}

}  // namespace

bool is_elf_file(const std::string& path) {
  return first_line_of(path).value_or("").starts_with(kElfMagic);
}

std::string resolve_program(const std::string& path) {
  std::error_code error;
  const std::string absolute = std::filesystem::absolute(path);
  const std::string canonical = std::filesystem::weakly_canonical(absolute, error);
  return error || is_elf_file(absolute) ? absolute : canonical;
}

bool needs_shell(const std::string& path) {
  const auto line = first_line_of(path);
  return line && !line->starts_with(kElfMagic) && !line->starts_with("#!");
}

std::string obstacle_to_running(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error))
    return "is a directory; name a compiled program, or the main script";
  if (!std::filesystem::is_regular_file(path, error))
    return error ? "cannot be opened: " + error.message() : "is not a file";
  if (access(path.c_str(), X_OK) != 0) {
    if (is_compiled_source(path) && needs_shell(path))
      return "is source code; compile it, and name the result";
    if (is_source_file(path) && needs_shell(path))
      return "is not executable; name its interpreter in a #! line, and run chmod +x on it";
    return "is not executable; run chmod +x on it";
  }
  const std::string line = first_line_of(path).value_or("");
  if (line.starts_with(kElfMagic)) return {};
  if (line.find('\0') != std::string::npos)
    return "is neither a Linux executable nor a script; was it built for another system?";
  if (!line.starts_with("#!")) return {};
  if (line.ends_with('\r'))
    return "has Windows line ends (CR LF) in its first line; save it with LF, or run dos2unix on "
           "it";
  std::string interpreter;
  std::istringstream(line.substr(2)) >> interpreter;
  return access(interpreter.c_str(), X_OK) == 0 ? ""
                                                : "needs the missing interpreter " + interpreter;
}

}  // namespace ovid::app
