#include "verify/exec/scheduler.hpp"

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
#include "verify/exec/blocking_calls.hpp"
#include "verify/exec/race_detector.hpp"
#include "verify/exec/system_calls.hpp"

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
/// Another node may end a thread's wait in the kernel, for example by releasing a file lock.
constexpr Nanoseconds kKernelPollInterval = 10'000'000;
constexpr int kClockDescriptor = 199;
constexpr int kRealIdMax = 1 << 22;
constexpr long kTraceOptions = PTRACE_O_EXITKILL | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACECLONE |
                               PTRACE_O_TRACEFORK | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESYSGOOD;
constexpr std::size_t kFullPipeBytesMin = 4096;

void pin_thread(int id, int processor) {
  cpu_set_t only{};
  CPU_SET(static_cast<std::size_t>(processor), &only);
  sched_setaffinity(id, sizeof only, &only);
}

/// Pins the calling thread to its current processor. The supervisor and the program take turns, and
/// on one processor a turn needs no interrupt to wake another. Between runs, the kernel is free to
/// move the supervisor, and the program's threads follow it.
class ProcessorPin {
 public:
  ProcessorPin() {
    if (sched_getaffinity(0, sizeof allowed_, &allowed_) == 0) processor_ = sched_getcpu();
    if (processor_ >= 0) pin_thread(0, processor_);
  }
  ~ProcessorPin() {
    if (processor_ >= 0) sched_setaffinity(0, sizeof allowed_, &allowed_);
  }
  ProcessorPin(const ProcessorPin&) = delete;

  /// Returns -1 if the thread could not be pinned.
  int processor() const { return processor_; }

 private:
  cpu_set_t allowed_{};
  int processor_ = -1;
};

/// Starts a program that stops before its exec, so that the caller can set the ptrace options.
std::shared_ptr<Child> start_traced(const Program& program, const std::string& directory,
                                    const SharedClock& clock) {
  std::vector<sock_filter> rules = system_call_filter();
  const sock_fprog filter{static_cast<unsigned short>(rules.size()), rules.data()};
  return std::make_shared<Child>(program, directory, [&] {
    fcntl(dup2(clock.file(), kClockDescriptor), F_SETFD, 0);
    personality(ADDR_NO_RANDOMIZE);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0 || raise(SIGSTOP) != 0 ||
        prctl(PR_SET_TSC, PR_TSC_SIGSEGV) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
      _exit(126);
  });
}

/// Returns the signal mask on the line `name` of /proc/PID/status.
Word signal_mask(const std::string& status, const std::string& name) {
  const std::size_t at = status.find("\n" + name);
  return at == std::string::npos ? 0 : std::strtoull(&status[at + name.size() + 2], nullptr, 16);
}

}  // namespace

Scheduler::Scheduler(const Program& program, const std::string& directory, std::uint64_t seed)
    : entropy(seed),
      child(start_traced(program, directory, clock)),
      descriptors(child->input.reader),
      order_(entropy.next()),
      origin_(kUnixTimeAtZero + static_cast<Nanoseconds>(
                                    entropy.below(100'000))),  // programs seed generators with it
      first_virtual_id_(kRealIdMax + 1 + static_cast<int>(entropy.below(kRealIdMax))),
      watchdog_(*child) {
  const int pid = child->pid();
  int status = 0;
  while (waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
  if (!WIFSTOPPED(status) || ptrace(PTRACE_SETOPTIONS, pid, nullptr, kTraceOptions) != 0)
    throw ProgramError("needs ptrace, which is refused");
  threads_.push_back({pid, pid});
  processes_.push_back(pid);
}

std::optional<base::Duration> Scheduler::run(base::Duration now) {
  const Watchdog::Ticker ticker;
  const ProcessorPin pin;
  processor_ = pin.processor();
  advance_clock(origin_ + now.count());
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
  } while (drain() || flush_input() || follow_calls());
  check_idle();
  watchdog_.note_output(!child->lines.empty(), child->log.size());
  Nanoseconds first = next_deadline();
  if (std::ranges::count(threads_, Wait::Kernel, &Thread::wait) > 0)
    first = std::min(first, clock->now + kKernelPollInterval);
  return first == kForever ? std::nullopt : std::optional(base::Duration(first - origin_));
}

Nanoseconds Scheduler::next_deadline() const {
  base::check(!threads_.empty(), "a program has threads until its exit is reported");
  return std::min(std::ranges::min_element(threads_, {}, &Thread::deadline)->deadline,
                  descriptors.next_timer_event());
}

void Scheduler::advance_clock(Nanoseconds time) {
  if (time > clock->now) watchdog_.note_wait(std::exchange(clock->now, time), time);
}

void Scheduler::check_idle() const {
  base::check(next_deadline() > horizon_, "a run leaves no deadline within its horizon");
  for (const Thread& each : threads_) {
    base::check(!each.is_runnable(), "a run ends only when all threads are blocked");
    base::check((each.wait == Wait::Kernel) == !each.parts.empty(),
                "exactly the threads in the kernel have an unfinished call");
    base::check(each.wait != Wait::Kernel || each.deadline == kForever,
                "only the kernel ends a wait in the kernel");
    base::check(each.wait != Wait::Descriptors || each.will_retry() || each.deadline != kForever,
                "a wait for descriptors ends with a retry or a timeout");
  }
}

bool Scheduler::has_race_detector() const {
  return std::ranges::any_of(threads_, [](const Thread& each) {
    return each.id == each.process && has_shadow_memory(each.id);
  });
}

bool Scheduler::follow_calls() {
  bool has_ended = false;
  for (Thread& each : threads_) {
    if (each.wait != Wait::Kernel) continue;
    const auto reported = early_stops_.extract(each.id);
    follow_call(each, reported ? std::optional(reported.mapped()) : std::nullopt);
    has_ended |= each.is_runnable();
  }
  if (has_ended) wake(Wait::Descriptors);
  return has_ended;
}

bool Scheduler::flush_input() {
  if (!child->flush_input()) return false;
  wake(Wait::Input);
  if (descriptors.is_input_in_epoll) quiet_epoll = {};
  for (Thread& each : threads_) {
    const bool is_epoll = each.call.number == SYS_epoll_wait || each.call.number == SYS_epoll_pwait;
    if (each.wait == Wait::Descriptors && (!is_epoll || descriptors.is_input_in_epoll)) each.wake();
  }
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
  for (chosen = nullptr; !chosen;) {
    const Nanoseconds due = std::min(clock->now, horizon_);
    if (descriptors.next_timer_event() <= due) {
      descriptors.fire_timers(due);
      wake(Wait::Descriptors);
    }
    std::uint64_t ready = 0;
    for (Thread& each : threads_)
      if ((each.is_runnable() || each.deadline <= due) && order_.chance(1, ++ready)) chosen = &each;
    if (chosen) break;
    const Nanoseconds next = next_deadline();
    if (next > horizon_) return nullptr;
    base::check(next > clock->now, "a deadline that has passed makes a thread ready");
    advance_clock(next);
  }
  if (!chosen->is_runnable()) chosen->time_out();
  current_ = chosen->id;
  return chosen;
}

void Scheduler::resume(Thread& thread) {
  base::check(thread.is_runnable() && thread.parts.empty(), "a blocked thread is not resumed");
  const bool retries = thread.will_retry();
  if (retries && thread.stop == Stop::CallEntry) return handle_system_call(*this, thread);
  if (retries) {
    thread.rewind_to(thread.call);
    if (thread.has_result()) thread.resume = Resume::Retry;
  } else if (std::exchange(thread.resume, Resume::Continue) == Resume::Return) {
    user_regs_struct registers = thread.registers;
    registers.orig_rax = ~Word{0};  // The kernel neither runs nor restarts the call.
    registers.rax = static_cast<Word>(thread.result);
    thread.set_registers(registers);
  }
  if (std::exchange(thread.processor, processor_) != processor_ && processor_ >= 0)
    pin_thread(thread.id, processor_);
  ptrace(PTRACE_CONT, thread.id, nullptr, long{std::exchange(thread.signal, 0)});
  const int status = await(thread.id, thread.process);
  watchdog_.count_stop(thread.process);
  follow_calls();
  thread.registers = thread.current_registers();
  thread.stop = status >> 16 == PTRACE_EVENT_SECCOMP ? Stop::CallEntry : Stop::Other;
  if (thread.stop == Stop::CallEntry) {
    thread.call = Call::in(thread.registers);
    return handle_system_call(*this, thread);
  }
  // After a signal, the next call may be that of its handler.
  const bool interrupts_call = std::exchange(thread.resume, Resume::Continue) == Resume::Interrupt;
  status >> 16 != 0 ? add_child(thread) : handle_signal(thread, WSTOPSIG(status), interrupts_call);
}

void Scheduler::handle_signal(Thread& thread, int signal, bool interrupts_call) {
  if (signal == SIGSEGV && emulate_rdtsc(thread)) return;
  if (signal == SIGSTOP) {
    reenter_call(thread);
    follow_calls();
    if (!thread.is_runnable()) wake(Wait::Descriptors);  // It may have filled a pipe.
    return;
  }
  thread.signal = signal;
  if (siginfo_t details{}; ptrace(PTRACE_GETSIGINFO, thread.id, nullptr, &details) == 0) {
    virtualize_sender(thread, details);
    ptrace(PTRACE_SETSIGINFO, thread.id, nullptr, &details);
  }
  if (!interrupts_call) return;
  // This undoes rewind_to(), and leaves the state of a call that was interrupted in the kernel.
  thread.registers = thread.call.applied_to(thread.registers);
  thread.registers.rip += kSyscallInstructionBytes;
  thread.registers.rax = static_cast<Word>(kRestartCode);
  thread.set_registers(thread.registers);
}

/// The C library ignores the signals behind pthread_cancel and setuid if another process seems to
/// have sent them.
void Scheduler::virtualize_sender(const Thread& thread, siginfo_t& signal) const {
  if ((signal.si_code == SI_USER || signal.si_code == SI_TKILL) && signal.si_pid == thread.process)
    signal.si_pid = virtual_id(thread.process);
}

int Scheduler::await(int id, int process) {
  // To wait for a group, the kernel searches the threads of all nodes. That is necessary only when
  // a process ends or execs, because its other threads must be reaped first.
  int awaited = id;
  for (bool is_dead = false;; awaited = -child->pid()) {
    int status = 0;
    const int changed = waitpid(awaited, &status, __WALL);
    if (changed < 0) {
      if (errno != EINTR && awaited != id) throw ProgramError("has escaped from virtual time");
      if (const auto call = watchdog_.inspect(id, process); call && is_blocking_call(*call))
        syscall(SYS_tgkill, process, id, SIGSTOP);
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
      early_stops_[changed] = status;
    }
  }
}

void Scheduler::reap_killed(int process) try {
  for (;;) await(process, process);
} catch (const ThreadEnded&) {
  base::check(!find(process), "a killed process leaves no thread");
}

void Scheduler::reap(int id, int status) {
  if (id == child->pid()) child->report_exit(status);
  const Thread* const found = find(id);
  if (!found) return;
  const Thread dead = *found;
  threads_.remove_if([id](const Thread& each) { return each.id == id; });
  wake_futex(dead.process, dead.cleared_at_exit, std::ssize(threads_));
  early_stops_.erase(id);
  wake_other_processes(dead.process);  // Its last act may have been a write to their pipe.
  if (id != dead.process) return;
  descriptors.forget();
  wake(Wait::Children);
  wake(Wait::Descriptors);
  wake_signalled();
}

void Scheduler::add_child(const Thread& parent) {
  unsigned long message = 0;
  ptrace(PTRACE_GETEVENTMSG, parent.id, nullptr, &message);
  const int id = static_cast<int>(message);
  base::check(id == 0 || !find(id), "a new thread has a new id");
  const Word flags = parent.call.number == SYS_clone ? parent.call.arguments[0] : 0;
  Thread& added =
      threads_.emplace_back(Thread{id, (flags & CLONE_THREAD) != 0 ? parent.process : id});
  if ((flags & CLONE_CHILD_CLEARTID) != 0) added.cleared_at_exit = parent.call.arguments[3];
  if (added.process == id) processes_.push_back(id);
  if (early_stops_.erase(id) == 0) await(id, added.process);
}

/// Replaces the random bytes and the vDSO that the kernel has given to a new program.
void Scheduler::prepare_image(int process) {
  threads_.remove_if([process](const Thread& each) { return each.process == process; });
  Thread& thread = threads_.emplace_back(Thread{process, process});
  ptrace(PTRACE_SYSCALL, process, nullptr, nullptr);  // to the end of execve
  await(process, process);
  thread.registers = thread.current_registers();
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
  descriptors.forget();  // The exec may have closed some.
  wake(Wait::Descriptors);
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
  thread.set_registers(before);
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
  thread.set_registers(registers);
  return true;
}

long Scheduler::run_instead(Thread& thread, const Call& call) {
  thread.set_registers(call.applied_to(thread.registers));
  ptrace(PTRACE_SYSCALL, thread.id, nullptr, nullptr);
  await(thread.id, thread.process);
  thread.stop = Stop::Other;
  const auto result = static_cast<long>(thread.current_registers().rax);
  return result <= kRestartCode ? -EINTR : result;
}

void Scheduler::wake(Wait reason) {
  base::check(reason != Wait::Kernel && reason != Wait::Futex, "these waits end with a result");
  if (reason == Wait::Descriptors) quiet_epoll = {};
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
    if ((each.is_runnable() && !each.will_retry()) || each.wait == Wait::Kernel) continue;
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

bool Scheduler::catches(const Thread& thread, int signal) {
  const std::string status = proc_file(thread.id, "status");
  const Word handled = signal_mask(status, "SigCgt") & ~signal_mask(status, "SigBlk");
  return signal > 0 && signal < NSIG && (handled >> (signal - 1) & 1) != 0;
}

int Scheduler::virtual_id(int process) const {
  const auto found = std::ranges::find(processes_, process);
  base::check(found != processes_.end(), "every thread belongs to a known process");
  return first_virtual_id_ + static_cast<int>(found - processes_.begin());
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
  if (quiet_epoll.process != process) quiet_epoll = {};
  for (Thread& each : threads_)
    if (each.process != process && each.wait == Wait::Descriptors) each.wake();
}

}  // namespace ovid::exec
