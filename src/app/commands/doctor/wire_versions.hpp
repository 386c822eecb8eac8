#pragma once
// Which wire version the program of a running process speaks. It is read from the program's file:
// a mesh port never answers, and doctor runs no program that it has found.

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

namespace ovid::app {

/// The version in the bytes of a program that is linked with this code; 0 if there is none.
int wire_version_in(std::string_view program);

/// Reads each file once.
class WireVersions {
 public:
  /// 0 if it is not known: the process has ended, or its program is older than this code.
  int of(int process);

 private:
  std::map<std::pair<std::uint64_t, std::uint64_t>, int> known_;  ///< by device and inode
};

}  // namespace ovid::app
