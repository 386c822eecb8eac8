// LD_PRELOAD: a sync creates the file "syncing" and then waits until the file "release" exists.

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

int held(long call, int descriptor) {
  close(creat("syncing", 0600));
  while (access("release", F_OK) != 0) usleep(1000);
  return static_cast<int>(syscall(call, descriptor));
}

}  // namespace

extern "C" int fsync(int fd) {
  return held(SYS_fsync, fd);
}

extern "C" int fdatasync(int fildes) {
  return held(SYS_fdatasync, fildes);
}
