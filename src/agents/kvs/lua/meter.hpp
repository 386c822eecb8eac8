#pragma once

// The budget and the random numbers of a running script.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <lua.hpp>

#include "agents/kvs/lua/arena.hpp"
#include "agents/kvs/lua/interpreter.hpp"

namespace ovid::lua {

/// Ends a script. Lua's own errors use longjmp, so this exception passes every pcall. It leaves the
/// state broken, which is harmless, because the arena is then restored.
struct Abort {
  std::string_view error{};  ///< empty if the host has ended the script
};
inline constexpr Abort kOutOfMemory{"OOM the script needs more than 128 MiB; it had no effect"};

/// The allocator's user data, so every thread of the state can find it. Borrows the arena and host.
class Meter {
 public:
  Meter(Arena& arena, Edition edition, Host* host = nullptr)
      : arena_(&arena), edition_(edition), host_(host) {}

  static Meter& of(lua_State* state);
  /// A lua_Alloc.
  static void* allocate(void* meter, void* block, std::size_t old_size, std::size_t size);
  /// Charges instructions, calls, and the values that calls pass and return.
  static void count_instructions(lua_State* state);

  /// Throws Abort.
  void charge(std::size_t work) {
    deferred_ = false;
    if ((pending_ += work) >= kBatch) flush();
  }
  /// For converting this argument to a number, if it is a long string of digits.
  void charge_numeral(lua_State* state, int index);
  void flush();
  /// Allocations do not end the script until the next call of charge().
  void defer() { deferred_ = true; }
  /// Pushes the text of the store's error for a fixed charge, because it may be reworded.
  void push_error_text(lua_State* state, std::string_view text);

  /// The host seeds the generator unless the script does.
  std::uint64_t random();
  void seed(std::uint64_t value) { random_ = value; }

  bool is_revised() const { return edition_ >= Edition::Revised; }
  bool is_portable() const { return edition_ >= Edition::Portable; }
  /// From the next call on, every `^` of the script gets the result of portable::pow.
  void watch_powers() { watches_powers_ = true; }
  /// For a library function that builds a string, and may leave by longjmp.
  std::string& buffer() { return buffer_; }
  Host& host() const { return *host_; }
  std::size_t available_bytes() const { return arena_->available(); }

 private:
  static constexpr std::size_t kBatch = 10'000;
  struct Power {
    int index;  // of its register
    double value;
  };

  void inspect_last_block();
  /// In every hook of a script that has a `^`. False for an instruction that is not a sample.
  bool replace_powers(lua_State* thread, int event);

  Arena* arena_;
  Edition edition_;
  Host* host_;                    // null while the libraries are loaded
  lua_State* running_ = nullptr;  // the thread of the last hook
  std::string buffer_;
  std::size_t pending_ = 0;
  bool deferred_ = false;
  std::optional<std::uint64_t> random_;
  std::size_t longest_string_ = 0;
  std::string_view last_block_;  // a block that Lua has not yet initialized
  bool watches_powers_ = false;
  int instructions_ = 0;        // since the last sample, while it watches powers
  std::optional<Power> power_;  // replaces the result of the current instruction
};

}  // namespace ovid::lua
