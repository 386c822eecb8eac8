#include "bench/folder.hpp"

#include <filesystem>
#include <system_error>

#include "bench/child.hpp"

namespace ovid::bench {

Folder::Folder(const std::string& in) try : TemporaryDirectory(in + "/ovid-bench-") {
} catch (const std::system_error&) {
  throw BenchError("cannot create a directory in " + in);
}

std::string Folder::make(const std::string& name) const {
  std::string made = path() + "/" + name;
  std::filesystem::create_directory(made);
  return made;
}

}  // namespace ovid::bench
