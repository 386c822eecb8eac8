#include "bench/resp_clients.hpp"

#include <array>
#include <cerrno>
#include <span>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "bench/asker.hpp"
#include "bench/loopback.hpp"

namespace ovid::bench {

RespClients::RespClients(int port, const CommitPlan& plan, int pipeline)
    : plan_(plan), pipeline_(pipeline), epoll_(epoll_create1(EPOLL_CLOEXEC)) {
  for (int client = 0; client < plan.clients; ++client) {
    epoll_event event{.events = EPOLLIN, .data = {.u64 = connections_.size()}};
    connections_.push_back({connect_to(port)});
    if (epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, connections_.back().socket.number(), &event) != 0)
      throw BenchError(fmt::format("cannot connect to port {}", port));
  }
}

Commits RespClients::run_until(const std::function<bool(std::int64_t)>& done) {
  constexpr std::chrono::milliseconds kPollInterval{5};
  constexpr int kTimeoutMs = std::chrono::milliseconds(kPatience).count();
  CommitTimes times(Clock::now());
  for (Connection& connection : connections_) send_batch(connection);
  bool sending = true;
  Clock::time_point polled;
  std::vector<epoll_event> events(connections_.size());
  for (int active = plan_.clients; active > 0;) {
    const int ready = epoll_wait(epoll_.number(), events.data(), plan_.clients, kTimeoutMs);
    if (ready < 0 && errno == EINTR) continue;
    if (ready <= 0) throw BenchError("the server does not reply");
    if (const auto now = Clock::now(); sending && now - polled >= kPollInterval) {
      polled = now;
      sending = !done(sent_);
    }
    for (const epoll_event& event : std::span(events).first(static_cast<std::size_t>(ready))) {
      Connection& connection = connections_[event.data.u64];
      receive(connection);
      if (connection.awaited > 0) continue;
      times.add(connection.sent, Clock::now(), pipeline_, std::exchange(connection.failed, 0));
      if (sending)
        send_batch(connection);
      else
        --active;
    }
  }
  return times.summary();
}

Commits RespClients::run_for(Clock::duration length) {
  return run_until([end = Clock::now() + length](std::int64_t) { return Clock::now() >= end; });
}

Commits RespClients::run() {
  require_success(run_for(plan_.warm_up()));
  return require_success(run_for(plan_.length));
}

Commits RespClients::fill(int port, std::int64_t keys, int passes) {
  RespClients clients(port, {.clients = 16, .keys = keys}, 64);
  return clients.require_success(
      clients.run_until([=](std::int64_t sent) { return sent >= keys * passes; }));
}

Commits RespClients::require_success(const Commits& commits) const {
  if (commits.failed > 0) throw BenchError("a command failed: " + last_error_);
  return commits;
}

void RespClients::send_batch(Connection& connection) {
  static_assert(kValueBytes == 100 && CommitPlan::kKeyBytes == 12);
  output_.clear();
  for (int i = 0; i < pipeline_; ++i) {
    output_ += plan_.reads ? "*2\r\n$3\r\nGET\r\n$12\r\n" : "*3\r\n$3\r\nSET\r\n$12\r\n";
    output_ += plan_.key(sent_++);
    if (!plan_.reads) output_.append("\r\n$100\r\n").append(kValueBytes, 'x');
    output_ += "\r\n";
  }
  connection.awaited = pipeline_;
  connection.sent = Clock::now();
  for (std::string_view rest = output_; !rest.empty();)
    if (!send_some(connection.socket, rest)) throw BenchError("the server closed a connection");
}

/// Values contain no line break, so every line but the length of a value ends a reply.
void RespClients::receive(Connection& connection) {
  std::array<char, 16384> buffer;
  const ssize_t size = recv(connection.socket.number(), buffer.data(), buffer.size(), 0);
  if (size <= 0) throw BenchError("the server closed a connection");
  std::string_view rest = connection.input.append(buffer.data(), static_cast<std::size_t>(size));
  for (auto end = rest.find("\r\n"); end != std::string_view::npos; end = rest.find("\r\n")) {
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + 2);
    if (line == "$100") continue;
    --connection.awaited;
    if (plan_.reads ? line.starts_with('x') : line == "+OK") continue;
    ++connection.failed;
    last_error_ = line;
  }
  connection.input.erase(0, connection.input.size() - rest.size());
}

}  // namespace ovid::bench
