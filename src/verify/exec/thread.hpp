#pragma once

// The state of one traced thread. The scheduler touches it only while the thread is stopped,
// usually in a system call.

#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include <sys/ptrace.h>
#include <sys/uio.h>
#include <sys/user.h>

namespace ovid::exec {

/// Holds a register, or an address in the traced program.
using Word = unsigned long long;
/// All clocks of the traced program show the same virtual time, in this unit.
using Nanoseconds = std::int64_t;
inline constexpr Nanoseconds kForever = std::numeric_limits<Nanoseconds>::max();
/// A call that a signal has interrupted has this result (ERESTARTSYS) until the kernel restarts it
/// or fails it with EINTR. Lower results are variants of it.
inline constexpr long kRestartCode = -512;
inline constexpr Word kSyscallInstructionBytes = 2;

struct Call {
  static constexpr std::array kRegisters{&user_regs_struct::rdi, &user_regs_struct::rsi,
                                         &user_regs_struct::rdx, &user_regs_struct::r10,
                                         &user_regs_struct::r8,  &user_regs_struct::r9};

  long number = -1;
  std::array<Word, 6> arguments{};

  static Call in(const user_regs_struct& registers) {
    Call call{static_cast<long>(registers.orig_rax)};
    for (std::size_t i = 0; i < kRegisters.size(); ++i)
      call.arguments[i] = registers.*kRegisters[i];
    return call;
  }
  user_regs_struct applied_to(user_regs_struct registers) const {
    registers.orig_rax = static_cast<Word>(number);
    for (std::size_t i = 0; i < kRegisters.size(); ++i) registers.*kRegisters[i] = arguments[i];
    return registers;
  }
};

/// Three fields make up a thread's state: `stop` says where it is, `wait` what keeps it from
/// running, and `resume` what happens when it runs next.
struct Thread {
  enum class Stop : std::uint8_t {
    CallEntry,  ///< The kernel has not run anything for `call` yet.
    Other,      ///< The thread is past that point, or has stopped for a signal or a ptrace event.
  };
  /// The event that makes a blocked thread runnable. Its deadline or a signal does so too. In
  /// Kernel, the thread is not stopped, but asleep in a call of blocking_calls.hpp.
  enum class Wait : std::uint8_t { None, Sleep, Futex, Input, Descriptors, Children, Kernel };
  /// A retry lasts until the call's handler runs again, which keeps the earlier deadline.
  enum class Resume : std::uint8_t {
    Continue,            ///< The thread runs on; at the entry of a call, the kernel executes it.
    Return,              ///< The call returns `result`.
    Retry,               ///< The call is handled again.
    RetryUntilDeadline,  ///< A wakeup retries the call, but at the deadline it returns `result`.
    RetryReadable,       ///< The call is a read that cannot block, so the kernel may execute it.
    Interrupt,           ///< The thread takes a signal, whose SA_RESTART flag decides on a retry.
  };

  int id = 0;
  int process = 0;
  user_regs_struct registers{};  ///< as of the entry of `call`, or of a later signal or event
  Call call{};

  Stop stop = Stop::Other;
  Wait wait = Wait::None;
  Resume resume = Resume::Continue;
  Nanoseconds deadline = kForever;  ///< of the latest wait
  Word futex = 0;                   ///< the address, in Wait::Futex
  long result = 0;                  ///< valid if has_result(); in Wait::Kernel, the total so far
  std::vector<Call> parts{};  ///< In Wait::Kernel, these calls complete `call`, the last one first.

  int signal = 0;            ///< The next resumption delivers it; 0 means none.
  int idle_polls = 0;        ///< Counts the fruitless polls since the thread last blocked.
  Word cleared_at_exit = 0;  ///< The futex of CLONE_CHILD_CLEARTID, which its exit wakes.
  int processor = -1;        ///< The thread is pinned to this one, unless it is -1.

  static bool is_retry(Resume how) { return how != Resume::Continue && how != Resume::Return; }
  bool will_retry() const { return is_retry(resume); }
  bool has_result() const {
    return resume == Resume::Return || resume == Resume::RetryUntilDeadline;
  }
  bool is_runnable() const { return wait == Wait::None; }

  void return_from_call(long value) {
    resume = Resume::Return;
    result = value;
  }
  /// Ends the wait because its event has occurred.
  void wake() { wait = Wait::None; }
  /// Ends the wait because its deadline has passed.
  void time_out() {
    wait = Wait::None;
    if (resume == Resume::RetryUntilDeadline) resume = Resume::Return;
  }

  user_regs_struct current_registers() const {
    user_regs_struct current{};
    ptrace(PTRACE_GETREGS, id, nullptr, &current);
    return current;
  }
  void set_registers(const user_regs_struct& values) const {
    ptrace(PTRACE_SETREGS, id, nullptr, &values);
  }
  /// Makes the thread execute `next` when it continues, by moving it back to the instruction of its
  /// own call, which the kernel neither runs nor restarts.
  void rewind_to(const Call& next) const {
    user_regs_struct values = next.applied_to(registers);
    values.rax = std::exchange(values.orig_rax, ~Word{0});
    values.rip -= kSyscallInstructionBytes;
    set_registers(values);
  }

  using Transfer = ssize_t (*)(pid_t, const iovec*, unsigned long, const iovec*, unsigned long,
                               unsigned long);
  bool transfer(Transfer function, Word address, void* own, std::size_t bytes) const {
    const iovec local{own, bytes};
    const iovec remote{reinterpret_cast<void*>(address), bytes};  // NOLINT(*-int-to-ptr)
    return function(id, &local, 1, &remote, 1, 0) == static_cast<ssize_t>(bytes);
  }
  /// read() and write() access the thread's memory, and return false for an invalid address.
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
  /// Writes a value to the thread's memory, unless the address is null.
  void store(Word address, const auto& value) const {
    if (address != 0) write(address, &value, sizeof value);
  }
};

}  // namespace ovid::exec
