#include "platform/os/signals.hpp"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"

namespace ovid::app {
namespace {

/// By default they end a process; a node ignores them.
constexpr std::array kNotedOnly{SIGUSR1, SIGUSR2, SIGALRM, SIGXCPU,  SIGVTALRM,
                                SIGPROF, SIGIO,   SIGPWR,  SIGSTKFLT};
/// These end the node and leave a core, also if it was started with `&` by a shell, which ignores
/// SIGQUIT.
constexpr std::array kLeaveACore{SIGQUIT, SIGABRT, SIGSEGV, SIGBUS,
                                 SIGILL,  SIGFPE,  SIGTRAP, SIGSYS};

using Handler = void (*)(int);

/// The signal's present handler: SIG_DFL, SIG_IGN or a function.
Handler handler_of(int signal) {
  struct sigaction action {};
  sigaction(signal, nullptr, &action);
  return action.sa_handler;
}

/// A profiler or a sanitizer may have installed a handler before main.
bool is_somebodys(int signal) {
  const Handler handler = handler_of(signal);
  return handler != SIG_DFL && handler != SIG_IGN;
}

sigset_t ours() {
  sigset_t set;
  sigemptyset(&set);
  // Also if the node was started with `&` by a script, whose shell ignores SIGINT for it.
  sigaddset(&set, SIGTERM);
  sigaddset(&set, SIGINT);
  // nohup(1)
  if (handler_of(SIGHUP) != SIG_IGN) sigaddset(&set, SIGHUP);
  for (const int signal : kNotedOnly)
    if (!is_somebodys(signal)) sigaddset(&set, signal);
  for (int signal = SIGRTMIN; signal <= SIGRTMAX; ++signal)
    if (!is_somebodys(signal)) sigaddset(&set, signal);
  return set;
}

/// A thread that a Python module has started during its import blocks no signal, so the kernel
/// delivers them there. The main thread gets here only after it has unblocked them.
void forward_to_main_thread(int signal) {
  if (syscall(SYS_gettid) == getpid()) std::signal(signal, SIG_DFL);
  syscall(SYS_tgkill, getpid(), getpid(), signal);
}

/// Of a signal in ours(). sigabbrev_np() would need glibc 2.32.
std::string name_of(int signal) {
  constexpr std::pair<int, const char*> kNames[] = {
      {SIGTERM, "SIGTERM"}, {SIGINT, "SIGINT"},   {SIGHUP, "SIGHUP"},   {SIGUSR1, "SIGUSR1"},
      {SIGUSR2, "SIGUSR2"}, {SIGALRM, "SIGALRM"}, {SIGXCPU, "SIGXCPU"}, {SIGVTALRM, "SIGVTALRM"},
      {SIGPROF, "SIGPROF"}, {SIGIO, "SIGPOLL"},   {SIGPWR, "SIGPWR"},   {SIGSTKFLT, "SIGSTKFLT"},
  };
  static_assert(std::size(kNames) == 3 + kNotedOnly.size());
  for (const auto& [number, name] : kNames)
    if (number == signal) return name;
  return fmt::format("SIGRTMIN+{}", signal - SIGRTMIN);
}

/// Under a service manager there is no terminal, and SIGHUP is sent in the hope of a reload.
bool hangup_ends_node() {
  return std::getenv("NOTIFY_SOCKET") == nullptr;
}

const char* meaning_of(int signal) {
  switch (signal) {
    case SIGHUP:
      return hangup_ends_node()
                 ? "its terminal was closed; nohup prevents this"
                 : "nothing is reloaded; a service changes only when you apply its file";
    case SIGXCPU:
      return "the soft limit of CPU time is reached; the hard limit kills the process";
    default:
      return "";
  }
}

}  // namespace

Signals::Signals() {
  const sigset_t set = ours();
  // Only these; signals that the parent had blocked are unblocked.
  sigprocmask(SIG_SETMASK, &set, nullptr);
  for (int signal = 1; signal <= SIGRTMAX; ++signal)
    if (sigismember(&set, signal) == 1 && handler_of(signal) == SIG_DFL)
      std::signal(signal, forward_to_main_thread);
  std::signal(SIGPIPE, SIG_IGN);  // a node continues if its log is closed,
  std::signal(SIGXFSZ, SIG_IGN);  // or may not grow any more
  for (const int signal : kLeaveACore)
    if (handler_of(signal) == SIG_IGN) std::signal(signal, SIG_DFL);
  descriptor_ = disk::Descriptor(signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK));
  if (!descriptor_)
    throw base::CannotStart(fmt::format("cannot create a signalfd: {}", std::strerror(errno)));
}

bool Signals::end_node(observe::Stream& stream) {
  std::array<signalfd_siginfo, 8> come{};
  const ssize_t bytes = read(descriptor(), come.data(), sizeof come);
  const std::size_t count = bytes > 0 ? static_cast<std::size_t>(bytes) / sizeof come[0] : 0;
  for (std::size_t i = 0; i < count; ++i) {
    const int signal = static_cast<int>(come[i].ssi_signo);
    if (signal == SIGTERM && come[i].ssi_code == SI_QUEUE &&
        static_cast<pid_t>(come[i].ssi_pid) == getpid()) {
      stream.tell(observe::SignalEndsNode{});
      return true;
    }
    if (signal == SIGTERM || signal == SIGINT || (signal == SIGHUP && hangup_ends_node())) {
      stream.tell(observe::SignalEndsNode{name_of(signal), meaning_of(signal)});
      return true;
    }
    stream.tell(observe::SignalIgnored{name_of(signal), meaning_of(signal), ++ignored_[signal]});
  }
  return false;
}

void Signals::request_end() {
  // If the queue is full, the kernel still delivers the signal, though without its sender.
  sigqueue(getpid(), SIGTERM, sigval{});
}

void Signals::give_back() {
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
}

}  // namespace ovid::app
