#include "platform/os/program_hash.hpp"

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <span>
#include <string>

#include <link.h>

#include "core/base/text_hash.hpp"

namespace ovid::app {
namespace {

/// Reads the file and not the memory, which would make all of the program resident.
void hash_segment(std::ifstream& file, const ElfW(Phdr) & segment, std::uint32_t& hash) {
  std::string block;
  file.seekg(static_cast<std::streamoff>(segment.p_offset));
  for (std::size_t left = segment.p_filesz; left > 0; left -= block.size()) {
    block.resize(std::min(left, std::size_t{64} << 10));
    if (!file.read(block.data(), std::ssize(block))) return;
    hash = static_cast<std::uint32_t>(base::text_hash(block, hash));
  }
}

int hash_object(dl_phdr_info* object, std::size_t /*size*/, void* hash) {
  const std::span segments(object->dlpi_phdr, object->dlpi_phnum);
  const auto here = reinterpret_cast<std::uintptr_t>(&hash_object) - object->dlpi_addr;
  const bool is_executable = *object->dlpi_name == '\0';
  const bool has_ovid = std::ranges::any_of(segments, [&](const auto& each) {
    return each.p_type == PT_LOAD && here - each.p_vaddr < each.p_memsz;
  });
  if (!is_executable && !has_ovid) return 0;
  std::ifstream file(is_executable ? "/proc/self/exe" : object->dlpi_name, std::ios::binary);
  for (const auto& each : segments)
    if (each.p_type == PT_LOAD) hash_segment(file, each, *static_cast<std::uint32_t*>(hash));
  return 0;
}

}  // namespace

std::uint32_t program_hash() {
  std::uint32_t hash = 0;
  dl_iterate_phdr(hash_object, &hash);
  return hash;
}

}  // namespace ovid::app
