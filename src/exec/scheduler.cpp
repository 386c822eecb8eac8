#include "exec/scheduler.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <utility>

#include <elf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/check.hpp"
#include "exec/system_calls.hpp"

namespace ovid::exec {
namespace {

using Resume = Thread::Resume;
using Stop = Thread::Stop;
using Wait = Thread::Wait;

constexpr Nanoseconds kUnixTimeAtZero = 1'700'000'000'000'000'000;
/// Deadlines this close belong to the current run(). Language runtimes hand work between threads
/// with short sleeps, which must not delay a reply.
constexpr Nanoseconds kStepSpan = 500'000;
/// Limits how far those sleeps take the program's clock ahead of the simulation, even if many
/// inputs arrive at once.
constexpr Nanoseconds kLeadMax = 5'000'000;
constexpr int kClockDescriptor = 199;
constexpr int kRealIdMax = 1 << 22;
constexpr long kTraceOptions = PTRACE_O_EXITKILL | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACECLONE |
                               PTRACE_O_TRACEFORK | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESYSGOOD;
constexpr std::size_t kFullPipeBytesMin = 4096;

constexpr std::array kArgumentRegisters{&user_regs_struct::rdi, &user_regs_struct::rsi,
                                        &user_regs_struct::rdx, &user_regs_struct::r10,
                                        &user_regs_struct::r8,  &user_regs_struct::r9};

user_regs_struct registers_of(int id) {
  user_regs_struct registers{};
  ptrace(PTRACE_GETREGS, id, nullptr, &registers);
  return registers;
}

/// Returns the signal mask on the line `name` of /proc/PID/status.
Word signal_mask(const std::string& status, const std::string& name) {
  const std::size_t at = status.find("\n" + name);
  return at == std::string::npos ? 0 : std::strtoull(&status[at + name.size() + 2], nullptr, 16);
}

}  // namespace

Scheduler::Scheduler(const Program& program, const std::string& directory, std::uint64_t seed)
    : entropy(seed),
      order_(entropy.next()),
      origin_(kUnixTimeAtZero + static_cast<Nanoseconds>(
                                    entropy.below(100'000))),  // programs seed generators with it
      first_virtual_id_(kRealIdMax + 1 + static_cast<int>(entropy.below(kRealIdMax))) {
  std::vector<sock_filter> rules = system_call_filter();
  const sock_fprog filter{static_cast<unsigned short>(rules.size()), rules.data()};
  child = std::make_shared<Child>(program, directory, [&] {
    fcntl(dup2(clock.file(), kClockDescriptor), F_SETFD, 0);
    personality(ADDR_NO_RANDOMIZE);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0 || raise(SIGSTOP) != 0 ||
        prctl(PR_SET_TSC, PR_TSC_SIGSEGV) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
      _exit(126);
  });
  const int pid = child->pid();
  int status = 0;
  while (waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
  if (!WIFSTOPPED(status) || ptrace(PTRACE_SETOPTIONS, pid, nullptr, kTraceOptions) != 0)
    throw ProgramError("needs ptrace, which is refused");
  threads_.push_back({pid, pid});
  processes_.push_back(pid);
}

std::optional<base::Duration> Scheduler::run(base::Duration now) {
  Watchdog watchdog(*child);
  watchdog_ = &watchdog;
  clock->now = std::max(clock->now, origin_ + now.count());
  clock->readings_left = kClockReadingsMax;
  horizon_ = std::min(clock->now + kStepSpan, origin_ + now.count() + kLeadMax);
  flush_input();
  do {
    while (Thread* const thread = pick()) {
      try {
        resume(*thread);
      } catch (const ThreadEnded&) {
        current_ = 0;
      }
    }
  } while (drain() || flush_input());
  const Nanoseconds first = std::ranges::min_element(threads_, {}, &Thread::deadline)->deadline;
  return first == kForever ? std::nullopt : std::optional(base::Duration(first - origin_));
}

bool Scheduler::flush_input() {
  if (!child->flush_input()) return false;
  wake(Wait::Input);
  wake(Wait::Descriptors);
  for (Thread& each : threads_) each.idle_polls = std::min(each.idle_polls, kIdlePollsMax * 9 / 10);
  return true;
}

bool Scheduler::drain() {
  const bool may_have_been_full = child->drain() >= kFullPipeBytesMin;
  if (may_have_been_full) wake(Wait::Descriptors);
  return may_have_been_full;
}

Thread* Scheduler::pick() {
  Thread* chosen = find(current_);
  // A thread whose call is left to the kernel runs next, before another thread can invalidate the
  // handler's finding that the call will not block.
  if (chosen && chosen->is_runnable() && (!chosen->has_result() || !order_.chance(1, 4)))
    return chosen;
  std::uint64_t ready = 0;
  for (Thread& each : threads_)
    if ((each.is_runnable() || each.deadline <= std::min(clock->now, horizon_)) &&
        order_.chance(1, ++ready))
      chosen = &each;
  if (ready == 0) chosen = &*std::ranges::min_element(threads_, {}, &Thread::deadline);
  if (!chosen->is_runnable()) {
    if (chosen->deadline > horizon_) return nullptr;
    clock->now = std::max(clock->now, chosen->deadline);
    chosen->time_out();
  }
  current_ = chosen->id;
  return chosen;
}

void Scheduler::resume(Thread& thread) {
  base::check(thread.is_runnable(), "a blocked thread is not resumed");
  const bool retries = thread.will_retry();
  if (retries && thread.stop == Stop::CallEntry) return handle_system_call(*this, thread);
  if (thread.resume != Resume::Continue) {
    user_regs_struct registers = thread.registers;
    registers.orig_rax = ~Word{0};  // The kernel neither runs nor restarts the call.
    registers.rax = static_cast<Word>(retries ? thread.call.number : thread.result);
    if (retries) registers.rip -= 2;  // This is the length of the syscall instruction.
    ptrace(PTRACE_SETREGS, thread.id, nullptr, &registers);
    if (thread.has_result()) thread.resume = retries ? Resume::Retry : Resume::Continue;
  }
  ptrace(PTRACE_CONT, thread.id, nullptr, long{std::exchange(thread.signal, 0)});
  const int status = await(thread.id, thread.process);
  thread.registers = registers_of(thread.id);
  thread.stop = status >> 16 == PTRACE_EVENT_SECCOMP ? Stop::CallEntry : Stop::Other;
  if (thread.stop == Stop::CallEntry) {
    thread.call.number = static_cast<long>(thread.registers.orig_rax);
    for (std::size_t i = 0; i < kArgumentRegisters.size(); ++i)
      thread.call.arguments[i] = thread.registers.*kArgumentRegisters[i];
    return handle_system_call(*this, thread);
  }
  // After a signal, the next call may be that of its handler.
  if (thread.will_retry()) thread.resume = Resume::Continue;
  if (status >> 16 != 0) return add_child(thread);
  const int signal = WSTOPSIG(status);
  if (signal != SIGSTOP && (signal != SIGSEGV || !emulate_rdtsc(thread))) thread.signal = signal;
}

int Scheduler::await(int id, int process) {
  for (bool is_dead = false;;) {
    int status = 0;
    const int changed = waitpid(-child->pid(), &status, __WALL);
    if (changed < 0) {
      if (errno != EINTR) throw ProgramError("has escaped from virtual time");
      watchdog_->inspect(id, process);
    } else if (!WIFSTOPPED(status)) {
      const Thread* const dead = find(changed);
      const bool ends_alone = changed == id && dead && dead->call.number == SYS_exit;
      reap(changed, status);
      is_dead |= changed == id;
      if (ends_alone || (is_dead && !find(process))) throw ThreadEnded();
    } else if (status >> 16 == PTRACE_EVENT_EXEC) {
      prepare_image(changed);
      throw ThreadEnded();
    } else if (changed == id) {
      return status;
    } else {
      early_children_.insert(changed);
    }
  }
}

void Scheduler::reap(int id, int status) {
  if (id == child->pid()) child->report_exit(status);
  const Thread* const found = find(id);
  if (!found) return;
  const Thread dead = *found;
  threads_.remove_if([id](const Thread& each) { return each.id == id; });
  wake_futex(dead.process, dead.cleared_at_exit, std::ssize(threads_));
  if (id != dead.process) return;
  wake(Wait::Children);
  wake(Wait::Descriptors);
  wake_signalled();
}

void Scheduler::add_child(const Thread& parent) {
  unsigned long message = 0;
  ptrace(PTRACE_GETEVENTMSG, parent.id, nullptr, &message);
  const int id = static_cast<int>(message);
  const Word flags = parent.call.number == SYS_clone ? parent.call.arguments[0] : 0;
  Thread& added =
      threads_.emplace_back(Thread{id, (flags & CLONE_THREAD) != 0 ? parent.process : id});
  if ((flags & CLONE_CHILD_CLEARTID) != 0) added.cleared_at_exit = parent.call.arguments[3];
  if (added.process == id) processes_.push_back(id);
  if (early_children_.erase(id) == 0) await(id, added.process);
}

/// Replaces the random bytes and the vDSO that the kernel has given to a new program.
void Scheduler::prepare_image(int process) {
  threads_.remove_if([process](const Thread& each) { return each.process == process; });
  Thread& thread = threads_.emplace_back(Thread{process, process});
  ptrace(PTRACE_SYSCALL, process, nullptr, nullptr);  // to the end of execve
  await(process, process);
  thread.registers = registers_of(process);
  constexpr Word kCodeSegment64 = 0x33;
  Word at = thread.registers.rsp;
  if (Word count = 0;
      thread.registers.cs != kCodeSegment64 || !thread.read(at, &count, sizeof count))
    throw ProgramError("is not a 64-bit program whose memory can be read; try --real-time");
  for (int lists = 2; lists > 0; at += sizeof(Word))  // the arguments and the environment
    if (thread.load<Word>(at) == 0) --lists;
  for (; thread.load<Word>(at) != AT_NULL; at += 2 * sizeof(Word)) {
    const auto [key, value] = thread.load<std::array<Word, 2>>(at);
    if (key == AT_RANDOM) thread.store(value, std::array{entropy.next(), entropy.next()});
    if (key != AT_SYSINFO_EHDR) continue;
    const Word address = map_clock(thread);
    thread.store(at, std::array{address != 0 ? key : AT_IGNORE, address});
  }
  wake(Wait::Descriptors);  // The exec may have closed descriptors.
}

/// Maps the shared clock into the program and returns its address. Returns 0 on failure, for
/// example if a wrapper script has closed the clock's descriptor.
Word Scheduler::map_clock(Thread& thread) {
  if (std::error_code error;
      !std::filesystem::equivalent(fmt::format("/proc/{}/fd/{}", thread.id, kClockDescriptor),
                                   fmt::format("/proc/self/fd/{}", clock.file()), error))
    return 0;
  constexpr Word kSyscallInstruction = 0x050f;
  const user_regs_struct before = thread.registers;
  const auto code = thread.load<Word>(before.rip);
  if (ptrace(PTRACE_POKETEXT, thread.id, before.rip, kSyscallInstruction) != 0) return 0;
  ptrace(PTRACE_SYSCALL, thread.id, nullptr, nullptr);
  long address = -1;
  if (const int signal = WSTOPSIG(await(thread.id, thread.process)); signal == (SIGTRAP | 0x80))
    address = run_instead(thread, {SYS_mmap,
                                   {0, SharedClock::kBytes, PROT_READ | PROT_WRITE | PROT_EXEC,
                                    MAP_SHARED, kClockDescriptor, 0}});
  else
    thread.signal = signal;
  ptrace(PTRACE_POKETEXT, thread.id, before.rip, code);
  ptrace(PTRACE_SETREGS, thread.id, nullptr, &before);
  return static_cast<Word>(std::max(address, 0L));
}

bool Scheduler::emulate_rdtsc(Thread& thread) {
  user_regs_struct& registers = thread.registers;
  const auto code = thread.load<std::uint32_t>(registers.rip);
  const bool is_rdtscp = (code & 0xffffff) == 0xf9010f;
  if (!is_rdtscp && (code & 0xffff) != 0x310f) return false;
  const auto cycles = static_cast<Word>(clock->now += SharedClock::kTick);
  registers.rax = cycles & 0xffffffff;
  registers.rdx = cycles >> 32;
  if (is_rdtscp) registers.rcx = 0;
  registers.rip += is_rdtscp ? 3 : 2;
  ptrace(PTRACE_SETREGS, thread.id, nullptr, &registers);
  return true;
}

void Scheduler::replace_call(const Thread& thread, const Call& call) {
  user_regs_struct registers = thread.registers;
  registers.orig_rax = static_cast<Word>(call.number);
  for (std::size_t i = 0; i < kArgumentRegisters.size(); ++i)
    registers.*kArgumentRegisters[i] = call.arguments[i];
  ptrace(PTRACE_SETREGS, thread.id, nullptr, &registers);
}

long Scheduler::run_instead(Thread& thread, const Call& call) {
  constexpr long kFirstRestartCode = -512;  // the kernel's own forms of EINTR
  replace_call(thread, call);
  ptrace(PTRACE_SYSCALL, thread.id, nullptr, nullptr);
  await(thread.id, thread.process);
  thread.stop = Stop::Other;
  const auto result = static_cast<long>(registers_of(thread.id).rax);
  return result <= kFirstRestartCode ? -EINTR : result;
}

void Scheduler::wake(Wait reason) {
  for (Thread& each : threads_)
    if (each.wait == reason) each.wake();
}

long Scheduler::wake_futex(int process, Word address, long count) {
  for (long woken = 0;; ++woken) {
    Thread* chosen = nullptr;
    std::uint64_t waiting = 0;
    for (Thread& each : threads_)
      if (each.wait == Wait::Futex && each.process == process && each.futex == address &&
          order_.chance(1, ++waiting))
        chosen = &each;
    if (!chosen || woken == count) return woken;
    base::check(chosen->resume == Resume::Return, "a futex wait is never retried");
    chosen->wake();
    chosen->return_from_call(0);
  }
}

void Scheduler::wake_shared_futex(int process, Word address) {
  for (const Thread& each : threads_)
    if (each.wait == Wait::Futex && each.process != process &&
        (each.futex - address) % PAGE_SIZE == 0)
      wake_futex(each.process, each.futex, std::ssize(threads_));
}

void Scheduler::wake_signalled() {
  std::set<int> served;  // processes; one thread takes the signals of each
  for (Thread& each : threads_) {
    if (each.is_runnable() && !each.will_retry()) continue;
    const std::string status = proc_file(each.id, "status");
    const Word caught = signal_mask(status, "SigCgt");
    const Word harmless = Word{1} << (SIGCHLD - 1) | Word{1} << (SIGURG - 1);
    const Word pending = signal_mask(status, "SigPnd") |
                         (served.contains(each.process) ? 0 : signal_mask(status, "ShdPnd"));
    if ((pending & ~signal_mask(status, "SigBlk") & ~signal_mask(status, "SigIgn") &
         (caught | ~harmless)) == 0)
      continue;
    served.insert(each.process);
    interrupt_system_call(*this, each);
  }
}

int Scheduler::virtual_id(int process) const {
  return first_virtual_id_ +
         static_cast<int>(std::ranges::find(processes_, process) - processes_.begin());
}

int Scheduler::real_id(int id) const {
  const auto position = static_cast<std::size_t>(long{id} - first_virtual_id_);
  return position < processes_.size() ? processes_[position] : id;
}

Thread* Scheduler::find(int id) {
  const auto found = std::ranges::find(threads_, id, &Thread::id);
  return found == threads_.end() ? nullptr : &*found;
}

void Scheduler::wake_other_processes(int process) {
  for (Thread& each : threads_)
    if (each.process != process && each.wait == Wait::Descriptors) each.wake();
}

}  // namespace ovid::exec
