#pragma once

// The memory of a Lua state. Lua hashes tables and functions by the low 32 bits of their addresses,
// which a script observes in the order of `pairs`. The arena begins at a multiple of 4 GiB and
// allocates deterministically, so those bits are equal on all replicas.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace ovid::lua {

class Arena {
 public:
  static constexpr std::size_t kBytes = std::size_t{128} << 20;

  /// Throws std::bad_alloc. Pages take memory only once they are used.
  Arena();
  ~Arena();
  Arena(const Arena&) = delete;
  Arena& operator=(const Arena&) = delete;

  /// Like realloc; null if `size` is 0 or the arena is full.
  void* resize(void* block, std::size_t old_size, std::size_t size);
  /// At least this much can still be allocated.
  std::size_t available() const { return kBytes - heap_.used; }
  bool contains(const void* block, std::size_t size) const {
    return reinterpret_cast<std::uintptr_t>(block) - reinterpret_cast<std::uintptr_t>(base_) <=
           kBytes - size;
  }

  /// Remembers the contents.
  void save();
  /// Returns to the saved contents, and gives back the pages of a large heap.
  void restore();

 private:
  struct Heap {
    std::size_t used = 0;
    std::array<void*, 128> free_lists{};  // by size class, linked through the blocks' first bytes
  };

  char* const base_;
  Heap heap_;
  Heap saved_heap_;
  std::string saved_bytes_;
};

}  // namespace ovid::lua
