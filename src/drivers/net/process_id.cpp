#include "drivers/net/process_id.hpp"

#include <atomic>
#include <cstddef>

#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace ovid::net {
namespace {

using ProcessId = std::atomic<pid_t>;  // 0 is no process's own

std::atomic<ProcessId*> remembered{nullptr};

/// In a page of its own, which is all zeros in a new process; it is never given back.
ProcessId* make_room() {
  const auto size = static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
  void* page = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return nullptr;
  if (madvise(page, size, MADV_WIPEONFORK) == 0) return static_cast<ProcessId*>(page);
  munmap(page, size);
  return nullptr;
}

}  // namespace

void remember_process_id() {
  static ProcessId* const room = make_room();
  remembered.store(room, std::memory_order_release);
}

}  // namespace ovid::net

extern "C" pid_t getpid() noexcept {
  const auto ask = [] { return static_cast<pid_t>(syscall(SYS_getpid)); };
  ovid::net::ProcessId* const known = ovid::net::remembered.load(std::memory_order_acquire);
  if (!known) return ask();
  pid_t id = known->load(std::memory_order_relaxed);
  if (id == 0) known->store(id = ask(), std::memory_order_relaxed);
  return id;
}
