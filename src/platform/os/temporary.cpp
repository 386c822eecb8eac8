#include "platform/os/temporary.hpp"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <fcntl.h>

namespace ovid::app {

UniqueFile create_unique_file(const std::string& prefix) {
  UniqueFile file{prefix + "XXXXXX", {}};
  file.descriptor = disk::Descriptor(mkostemp(file.path.data(), O_CLOEXEC));
  return file;
}

std::string create_unique_directory(const std::string& prefix) {
  std::string path = prefix + "XXXXXX";
  if (!mkdtemp(path.data())) throw std::system_error(errno, std::generic_category(), path);
  return path;
}

TemporaryDirectory::~TemporaryDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace ovid::app
