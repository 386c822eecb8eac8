#include "bench/http_clients.hpp"

#include <array>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "bench/loopback.hpp"

namespace ovid::bench {
namespace {

struct HttpReply {
  std::string status;  ///< "200 OK"
  std::string body;
};

/// Removes a complete reply from `input`, if it has one.
std::optional<HttpReply> take_http_reply(std::string& input) {
  constexpr std::string_view kVersion = "HTTP/1.1 ";
  constexpr std::string_view kLength = "\r\ncontent-length:";
  const std::size_t head_size = input.find("\r\n\r\n");
  if (head_size == std::string::npos) return std::nullopt;
  std::string head = input.substr(0, head_size);
  for (char& each : head) each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  const std::string line = input.substr(0, input.find('\r'));
  const std::size_t field = head.find(kLength);
  if (!line.starts_with(kVersion) || field == std::string::npos)
    throw BenchError("expected an HTTP/1.1 reply with a Content-Length: " + line);
  const std::size_t begin = head_size + 4;
  const std::size_t size = std::stoul(head.substr(field + kLength.size()));
  if (input.size() < begin + size) return std::nullopt;
  HttpReply reply{line.substr(kVersion.size()), input.substr(begin, size)};
  reply.body.erase(reply.body.find_last_not_of(" \r\n") + 1);
  input.erase(0, begin + size);
  return reply;
}

/// One connection, with at most one request outstanding.
class HttpClient {
 public:
  explicit HttpClient(int port) : port_(port), socket_(connect_to(port)) {
    if (!socket_) throw BenchError(fmt::format("cannot connect to port {}", port));
  }

  int descriptor() const { return socket_.number(); }
  Clock::time_point began() const { return began_; }

  /// False if the job is empty.
  bool begin(std::vector<HttpCall> job) {
    job_ = std::move(job);
    current_ = 0;
    began_ = Clock::now();
    return send_current();
  }

  /// Reads from the socket, which must be readable. True once the job is complete.
  bool receive() {
    std::array<char, 4096> buffer;
    const ssize_t size = recv(descriptor(), buffer.data(), buffer.size(), 0);
    if (size <= 0) throw BenchError("the server closed a connection");
    const auto reply =
        take_http_reply(input_.append(buffer.data(), static_cast<std::size_t>(size)));
    if (!reply) return false;
    const HttpCall& call = job_.at(current_++);
    if (!reply->status.starts_with("200") && !reply->status.starts_with("201"))
      throw BenchError(fmt::format("{}: {}: {}", call.target, reply->status, reply->body));
    if (!call.expected.empty() && reply->body != call.expected)
      throw BenchError(
          fmt::format("{} returned {}; expected {}", call.target, reply->body, call.expected));
    return !send_current();
  }

 private:
  bool send_current() {
    if (current_ == job_.size()) return false;
    const HttpCall& call = job_[current_];
    std::string request = fmt::format("{} {} HTTP/1.1\r\nHost: 127.0.0.1:{}\r\n",
                                      call.body.empty() ? "GET" : "POST", call.target, port_);
    if (!call.body.empty())
      request +=
          fmt::format("Content-Type: application/json\r\nContent-Length: {}\r\n", call.body.size());
    if (!call.idempotency_key.empty())
      request += fmt::format("Idempotency-Key: {}\r\n", call.idempotency_key);
    request.append("\r\n").append(call.body);
    for (std::string_view rest = request; !rest.empty();)
      if (!send_some(socket_, rest)) throw BenchError("the server closed a connection");
    return true;
  }

  int port_;
  Descriptor socket_;
  std::string input_;
  std::vector<HttpCall> job_;
  std::size_t current_ = 0;
  Clock::time_point began_;
};

}  // namespace

void run_http_jobs(const std::vector<int>& ports, int clients, const HttpJobs& jobs,
                   CommitTimes& times) {
  constexpr int kTimeoutMs = std::chrono::milliseconds(kPatience).count();
  const Descriptor epoll(epoll_create1(EPOLL_CLOEXEC));
  std::vector<epoll_event> events(static_cast<std::size_t>(clients));
  std::vector<HttpClient> all;
  for (std::size_t i = 0; i < events.size(); ++i) {
    const int socket = all.emplace_back(ports[i % ports.size()]).descriptor();
    epoll_event event{.events = EPOLLIN, .data = {.u64 = i}};
    if (epoll_ctl(epoll.number(), EPOLL_CTL_ADD, socket, &event) != 0) fail("epoll_ctl");
  }
  int active = 0;
  for (HttpClient& client : all) active += client.begin(jobs()) ? 1 : 0;
  while (active > 0) {
    const int ready = epoll_wait(epoll.number(), events.data(), clients, kTimeoutMs);
    if (ready < 0 && errno == EINTR) continue;
    if (ready <= 0) throw BenchError("the server does not reply");
    for (const epoll_event& event : std::span(events).first(static_cast<std::size_t>(ready))) {
      HttpClient& client = all[event.data.u64];
      if (!client.receive()) continue;
      times.add(client.began(), Clock::now(), 1, 0);
      if (!client.begin(jobs())) --active;
    }
  }
}

void repeat_until_success(int port, const HttpCall& call) {
  constexpr std::chrono::milliseconds kPause{100};
  const auto end = Clock::now() + kPatience;
  for (;; std::this_thread::sleep_for(kPause)) {
    std::vector<HttpCall> job{call};
    const HttpJobs once = [&] { return std::exchange(job, {}); };
    try {
      CommitTimes ignored(Clock::now());
      return run_http_jobs({port}, 1, once, ignored);
    } catch (const BenchError&) {
      if (Clock::now() > end) throw;
    }
  }
}

}  // namespace ovid::bench
