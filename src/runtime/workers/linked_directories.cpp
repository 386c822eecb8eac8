#include "runtime/workers/linked_directories.hpp"

#include <cstdlib>
#include <fstream>
#include <string>
#include <system_error>
#include <vector>

#include "platform/os/dependency_paths.hpp"

namespace ovid::workers {
namespace {

void add_package_links(const std::filesystem::path& directory,
                       std::vector<std::filesystem::path>& links) {
  std::error_code error;
  std::error_code ignored;
  for (std::filesystem::directory_iterator each(directory, error), end; !error && each != end;
       each.increment(error)) {
    if (each->is_symlink(ignored))
      links.push_back(each->path());
    else if (each->path().filename().native().starts_with('@'))
      add_package_links(each->path(), links);
  }
}

/// Only the paths of `use` and `replace` name directories with a go.mod, so this needs no grammar.
void add_go_modules(const std::filesystem::path& file,
                    std::vector<std::filesystem::path>& modules) {
  std::error_code ignored;
  if (!is_regular_file(file, ignored)) return;
  if (file.filename() == "go.mod") modules.push_back(file.parent_path());
  std::ifstream lines(file);
  for (std::string line; std::getline(lines, line);) {
    for (const std::string& word : app::go_mod_words(line))
      if (exists(file.parent_path() / word / "go.mod", ignored))
        modules.push_back(file.parent_path() / word);
  }
}

}  // namespace

std::set<std::filesystem::path> directories_linked_by(const std::filesystem::path& entry) {
  std::vector<std::filesystem::path> links;
  const std::string name = entry.filename();
  if (name == "node_modules") add_package_links(entry, links);
  if (name == "go.mod" || name.ends_with(".work")) add_go_modules(entry, links);
  std::set<std::filesystem::path> directories;
  for (const std::filesystem::path& link : links) {
    std::error_code error;
    const std::filesystem::path target = canonical(link, error);
    // pnpm links every package, but those of third parties lead into another node_modules.
    if (!error && !app::is_in_node_modules(target)) directories.insert(target);
  }
  return directories;
}

std::set<std::filesystem::path> directories_linked_above(const std::filesystem::path& directory) {
  std::set<std::filesystem::path> directories;
  const char* const go_work = std::getenv("GOWORK");
  bool seeks_work = !go_work || *go_work == '\0';
  if (!seeks_work) directories = directories_linked_by(go_work);
  bool seeks_module = true;
  for (std::filesystem::path each = directory; each.has_relative_path();) {
    // Go reads only the nearest file of each name.
    std::error_code ignored;
    seeks_work = seeks_work && !exists(each / "go.work", ignored);
    seeks_module = seeks_module && !exists(each / "go.mod", ignored);
    each = each.parent_path();
    directories.merge(directories_linked_by(each / "node_modules"));
    if (seeks_work) directories.merge(directories_linked_by(each / "go.work"));
    if (seeks_module) directories.merge(directories_linked_by(each / "go.mod"));
  }
  return directories;
}

}  // namespace ovid::workers
