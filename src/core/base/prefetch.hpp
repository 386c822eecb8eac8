#pragma once

// Loads memory into the processor's caches before it is needed. Use this instead of the compiler's
// builtin, which counts as having no effect: a compiler may delete a loop or a function that does
// nothing else. test/rules/prefetching.py checks the generated code.

#include <cstddef>

namespace ovid::base {

enum class PrefetchFor : int { Reading, Writing };

/// Requests every 64th of so many bytes, from the first on. The address need not be valid.
template <PrefetchFor kUse = PrefetchFor::Reading>
[[gnu::always_inline]] inline void prefetch(const void* address, std::size_t bytes = 1) {
  constexpr std::size_t kCacheLineBytes = 64;
  for (std::size_t offset = 0; offset < bytes; offset += kCacheLineBytes) {
    __builtin_prefetch(static_cast<const char*>(address) + offset, static_cast<int>(kUse));
    asm volatile("");  // An effect that no compiler may drop, and that costs no instruction.
  }
}

}  // namespace ovid::base
