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

/// Like set_toml_value() with an array, but extends an array that exists, with whose strings
/// `items` must start.
void extend_toml_array(std::string& text, const TomlPath& sibling, const std::string& key,
                       const std::vector<std::string>& items);

/// Reduces an array of strings to `item`, which is one of them. It stays an array if it has
/// comments.
void reduce_toml_array(std::string& text, const TomlPath& sibling, const std::string& key,
                       const std::string& item);

}  // namespace ovid::app
