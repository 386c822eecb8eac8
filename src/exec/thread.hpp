#pragma once

// One thread under ptrace. It is stopped, usually in a system call, whenever this is used.

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

#include <sys/uio.h>
#include <sys/user.h>

namespace ovid::exec {

/// A register, or an address of the program.
using Word = unsigned long long;
/// The value of all the program's clocks.
using Nanoseconds = std::int64_t;
inline constexpr Nanoseconds kForever = std::numeric_limits<Nanoseconds>::max();

struct Call {
  long number = -1;
  std::array<Word, 6> arguments{};
};

struct Thread {
  /// Besides its deadline, and a signal.
  enum class Wait : std::uint8_t { None, Sleep, Futex, Input, Descriptors, Children };

  int id = 0;
  int process = 0;
  user_regs_struct registers{};  ///< at the entry of its call
  Call call{};
  bool is_at_entry = false;  ///< the kernel has not run anything for that call

  Wait wait = Wait::None;
  Nanoseconds deadline = kForever;
  Word futex = 0;

  // How it continues. With neither, the kernel runs the call.
  std::optional<long> result{};
  bool repeats = false;  ///< the call is handled again, with the same deadline
  int signal = 0;        ///< to deliver

  bool is_readable = false;  ///< so its repeated read cannot block
  int idle_polls = 0;        ///< since it has last waited of its own accord
  Word cleared_at_exit = 0;  ///< CLONE_CHILD_CLEARTID

  using Transfer = ssize_t (*)(pid_t, const iovec*, unsigned long, const iovec*, unsigned long,
                               unsigned long);
  bool transfer(Transfer function, Word address, void* own, std::size_t bytes) const {
    const iovec local{own, bytes};
    const iovec remote{reinterpret_cast<void*>(address), bytes};  // NOLINT(*-int-to-ptr)
    return function(id, &local, 1, &remote, 1, 0) == static_cast<ssize_t>(bytes);
  }
  /// These return false for an invalid address.
  bool read(Word address, void* to, std::size_t bytes) const {
    return transfer(process_vm_readv, address, to, bytes);
  }
  bool write(Word address, const void* from, std::size_t bytes) const {
    return transfer(process_vm_writev, address, const_cast<void*>(from), bytes);
  }
  template <typename Value>
  Value load(Word address) const {
    Value value{};
    read(address, &value, sizeof value);
    return value;
  }
  /// Ignores a null address.
  void store(Word address, const auto& value) const {
    if (address != 0) write(address, &value, sizeof value);
  }
};

}  // namespace ovid::exec
