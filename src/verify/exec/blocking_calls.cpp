#include "verify/exec/blocking_calls.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>

#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/check.hpp"
#include "verify/exec/watchdog.hpp"

namespace ovid::exec {
namespace {

constexpr long kOpenat2 = 437;
constexpr std::array<long, 14> kBlockingCalls{
    SYS_open,    SYS_openat, kOpenat2, SYS_creat,    SYS_write,    SYS_writev, SYS_sendto,
    SYS_sendmsg, SYS_splice, SYS_tee,  SYS_vmsplice, SYS_sendfile, SYS_flock,  SYS_fcntl};

/// Returns the calls that write what follows the first `written` bytes of the thread's call, last
/// first. A blocking write is not short unless the program itself handles a signal.
std::vector<Call> rest_of_write(const Thread& thread, Word written) {
  using Buffer = std::array<Word, 2>;  // an iovec
  Call part = thread.call;
  std::vector<Buffer> buffers{{part.arguments[1], part.arguments[2]}};
  if (part.number == SYS_writev || part.number == SYS_sendmsg) {
    const auto [address, count] =
        part.number == SYS_writev
            ? buffers[0]
            : thread.load<Buffer>(part.arguments[1] + offsetof(msghdr, msg_iov));
    buffers.resize(std::min<Word>(count, UIO_MAXIOV));
    thread.read(address, buffers.data(), buffers.size() * sizeof(Buffer));
    part = {part.number == SYS_writev ? SYS_write : SYS_sendto,
            {part.arguments[0], 0, 0, part.arguments[2]}};
  }
  std::vector<Call> parts;
  if (part.number != SYS_write && part.number != SYS_sendto) return parts;
  for (const auto& [address, bytes] : buffers) {
    const Word skipped = std::min(written, bytes);
    written -= skipped;
    part.arguments[1] = address + skipped;
    part.arguments[2] = bytes - skipped;
    if (skipped < bytes) parts.push_back(part);
  }
  std::ranges::reverse(parts);
  return parts;
}

void enter_part(const Thread& thread) {
  thread.rewind_to(thread.parts.back());
  ptrace(PTRACE_SYSCALL, thread.id, nullptr, nullptr);
}

/// Makes the thread runnable. Its call returns `error`, unless that has had an effect.
void finish_call(Thread& thread, long error) {
  thread.registers.rax = static_cast<Word>(thread.result > 0 ? thread.result : error);
  thread.set_registers(thread.registers);
  thread.parts.clear();
  thread.wake();
}

/// Returns the status of the thread's next stop, or nothing if it falls asleep or has been killed.
std::optional<int> await_stop_or_sleep(Thread& thread) {
  for (;; usleep(1)) {
    siginfo_t stop{};
    const int error =
        waitid(P_PID, static_cast<id_t>(thread.id), &stop, WSTOPPED | WNOHANG | __WALL);
    if (stop.si_pid != 0) return W_STOPCODE(stop.si_status);
    const char state = error != 0 ? 'Z' : state_of(thread.id);
    if (state == 'Z') finish_call(thread, -EINTR);  // Its next resumption reaps it.
    if (state == 'Z' || state == 'S') return std::nullopt;
  }
}

}  // namespace

bool is_blocking_call(long number) {
  return std::ranges::find(kBlockingCalls, number) != kBlockingCalls.end();
}

void reenter_call(Thread& thread) {
  base::check(thread.parts.empty() && thread.resume == Thread::Resume::Continue,
              "a thread has one unfinished call at most");
  const Call call = Call::in(thread.registers);
  if (!is_blocking_call(call.number)) return;
  thread.call = call;
  const auto result = static_cast<long>(thread.registers.rax);
  if (result == kRestartCode) thread.parts = {call};
  if (result > 0) thread.parts = rest_of_write(thread, thread.registers.rax);
  if (thread.parts.empty()) return;
  thread.result = std::max(result, 0L);
  thread.wait = Thread::Wait::Kernel;
  thread.deadline = kForever;
  enter_part(thread);
}

void follow_call(Thread& thread, std::optional<int> reported) {
  for (bool is_reported = reported.has_value(); thread.wait == Thread::Wait::Kernel;) {
    base::check(!thread.parts.empty(), "a thread in the kernel executes a call");
    const auto status = std::exchange(is_reported, false) ? reported : await_stop_or_sleep(thread);
    if (!status) return;
    const auto result = static_cast<long>(thread.current_registers().rax);
    if (*status >> 16 == 0 && WSTOPSIG(*status) != (SIGTRAP | 0x80)) {
      thread.signal = WSTOPSIG(*status) == SIGSTOP ? 0 : WSTOPSIG(*status);
      finish_call(thread, kRestartCode);
    } else if (result == -ENOSYS) {  // The thread has stopped at the entry of the call.
      ptrace(PTRACE_SYSCALL, thread.id, nullptr, nullptr);
    } else {
      const bool is_whole = static_cast<Word>(result) == thread.parts.back().arguments[2];
      thread.result += std::max(result, 0L);
      thread.parts.pop_back();
      is_whole && !thread.parts.empty() ? enter_part(thread) : finish_call(thread, result);
    }
  }
}

}  // namespace ovid::exec
