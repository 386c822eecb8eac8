#include "bench/slow_disk.hpp"

#include <chrono>
#include <thread>

#include <sys/syscall.h>
#include <unistd.h>

namespace ovid::bench {
namespace {

constexpr std::chrono::seconds kSyncDelay{3};

/// Global, because a sync has no other context. The parent's request stays unread in it.
const Channel* sync_control = nullptr;

int delayed_sync(long call, int descriptor) {
  if (sync_control && sync_control->has_word({})) {
    sync_control->say(0);
    std::this_thread::sleep_for(kSyncDelay);
  }
  return static_cast<int>(syscall(call, descriptor));
}

}  // namespace

void delay_syncs_on_request(const Channel& parent) {
  sync_control = &parent;
}

}  // namespace ovid::bench

extern "C" int fsync(int fd) {
  return ovid::bench::delayed_sync(SYS_fsync, fd);
}

extern "C" int fdatasync(int fildes) {
  return ovid::bench::delayed_sync(SYS_fdatasync, fildes);
}
