#include "workers/code_files.hpp"

#include <filesystem>
#include <utility>

#include "config/kind_loader.hpp"
#include "core/base/cannot_start.hpp"
#include "entities/application.hpp"
#include "os/files.hpp"
#include "workers/worker_application.hpp"

namespace ovid::workers {

CodeFiles code_files_of(const app::AgentKinds& kinds, const std::string& type) try {
  app::KindLoader* const loader = app::loader_of(kinds, type);
  if (const auto* source = dynamic_cast<const CodeFileSource*>(loader))
    return source->loaded_files(type);
  if (!loader || !type.starts_with(kWorkerPrefix)) return {};
  const std::string program = loader->load(type).application->worker().command.back();
  const std::filesystem::path name = type.substr(type.find(':') + 1);
  std::filesystem::path directory = program;
  for ([[maybe_unused]] const auto& part : name.lexically_normal())
    directory = directory.parent_path();
  CodeFiles files;
  for (auto& [path, contents] : loader->application_files(type))
    files.emplace(directory / path, std::move(contents));
  // The loader does not list a program that is outside the directory of the service file.
  if (std::string bytes; files.empty() && app::read_file(program, bytes).empty())
    files.emplace(program, std::move(bytes));
  return files;
} catch (const base::CannotStart&) {
  return {};
}

}  // namespace ovid::workers
