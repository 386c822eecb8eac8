#include "verify/exec/system_calls.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <map>
#include <string>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/timerfd.h>
#include <sys/times.h>
#include <sys/wait.h>

#include "core/base/check.hpp"

namespace ovid::exec {
namespace {

constexpr Nanoseconds kSecond = 1'000'000'000;
constexpr Nanoseconds kMillisecond = 1'000'000;
/// These calls fail with ENOSYS, and libraries fall back to older ones: membarrier, rseq,
/// io_uring_setup, clone3, epoll_pwait2, futex_waitv.
constexpr std::array<std::uint32_t, 6> kMissingCalls{SYS_membarrier, 334, 425, 435, 441, 449};
constexpr long kCloseRange = 436;
/// Later times mean "never".
constexpr std::int64_t kSecondsMax = 4'000'000'000;

timespec timespec_of(Nanoseconds time) {
  return {time / kSecond, time % kSecond};
}

/// Emulates one system call of one thread.
class Emulation {
 public:
  using Handler = void (Emulation::*)();
  static const std::map<long, Handler>& handlers();

  Emulation(Scheduler& scheduler, Thread& thread) : scheduler_(scheduler), thread_(thread) {}

 private:
  using Kind = Descriptors::Kind;
  using Resume = Thread::Resume;
  using Wait = Thread::Wait;

  Nanoseconds now() const { return scheduler_.clock->now; }
  int integer(std::size_t position) const { return static_cast<int>(arguments_[position]); }
  Kind kind(std::size_t position) {
    return scheduler_.descriptors.kind(thread_, integer(position));
  }
  void reply(long result) { thread_.return_from_call(result); }

  /// Returns the deadline that the timespec at `address` sets, or the timeval if `unit` is 1000. A
  /// null address means no deadline.
  Nanoseconds deadline_at(Word address, bool is_absolute = false, Nanoseconds unit = 1) const {
    const auto time = address == 0 ? timespec{kSecondsMax, 0} : thread_.load<timespec>(address);
    if (time.tv_sec >= kSecondsMax) return kForever;
    return (is_absolute ? 0 : now()) + std::max(time.tv_sec, 0L) * kSecond +
           time.tv_nsec % kSecond * unit;
  }

  void wait(Wait reason, Nanoseconds deadline) {
    if (!is_retry_) scheduler_.wake_other_processes(thread_.process);
    if (deadline <= now() && !is_retry_) return idle();
    thread_.wait = reason;
    thread_.deadline = deadline;
    thread_.idle_polls = 0;
  }

  /// Puts a busy-polling thread to sleep. Computing takes no virtual time, so such a thread would
  /// stop the clock.
  void idle() {
    if (++thread_.idle_polls <= kIdlePollsMax) return;
    thread_.wait = Wait::Input;
    thread_.deadline = now() + std::min(thread_.idle_polls - kIdlePollsMax, 10) * kMillisecond;
  }

  [[noreturn]] void throw_unsupported(const char* name) {
    scheduler_.child->drain();
    throw ProgramError(fmt::format(
        "made the system call {}, which virtual time cannot simulate; try --real-time", name));
  }

  /// Runs a call whose argument at `position` points to a copy of `value`. The copy borrows memory
  /// below the red zone of the thread's stack.
  long run_with(Call call, std::size_t position, const auto& value) {
    base::check(thread_.stop == Thread::Stop::CallEntry, "a call is replaced only at its entry");
    const Word address = call.arguments[position] = thread_.registers.rsp - 128 - sizeof value;
    const auto before = thread_.load<std::array<char, sizeof value>>(address);
    thread_.store(address, value);
    const long result = scheduler_.run_instead(thread_, call);
    thread_.store(address, before);
    return result;
  }

  // Time.

  void read_clock() {
    const timespec time = timespec_of(scheduler_.clock->now += SharedClock::kTick);
    if (number_ == SYS_clock_gettime) thread_.store(arguments_[1], time);
    if (number_ == SYS_gettimeofday)
      thread_.store(arguments_[0], timeval{time.tv_sec, time.tv_nsec / 1000});
    if (number_ == SYS_time) thread_.store(arguments_[0], time.tv_sec);
    reply(number_ == SYS_time ? time.tv_sec : 0);
    if (--scheduler_.clock->readings_left >= 0) return;
    scheduler_.clock->readings_left = Scheduler::kClockReadingsMax;
    ++scheduler_.clock_waits;
    wait(Wait::Input, now() + 1);
  }

  void sleep() {
    reply(0);
    wait(Wait::Sleep, number_ == SYS_nanosleep
                          ? deadline_at(arguments_[0])
                          : deadline_at(arguments_[2], (integer(1) & TIMER_ABSTIME) != 0));
  }

  void yield() {
    reply(0);
    idle();
  }

  void set_timer() {
    if (number_ == SYS_alarm && integer(0) != 0) throw_unsupported("alarm");
    if (number_ == SYS_alarm) return;
    const timespec first =
        thread_.load<itimerspec>(arguments_[number_ == SYS_setitimer ? 1 : 2]).it_value;
    scheduler_.refused.erase("timer_settime");
    if (first.tv_sec == 0 && first.tv_nsec == 0) return;
    if (number_ == SYS_setitimer) throw_unsupported("setitimer");
    scheduler_.refused.insert("timer_settime");  // Ruby sets one in case a signal is lost
    reply(0);
  }

  void create_timer_file() {
    if ((integer(1) & ~(TFD_NONBLOCK | TFD_CLOEXEC)) != 0) return;  // The kernel refuses that.
    TimerFile& timer = scheduler_.descriptors.add_timer();
    std::array<char, 32> path{};
    timer.path().copy(path.data(), path.size() - 1);
    const long descriptor = run_with({SYS_open, {0, O_RDONLY | arguments_[1]}}, 0, path);
    timer.hand_over();
    if (descriptor < 0) scheduler_.refused.insert("timerfd_create");
    reply(descriptor);
  }

  void get_or_set_timer_file() {
    TimerFile* const timer = scheduler_.descriptors.timer(thread_, integer(0));
    if (!timer) return;
    const itimerspec old{timespec_of(timer->interval()), timespec_of(timer->remaining(now()))};
    if (number_ == SYS_timerfd_settime) {
      itimerspec next{};
      if (!thread_.read(arguments_[2], &next, sizeof next)) return reply(-EFAULT);
      for (const timespec& each : {next.it_interval, next.it_value})
        if (each.tv_sec < 0 || each.tv_nsec < 0 || each.tv_nsec >= kSecond) return reply(-EINVAL);
      const bool is_armed = next.it_value.tv_sec != 0 || next.it_value.tv_nsec != 0;
      timer->set(
          is_armed ? deadline_at(arguments_[2] + offsetof(itimerspec, it_value),
                                 (integer(1) & TFD_TIMER_ABSTIME) != 0)
                   : kForever,
          std::min(next.it_interval.tv_sec, kSecondsMax) * kSecond + next.it_interval.tv_nsec);
    }
    thread_.store(arguments_[number_ == SYS_timerfd_settime ? 3 : 1], old);
    reply(0);
  }

  void read_timer_file() {
    if (number_ != SYS_read && number_ != SYS_readv) return;
    const auto [address, bytes] = number_ == SYS_read
                                      ? std::array{arguments_[1], arguments_[2]}
                                      : thread_.load<std::array<Word, 2>>(arguments_[1]);
    if (bytes < sizeof(std::uint64_t)) return reply(-EINVAL);
    const std::uint64_t count =
        scheduler_.descriptors.timer(thread_, integer(0))->take_expirations(now());
    if (count == 0) return may_block() ? block(Wait::Descriptors) : idle();
    thread_.store(address, count);
    reply(sizeof count);
  }

  // Waiting.

  void futex() {
    const int operation = integer(1) & FUTEX_CMD_MASK;
    if (operation == FUTEX_WAIT || operation == FUTEX_WAIT_BITSET) {
      if (thread_.load<int>(arguments_[0]) != integer(2)) return reply(-EAGAIN);
      thread_.futex = arguments_[0];
      reply(-ETIMEDOUT);
      return wait(Wait::Futex, deadline_at(arguments_[3], operation == FUTEX_WAIT_BITSET));
    }
    // Futex users must tolerate spurious wakeups, so these operations wake all waiters.
    const bool wakes_all = operation == FUTEX_WAKE_BITSET || operation == FUTEX_REQUEUE ||
                           operation == FUTEX_CMP_REQUEUE;
    if (operation != FUTEX_WAKE && !wakes_all) return;
    if ((integer(1) & FUTEX_PRIVATE_FLAG) == 0)
      scheduler_.wake_shared_futex(thread_.process, arguments_[0]);
    reply(scheduler_.wake_futex(thread_.process, arguments_[0], wakes_all ? INT_MAX : integer(2)));
  }

  /// Takes the result of a poll that ran with a zero timeout, and blocks the thread if nothing was
  /// ready. Returns whether the call will be retried.
  bool finish_poll(long result, Nanoseconds deadline, long empty = 0) {
    reply(result);
    if (is_retry_) deadline = thread_.deadline;
    if (result != empty) return false;
    if (deadline > now()) thread_.resume = Resume::RetryUntilDeadline;
    wait(Wait::Descriptors, deadline);
    return thread_.will_retry();
  }

  /// To ask the kernel costs a second stop, which is saved if the answer is known. That knowledge
  /// expires, because a few calls that make a descriptor ready are not traced.
  void poll_in_milliseconds() {
    Call call = thread_.call;
    const auto timeout =
        static_cast<int>(std::exchange(call.arguments[number_ == SYS_poll ? 2 : 3], 0));
    const bool is_plain_epoll =
        number_ == SYS_epoll_wait || (number_ == SYS_epoll_pwait && arguments_[4] == 0);
    auto& quiet = scheduler_.quiet_epoll;
    long result = 0;
    if (!is_plain_epoll || quiet.process != thread_.process || quiet.descriptor != integer(0) ||
        quiet.trusted_until <= now()) {
      result = scheduler_.run_instead(thread_, call);
      if (is_plain_epoll && result == 0) quiet = {thread_.process, integer(0), now() + 2 * kSecond};
    }
    finish_poll(result, timeout < 0 ? kForever : now() + timeout * kMillisecond);
  }

  void poll_with_timespec() {
    finish_poll(run_with(thread_.call, 2, timespec()), deadline_at(arguments_[2]),
                number_ == SYS_ppoll ? 0 : -EAGAIN);
    if (number_ == SYS_ppoll || thread_.result <= 0) return;
    auto signal = thread_.load<siginfo_t>(arguments_[1]);
    scheduler_.virtualize_sender(thread_, signal);
    thread_.store(arguments_[1], signal);
  }

  void await_signal() {
    finish_poll(run_with({SYS_ppoll, {0, 0, 0, number_ == SYS_pause ? 0 : arguments_[0], 8}}, 2,
                         timespec()),
                kForever);
  }

  void select() {
    const auto bytes = static_cast<std::size_t>(std::clamp(integer(0), 0, 1 << 20) + 63) / 64 * 8;
    std::map<Word, std::string> sets;  // The kernel overwrites these descriptor sets.
    for (const Word each : {arguments_[1], arguments_[2], arguments_[3]})
      if (each != 0) thread_.read(each, sets[each].assign(bytes, 0).data(), bytes);
    if (!finish_poll(run_with(thread_.call, 4, timespec()),
                     deadline_at(arguments_[4], false, number_ == SYS_select ? 1000 : 1)))
      return;
    for (const auto& [address, set] : sets) thread_.write(address, set.data(), bytes);
    thread_.resume = Resume::Retry;  // At the deadline, a last retry clears the sets.
  }

  void await_child() {
    Call call = thread_.call;
    Word& options = call.arguments[number_ == SYS_wait4 ? 2 : 3];
    const bool blocks = (std::exchange(options, options | WNOHANG) & WNOHANG) == 0;
    const long result = scheduler_.run_instead(thread_, call);
    const bool has_none =
        result == 0 && (number_ == SYS_wait4 || thread_.load<siginfo_t>(arguments_[2]).si_pid == 0);
    if (has_none && blocks) return block(Wait::Children);
    reply(result);
    if (has_none) idle();
  }

  void block(Wait reason) {
    thread_.resume = Resume::Retry;
    wait(reason, kForever);
  }

  // Descriptors.

  void read() {
    const Kind source = kind(0);
    if (source == Kind::Invalid || source == Kind::File) return;
    if (source == Kind::Timer) return read_timer_file();
    if (source == Kind::Random && number_ == SYS_read)
      return fill_randomly(arguments_[1], arguments_[2]);
    if (source == Kind::Input) {
      const int own = scheduler_.child->input.reader;
      if (int unread = 0; ioctl(own, FIONREAD, &unread) == 0 && unread > 0) return;
      return (fcntl(own, F_GETFL) & O_NONBLOCK) != 0 ? idle() : block(Wait::Input);
    }
    if (resumed_by_ == Resume::RetryReadable || !may_block()) {
      if (source == Kind::Pipe) scheduler_.wake(Wait::Descriptors);  // A writer may wait for room.
      return;
    }
    thread_.resume = Resume::Retry;
    const long ready = run_with({SYS_poll, {0, 1, 0}}, 0, pollfd{integer(0), POLLIN, 0});
    if (ready > 0) thread_.resume = Resume::RetryReadable;
    if (ready == 0) block(Wait::Descriptors);
  }

  bool may_block() const {
    const int flags = number_ == SYS_recvfrom  ? integer(3)
                      : number_ == SYS_recvmsg ? integer(2)
                                               : 0;
    const std::string facts = proc_file(thread_.id, fmt::format("fdinfo/{}", integer(0)));
    const std::size_t at = facts.find("flags:");
    return (flags & MSG_DONTWAIT) == 0 && at != std::string::npos &&
           (std::strtol(&facts[at + 6], nullptr, 8) & O_NONBLOCK) == 0;
  }

  void write() {
    if (kind(0) != Kind::File) scheduler_.wake(Wait::Descriptors);
  }

  void transfer() { scheduler_.wake(Wait::Descriptors); }

  void close() {
    if (number_ != SYS_close || kind(0) != Kind::File) scheduler_.wake(Wait::Descriptors);
    scheduler_.descriptors.forget();
  }

  void change_epoll() {
    if (integer(1) == EPOLL_CTL_ADD && kind(2) == Kind::Input)
      scheduler_.descriptors.is_input_in_epoll = true;
    scheduler_.wake(Wait::Descriptors);
  }

  /// The C library tries local sockets when it looks up a user or a host.
  void refuse_socket() {
    if (integer(0) == AF_INET || integer(0) == AF_INET6) scheduler_.refused.insert("socket");
    reply(-ENOSYS);
  }

  // Processes.

  /// Turns vfork into fork, because the parent of a vfork would block in the kernel.
  void create() {
    Call call = thread_.call;
    if (number_ == SYS_vfork) call.number = SYS_fork;
    if (number_ == SYS_clone && (arguments_[0] & CLONE_VFORK) != 0)
      call.arguments[0] &= ~Word{CLONE_VFORK | CLONE_VM};
    thread_.set_registers(call.applied_to(thread_.registers));
  }

  /// Blocks an exiting main thread for ever, because the kernel would not report its exit before
  /// that of all other threads.
  void exit_thread() {
    if (thread_.id == thread_.process) block(Wait::Sleep);
  }

  /// Signals reach only the program's own processes. These all stay in one process group, so the
  /// group of any but the first process stands for that process alone.
  void send_signal() {
    const std::size_t first = number_ == SYS_tgkill || number_ == SYS_rt_tgsigqueueinfo ? 1 : 0;
    const int id = integer(first), signal = integer(first + 1);
    const bool is_group = number_ == SYS_kill && id < 0 && id != INT_MIN;
    const Thread* receiver = scheduler_.find(scheduler_.real_id(is_group ? -id : id));
    if (id != 0 && !receiver) return reply(-ESRCH);
    if (is_group && receiver->id == scheduler_.child->pid()) receiver = nullptr;
    const int process = receiver ? receiver->process : 0;
    Call call = thread_.call;
    call.arguments[0] = static_cast<Word>(process);
    call.arguments[first] = static_cast<Word>(receiver ? receiver->id : 0);
    // Linux prefers the main thread for a handler, but not while ptrace has stopped that thread.
    if (number_ == SYS_kill && receiver && receiver != &thread_ &&
        receiver->call.number != SYS_exit && Scheduler::catches(*receiver, signal))
      call.number = SYS_tkill;
    reply(scheduler_.run_instead(thread_, call));
    if (signal == SIGKILL && thread_.result == 0 && process != 0 && process != thread_.process)
      scheduler_.reap_killed(process);
    scheduler_.wake_signalled();
    scheduler_.wake(Wait::Descriptors);  // Calls such as ppoll wait with another signal mask.
  }

  // Facts about the machine.

  void get_random() { fill_randomly(arguments_[0], arguments_[1]); }

  void fill_randomly(Word address, Word bytes) {
    bytes = std::min(bytes, Word{1} << 25);
    std::vector<std::uint64_t> numbers(bytes / 8 + 1);
    for (std::uint64_t& each : numbers) each = scheduler_.entropy.next();
    reply(thread_.write(address, numbers.data(), bytes) ? static_cast<long>(bytes) : -EFAULT);
  }

  void describe_machine() {
    struct sysinfo memory {};
    memory.totalram = memory.freeram = 4UL << 30;
    memory.mem_unit = 1;
    if (number_ == SYS_sysinfo) thread_.store(arguments_[0], memory);
    if (number_ == SYS_getrusage) thread_.store(arguments_[1], rusage());
    if (number_ == SYS_times) thread_.store(arguments_[0], tms());
    if (number_ == SYS_getcpu)
      for (const Word each : {arguments_[0], arguments_[1]}) thread_.store(each, 0);
    if (number_ == SYS_sched_getaffinity) thread_.store(arguments_[2], Word{1});
    // pthread_getattr_np, with which Python and Rust find their stacks, asks for 32 bytes.
    const bool seeks_stack = arguments_[0] != 0 && arguments_[1] == 32;
    scheduler_.has_counted_processors |= number_ == SYS_sched_getaffinity && !seeks_stack;
    reply(number_ == SYS_sched_getaffinity ? sizeof(Word) : 0);
  }

  void get_process_id() { reply(scheduler_.virtual_id(thread_.process)); }
  /// Reports success without effect. The program must stay in its process group, by which it is
  /// awaited and killed.
  void ignore() { reply(0); }

  Scheduler& scheduler_;
  Thread& thread_;
  const long number_ = thread_.call.number;
  const std::array<Word, 6> arguments_ = thread_.call.arguments;
  const Resume resumed_by_ = std::exchange(thread_.resume, Resume::Continue);
  const bool is_retry_ = Thread::is_retry(resumed_by_);
};

const std::map<long, Emulation::Handler>& Emulation::handlers() {
  static const auto table = [] {
    std::map<long, Handler> all;
    const auto add = [&](Handler handler, std::initializer_list<long> numbers) {
      for (const long each : numbers) all[each] = handler;
    };
    add(&Emulation::read_clock, {SYS_clock_gettime, SYS_gettimeofday, SYS_time});
    add(&Emulation::sleep, {SYS_nanosleep, SYS_clock_nanosleep});
    add(&Emulation::yield, {SYS_sched_yield});
    add(&Emulation::set_timer, {SYS_alarm, SYS_setitimer, SYS_timer_settime});
    add(&Emulation::create_timer_file, {SYS_timerfd_create});
    add(&Emulation::get_or_set_timer_file, {SYS_timerfd_gettime, SYS_timerfd_settime});
    add(&Emulation::futex, {SYS_futex});
    add(&Emulation::poll_in_milliseconds, {SYS_poll, SYS_epoll_wait, SYS_epoll_pwait});
    add(&Emulation::poll_with_timespec, {SYS_ppoll, SYS_rt_sigtimedwait});
    add(&Emulation::await_signal, {SYS_pause, SYS_rt_sigsuspend});
    add(&Emulation::select, {SYS_select, SYS_pselect6});
    add(&Emulation::await_child, {SYS_wait4, SYS_waitid});
    add(&Emulation::read, {SYS_read, SYS_readv, SYS_recvfrom, SYS_recvmsg});
    add(&Emulation::write, {SYS_write, SYS_writev, SYS_sendto, SYS_sendmsg, SYS_shutdown});
    add(&Emulation::transfer, {SYS_splice, SYS_tee, SYS_vmsplice, SYS_sendfile});
    add(&Emulation::close, {SYS_close, kCloseRange, SYS_dup2, SYS_dup3});
    add(&Emulation::change_epoll, {SYS_epoll_ctl});
    add(&Emulation::refuse_socket, {SYS_socket});
    add(&Emulation::create, {SYS_clone, SYS_fork, SYS_vfork});
    add(&Emulation::exit_thread, {SYS_exit});
    add(&Emulation::send_signal,
        {SYS_kill, SYS_tkill, SYS_tgkill, SYS_rt_sigqueueinfo, SYS_rt_tgsigqueueinfo});
    add(&Emulation::get_random, {SYS_getrandom});
    add(&Emulation::describe_machine,
        {SYS_sysinfo, SYS_getrusage, SYS_times, SYS_getcpu, SYS_sched_getaffinity});
    add(&Emulation::get_process_id, {SYS_getpid});
    add(&Emulation::ignore, {SYS_setsid, SYS_setpgid, SYS_sched_setaffinity});
    return all;
  }();
  return table;
}

}  // namespace

std::vector<sock_filter> system_call_filter() {
  constexpr std::uint16_t kLoad = BPF_LD | BPF_W | BPF_ABS, kIfEqual = BPF_JMP | BPF_JEQ | BPF_K;
  // Writes to standard output and standard error are too frequent to trace.
  std::vector<sock_filter> rules{
      {kLoad, 0, 0, offsetof(seccomp_data, nr)},   {kIfEqual, 0, 4, SYS_write},
      {kLoad, 0, 0, offsetof(seccomp_data, args)}, {BPF_JMP | BPF_JGT | BPF_K, 0, 1, 2},
      {BPF_RET, 0, 0, SECCOMP_RET_TRACE},          {BPF_RET, 0, 0, SECCOMP_RET_ALLOW}};
  const auto add = [&](long number, std::uint32_t action) {
    rules.push_back({kIfEqual, 0, 1, static_cast<std::uint32_t>(number)});
    rules.push_back({BPF_RET, 0, 0, action});
  };
  for (const auto& [number, handler] : Emulation::handlers()) add(number, SECCOMP_RET_TRACE);
  for (const std::uint32_t number : kMissingCalls) add(number, SECCOMP_RET_ERRNO | ENOSYS);
  rules.push_back({BPF_RET, 0, 0, SECCOMP_RET_ALLOW});
  return rules;
}

void handle_system_call(Scheduler& scheduler, Thread& thread) {
  base::check(thread.stop == Thread::Stop::CallEntry && thread.is_runnable(),
              "a call is handled while its thread is stopped at the entry");
  const auto found = Emulation::handlers().find(thread.call.number);
  if (found != Emulation::handlers().end()) (Emulation(scheduler, thread).*found->second)();
}

void interrupt_system_call(const Scheduler& scheduler, Thread& thread) {
  const Thread::Wait reason = std::exchange(thread.wait, Thread::Wait::None);
  const long number = thread.call.number;
  thread.stop = Thread::Stop::Other;  // A retry must run the program, so that it takes the signal.
  // Polls, sleeps and futexes always end early. Other calls do so if they are still blocked and the
  // handler lacks SA_RESTART.
  if (!thread.has_result() && number != SYS_select && number != SYS_pselect6) {
    if (reason != Thread::Wait::None && thread.will_retry() && number != SYS_exit)
      thread.resume = Thread::Resume::Interrupt;
    return;
  }
  if (reason == Thread::Wait::Input) return;
  if (reason == Thread::Wait::Sleep)
    thread.store(thread.call.arguments[number == SYS_nanosleep ? 1 : 3],
                 timespec_of(std::max(0L, thread.deadline - scheduler.clock->now)));
  thread.return_from_call(-EINTR);
}

}  // namespace ovid::exec
