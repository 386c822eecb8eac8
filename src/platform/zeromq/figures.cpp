#include "platform/zeromq/figures.hpp"

#include <cstdio>
#include <ctime>

#include <unistd.h>

namespace ovid::net {
namespace {

using namespace std::chrono_literals;

base::Duration cpu_time() {
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

/// Resident (proc(5), statm); 0 if that is not known.
std::uint64_t memory_bytes() {
  std::FILE* file = std::fopen("/proc/self/statm", "re");
  if (!file) return 0;
  unsigned long pages = 0;
  if (std::fscanf(file, "%*u %lu", &pages) != 1) pages = 0;
  std::fclose(file);
  return std::uint64_t{pages} * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace

void Figures::tell(base::Time now, const node::Node& node, std::size_t clients,
                   std::uint64_t dropped) {
  if (began_ == base::Time{}) began_ = now;
  if (now < due()) return;
  due_ = now + 1s;
  if (stream_.wants<observe::NodeFigures>())
    stream_.tell(observe::NodeFigures{
        node.incarnation(), nodes_, now - began_, cpu_time(), memory_bytes(), clients,
        dropped + node.dropped(), node.unreachable(), certificate_expires_, certificate_warning_});
  node.tell_figures();
}

}  // namespace ovid::net
