#include "bench/folder.hpp"

#include <filesystem>
#include <system_error>

#include <stdlib.h>

#include "bench/child.hpp"

namespace ovid::bench {

Folder::Folder(const std::string& in) : path_(in + "/ovid-bench-XXXXXX") {
  if (!mkdtemp(path_.data())) throw BenchError("cannot create a directory in " + in);
}

Folder::~Folder() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

std::string Folder::make(const std::string& name) const {
  std::string made = path_ + "/" + name;
  std::filesystem::create_directory(made);
  return made;
}

}  // namespace ovid::bench
