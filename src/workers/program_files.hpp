#pragma once

// The files and packages of a worker's program, which it lists in its reply to `hello`.

#include <filesystem>
#include <map>
#include <string>

#include <nlohmann/json.hpp>

#include "config/kind_loader.hpp"

namespace ovid::workers {

/// Returns the present contents of those files that are below the directory, by relative path.
/// There are none if the program itself is elsewhere.
std::map<std::string, std::string> program_files(const std::filesystem::path& directory,
                                                 const std::filesystem::path& program,
                                                 const nlohmann::json& hello);

app::Dependencies program_dependencies(const std::filesystem::path& directory,
                                       const nlohmann::json& hello);

}  // namespace ovid::workers
