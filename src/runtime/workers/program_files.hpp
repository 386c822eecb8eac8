#pragma once

// The files and packages of a worker's program, which it lists in its reply to `hello`.

#include <filesystem>

#include "replication/config/kind_loader.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::workers {

/// Reads the files now. All paths are absolute unless the program is named relative to `directory`
/// and lies below it.
app::ProgramFiles program_files(const std::filesystem::path& directory,
                                const WorkerApplication& program);

}  // namespace ovid::workers
