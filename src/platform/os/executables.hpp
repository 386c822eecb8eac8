#pragma once
// Inspects the file of a user's program before it is started.

#include <string>

namespace ovid::app {

bool is_elf_file(const std::string& path);
/// Returns the absolute path by which to start a program. As in Maelstrom, symbolic links are
/// resolved, so that a script finds the files beside it. A link to a binary keeps its name, by
/// which Python, for example, finds its virtual environment.
std::string resolve_program(const std::string& path);
/// Returns whether the kernel cannot execute this file, so that /bin/sh runs it, as in Maelstrom.
bool needs_shell(const std::string& path);
/// Returns why the file cannot be executed, such as "is not a file", or an empty string if no
/// reason is known.
std::string obstacle_to_running(const std::string& path);

}  // namespace ovid::app
