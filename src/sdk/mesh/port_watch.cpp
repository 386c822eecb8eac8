#include "sdk/mesh/port_watch.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>

#include <sys/epoll.h>
#include <sys/eventfd.h>

#include "core/base/cannot_start.hpp"

namespace ovid::mesh {
namespace {

int checked(int result, const char* call) {
  if (result < 0) throw base::CannotStart(std::string(call) + ": " + std::strerror(errno));
  return result;
}

disk::Descriptor make_epoll() {
  return disk::Descriptor(checked(epoll_create1(EPOLL_CLOEXEC), "epoll_create1"));
}

void watch(const disk::Descriptor& epoll, int descriptor, std::uint32_t events) {
  epoll_event event{.events = events, .data = {.fd = descriptor}};
  checked(epoll_ctl(epoll.number(), EPOLL_CTL_ADD, descriptor, &event), "epoll_ctl");
}

}  // namespace

disk::Descriptor make_eventfd() {
  return disk::Descriptor(checked(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd"));
}

/// The program's instance is edge-triggered, because its thread may leave an arrival to the node's
/// thread and wait again at once. So nobody needs to read the interrupts either.
PortWatch::PortWatch(int inbound) : for_program_(make_epoll()), for_node_(make_epoll()) {
  watch(for_program_, interrupts_.number(), EPOLLIN | EPOLLET);
  watch(for_program_, inbound, EPOLLIN | EPOLLET | EPOLLEXCLUSIVE);
  watch(for_node_, inbound, EPOLLIN | EPOLLEXCLUSIVE);
}

bool PortWatch::wait(std::chrono::milliseconds timeout) const {
  std::array<epoll_event, 2> events{};
  const auto ms = std::min<std::int64_t>(timeout.count(), std::numeric_limits<int>::max());
  const int count =
      epoll_wait(for_program_.number(), events.data(), events.size(), static_cast<int>(ms));
  // A timeout or a signal may coincide with a wake-up.
  return count != 1 || events.front().data.fd != interrupts_.number();
}

void PortWatch::interrupt() const {
  eventfd_write(interrupts_.number(), 1);
}

}  // namespace ovid::mesh
