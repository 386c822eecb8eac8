#include "bench/delay_proxy.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <poll.h>
#include <sys/socket.h>

#include "bench/loopback.hpp"

namespace ovid::bench {
namespace {

/// Copies one direction of a connection, until either side has closed it.
void copy_delayed(const Descriptor& from, const Descriptor& to, Clock::duration delay) {
  std::deque<std::pair<Clock::time_point, std::string>> under_way;
  std::array<char, 1 << 16> buffer{};
  pollfd source{from.number(), POLLIN, 0};
  while (source.fd >= 0 || !under_way.empty()) {
    const std::chrono::nanoseconds wait =
        under_way.empty() ? kPatience : under_way.front().first - Clock::now();
    const timespec timeout{wait / std::chrono::seconds(1),
                           (wait % std::chrono::seconds(1)).count()};
    if (wait.count() <= 0) {
      const std::string& bytes = under_way.front().second;
      if (send(to.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL) != std::ssize(bytes)) break;
      under_way.pop_front();
    } else if (ppoll(&source, 1, &timeout, nullptr) > 0) {
      const ssize_t count = recv(source.fd, buffer.data(), buffer.size(), 0);
      if (count > 0)
        under_way.emplace_back(Clock::now() + delay,
                               std::string(buffer.data(), static_cast<std::size_t>(count)));
      else
        source.fd = -1;
    }
  }
  shutdown(to.number(), SHUT_RDWR);
}

void proxy_connection(const Descriptor& client, int port, Clock::duration delay) {
  const Descriptor server = connect_to(port);
  if (!server) return;
  std::thread replies([&] { copy_delayed(server, client, delay); });
  copy_delayed(client, server, delay);
  replies.join();
}

}  // namespace

Child start_delay_proxy(const std::map<int, int>& ports, Clock::duration round_trip,
                        Sessions sessions) {
  const auto serve = [&](const Channel& parent) {
    std::vector<std::thread> acceptors;
    acceptors.reserve(ports.size());
    for (const auto& each : ports)
      acceptors.emplace_back([&, listener = listen_on(each.first)] {
        for (;;)
          std::thread(proxy_connection, accept_from(listener), each.second, round_trip / 2)
              .detach();
      });
    parent.say(1);
    for (std::thread& each : acceptors) each.join();
  };
  Child proxy = Child::run(serve, sessions);
  hear(proxy, {});
  return proxy;
}

}  // namespace ovid::bench
