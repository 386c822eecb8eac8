#include "agents/kvs/lua/arena.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <new>

#include <sys/mman.h>

namespace ovid::lua {
namespace {

constexpr std::uint64_t kAlignment = std::uint64_t{1} << 32;
constexpr std::size_t kResidentBytes = std::size_t{1} << 20;

/// Asks for aligned addresses below the system's own choice. Reserving 4 GiB and trimming the
/// excess would fail under a limit on address space.
char* map_aligned() {
  std::uint64_t hint = 0;
  do {
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    void* mapped = mmap(reinterpret_cast<void*>(hint), Arena::kBytes, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (mapped == MAP_FAILED) break;
    const auto address = reinterpret_cast<std::uintptr_t>(mapped);
    if (address % kAlignment == 0) return static_cast<char*>(mapped);
    munmap(mapped, Arena::kBytes);
    // Some systems, and valgrind, map low addresses first.
    hint = hint != 0 ? hint - kAlignment
                     : std::max(address / kAlignment, std::uint64_t{64}) * kAlignment;
  } while (hint != 0);
  throw std::bad_alloc();
}

struct SizeClass {
  std::size_t index;
  std::size_t bytes;
};

/// Multiples of 16 up to 256 bytes, then four classes for each power of two.
SizeClass size_class(std::size_t size) {
  if (size <= 256) return {(size + 15) / 16, (size + 15) / 16 * 16};
  const std::size_t shift = std::bit_width(size - 1) - 3;
  const std::size_t steps = ((size - 1) >> shift) + 1;
  return {4 * shift + steps - 12, steps << shift};
}

}  // namespace

Arena::Arena() : base_(map_aligned()) {}

Arena::~Arena() {
  munmap(base_, kBytes);
}

void* Arena::resize(void* block, std::size_t old_size, std::size_t size) {
  if (size > kBytes) return nullptr;
  const SizeClass from = size_class(block != nullptr ? old_size : 0);
  const SizeClass to = size_class(size);
  if (from.index == to.index) return block;
  void* result = nullptr;
  if (size > 0) {
    void*& list = heap_.free_lists[to.index];
    if (list != nullptr) {
      result = list;
      std::memcpy(&list, result, sizeof list);
    } else if (to.bytes <= available()) {
      result = base_ + heap_.used;
      heap_.used += to.bytes;
    } else {
      return nullptr;
    }
    if (block != nullptr) std::memcpy(result, block, std::min(old_size, size));
  }
  if (block != nullptr) {
    std::memcpy(block, &heap_.free_lists[from.index], sizeof block);
    heap_.free_lists[from.index] = block;
  }
  return result;
}

void Arena::save() {
  saved_heap_ = heap_;
  saved_bytes_.assign(base_, heap_.used);
}

void Arena::restore() {
  if (heap_.used > kResidentBytes)
    madvise(base_ + kResidentBytes, heap_.used - kResidentBytes, MADV_DONTNEED);
  heap_ = saved_heap_;
  std::ranges::copy(saved_bytes_, base_);
}

}  // namespace ovid::lua
