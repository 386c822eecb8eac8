#pragma once
// Spells command lines so that the user can paste them into the shell that started this program.

#include <string>
#include <string_view>

namespace ovid::app {

/// Quotes the text, if necessary, in a way that both a shell and std::quoted understand.
std::string shell_word(const std::string& text);

/// The shell word that starts a program: its name if PATH leads to it, and otherwise its path.
std::string program_word(const std::string& path);

/// The shell word that starts this program in the current directory.
std::string own_program();
/// The shell word that starts this program in any directory.
std::string own_program_anywhere();

/// Replaces the first word of a command line, such as "ovid sim --seeds 7", with own_program().
std::string pasteable(std::string_view command);

}  // namespace ovid::app
