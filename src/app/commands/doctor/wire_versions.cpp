#include "app/commands/doctor/wire_versions.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <fstream>
#include <string>

#include <fmt/format.h>
#include <sys/stat.h>

#include "core/wire/envelope.hpp"

namespace ovid::app {
namespace {

/// Every program that is linked with this code has it in its file once, because it is also what is
/// searched for.
struct Mark {
  std::array<char, 30> name;
  std::uint16_t version;
};
constinit const Mark kMark{{"This Ovid speaks wire version"}, wire::kVersion};

}  // namespace

int wire_version_in(std::string_view program) {
  // The compiler must not know which text that is: it would leave the mark out of the program.
  const char* const volatile name = kMark.name.data();
  const std::size_t at = program.find(std::string_view(name, kMark.name.size()));
  if (at == std::string_view::npos || program.size() - at < sizeof(Mark)) return 0;
  std::uint16_t version = 0;
  std::memcpy(&version, program.data() + at + offsetof(Mark, version), sizeof version);
  return version;
}

namespace {

/// Reads no more of the file than it must: with debug information it is large.
int wire_version_in_file(const std::string& path) {
  constexpr std::size_t kPieceBytes = std::size_t{1} << 20;
  std::ifstream file(path, std::ios::binary);
  std::string piece(kPieceBytes, '\0');
  std::string seen;  // the last piece, and the end of the one before
  while (file) {
    file.read(piece.data(), static_cast<std::streamsize>(piece.size()));
    seen.erase(0, seen.size() - std::min(seen.size(), sizeof(Mark) - 1));
    seen.append(piece, 0, static_cast<std::size_t>(file.gcount()));
    if (const int version = wire_version_in(seen); version != 0) return version;
  }
  return 0;
}

}  // namespace

int WireVersions::of(int process) {
  // This link leads to the file even if it was replaced or deleted.
  const std::string path = fmt::format("/proc/{}/exe", process);
  struct stat file {};
  if (stat(path.c_str(), &file) != 0) return 0;
  const auto [known, is_new] = known_.try_emplace({file.st_dev, file.st_ino}, 0);
  if (is_new) known->second = wire_version_in_file(path);
  return known->second;
}

}  // namespace ovid::app
