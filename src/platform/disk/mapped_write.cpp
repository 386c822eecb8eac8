#include "platform/disk/mapped_write.hpp"

#include <atomic>
#include <csetjmp>
#include <csignal>

namespace ovid::disk {
namespace {

// Global, because a signal handler has no other context.
thread_local std::atomic<sigjmp_buf*> write_in_progress{nullptr};
struct sigaction previous_bus_action;

void on_bus_error(int signal, siginfo_t* info, void* /*context*/) {
  if (info->si_code == BUS_ADRERR)
    if (sigjmp_buf* const recovery = write_in_progress.exchange(nullptr)) siglongjmp(*recovery, 1);
  sigaction(signal, &previous_bus_action, nullptr);
  raise(signal);
}

int install_bus_handler() {
  struct sigaction action {};
  action.sa_sigaction = on_bus_error;
  action.sa_flags = SA_SIGINFO | SA_NODEFER;  // so the jump need not restore the signal mask
  return sigaction(SIGBUS, &action, &previous_bus_action);
}

}  // namespace

bool try_mapped_write(const std::function<void()>& write) {
  [[maybe_unused]] static const int installed = install_bus_handler();
  sigjmp_buf recovery;
  if (sigsetjmp(recovery, 0) != 0) return false;
  write_in_progress.store(&recovery, std::memory_order_relaxed);
  std::atomic_signal_fence(std::memory_order_seq_cst);
  write();
  std::atomic_signal_fence(std::memory_order_seq_cst);
  write_in_progress.store(nullptr, std::memory_order_relaxed);
  return true;
}

}  // namespace ovid::disk
