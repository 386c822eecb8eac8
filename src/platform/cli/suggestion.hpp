#pragma once
// Guesses which command or option a misspelt word stands for.

#include <string>
#include <vector>

namespace ovid::app {

/// Returns " (did you mean X?)" for the most similar name, or nothing if none is similar.
std::string suggestion_for(const std::string& typed, const std::vector<std::string>& names);

/// Returns a sentence about the word if it contains a typographic dash, as a command that was
/// copied from a web page may. Otherwise it returns nothing.
std::string dash_mistake(const std::string& word);

}  // namespace ovid::app
