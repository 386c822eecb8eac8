#pragma once
// Why a store cannot be used.

#include <cstdint>
#include <string>
#include <string_view>

namespace ovid::store {

/// One line for people, with file and offset where there is one. The folder is for the driver to
/// add. docs/operating/restore.md explains each of these lines.
struct Refusal {
  std::string why;
  bool is_damage = true;  ///< false if the store is intact, but not for this node or program
  bool operator==(const Refusal&) const = default;
};

/// "0000000002.log is damaged at byte 4096".
Refusal damage(std::string_view file, std::uint64_t offset);

}  // namespace ovid::store
