#pragma once

// Changes single values in the text of a TOML file, and keeps its comments and formatting.

#include <string>
#include <vector>

namespace ovid::app {

/// The keys that lead from the root to a value.
using TomlPath = std::vector<std::string>;

/// A TOML string.
std::string toml_string(const std::string& text);
/// A TOML array of strings.
std::string toml_array(const std::vector<std::string>& texts);

/// Sets `key` to `value`, which is TOML, in the table that contains `sibling`. A new key follows
/// that sibling. If a string stands for the table, it becomes the sibling in a new inline table.
/// Throws base::CannotStart.
void set_toml_value(std::string& text, const TomlPath& sibling, const std::string& key,
                    const std::string& value);

/// Like set_toml_value() with an array, but extends an array that exists by the last of `items`.
void append_toml_item(std::string& text, const TomlPath& sibling, const std::string& key,
                      const std::vector<std::string>& items);

}  // namespace ovid::app
