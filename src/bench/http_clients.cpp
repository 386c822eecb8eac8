#include "bench/http_clients.hpp"

#include <algorithm>
#include <array>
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
#include "core/base/letter_case.hpp"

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
  const std::string head = base::lower_case(input.substr(0, head_size));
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

/// Moves the content of the complete chunks of `input` to the end of `text`.
void take_http_chunks(std::string& input, std::string& text) {
  constexpr int kHexadecimal = 16;
  for (std::size_t line = input.find("\r\n"); line != std::string::npos;
       line = input.find("\r\n")) {
    const std::size_t size = std::stoul(input.substr(0, line), nullptr, kHexadecimal);
    if (input.size() < line + size + 4) return;
    text.append(input, line + 2, size);
    input.erase(0, line + size + 4);
  }
}

std::string http_request_for(const HttpCall& call, int port) {
  std::string request = fmt::format("{} {} HTTP/1.1\r\nHost: 127.0.0.1:{}\r\n",
                                    call.body.empty() ? "GET" : "POST", call.target, port);
  if (!call.body.empty())
    request +=
        fmt::format("Content-Type: application/json\r\nContent-Length: {}\r\n", call.body.size());
  if (!call.idempotency_key.empty())
    request += fmt::format("Idempotency-Key: {}\r\n", call.idempotency_key);
  return request.append("\r\n").append(call.body);
}

void send_http_request(const Descriptor& socket, std::string_view request) {
  while (!request.empty())
    if (!send_some(socket, request)) throw BenchError("the server closed a connection");
}

/// Waits for bytes, and appends them to `input`.
void receive_http_bytes(const Descriptor& socket, std::string& input) {
  std::array<char, 4096> buffer;
  const ssize_t size = recv(socket.number(), buffer.data(), buffer.size(), 0);
  if (size <= 0) throw BenchError("the server closed a connection");
  input.append(buffer.data(), static_cast<std::size_t>(size));
}

Descriptor connect_to_http(int port) {
  Descriptor socket = connect_to(port);
  if (!socket) fail(fmt::format("cannot connect to port {}", port));
  return socket;
}

void watch_http_socket(const Descriptor& epoll, int socket, std::size_t index) {
  epoll_event event{.events = EPOLLIN, .data = {.u64 = index}};
  if (epoll_ctl(epoll.number(), EPOLL_CTL_ADD, socket, &event) != 0) fail("epoll_ctl");
}

/// Waits for readable sockets, and returns their events, which it stores in `events`.
std::span<epoll_event> readable_http_sockets(const Descriptor& epoll,
                                             std::span<epoll_event> events) {
  constexpr int kTimeoutMs = std::chrono::milliseconds(kPatience).count();
  const int ready =
      epoll_wait(epoll.number(), events.data(), static_cast<int>(events.size()), kTimeoutMs);
  if (ready < 0 && errno == EINTR) return {};
  if (ready <= 0) throw BenchError("the server does not reply");
  return events.first(static_cast<std::size_t>(ready));
}

/// One connection, with at most one request outstanding.
class HttpClient {
 public:
  explicit HttpClient(int port) : port_(port), socket_(connect_to_http(port)) {}

  int descriptor() const { return socket_.number(); }
  Clock::time_point began() const { return began_; }

  /// False if the job is empty.
  bool begin(std::vector<HttpCall> job) {
    job_ = std::move(job);
    current_ = 0;
    began_ = Clock::now();
    return send_current();
  }

  /// Waits for the socket, and reads from it once. True once the job is complete.
  bool receive() {
    receive_http_bytes(socket_, input_);
    const auto reply = take_http_reply(input_);
    if (!reply) return false;
    HttpCall& call = job_.at(current_);
    if (reply->status.starts_with("409") && !call.after_conflict.empty()) {
      call = {call.after_conflict, "", call.expected};
      return !send_current();
    }
    ++current_;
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
    send_http_request(socket_, http_request_for(job_[current_], port_));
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
  const Descriptor epoll(epoll_create1(EPOLL_CLOEXEC));
  std::vector<epoll_event> events(static_cast<std::size_t>(clients));
  std::vector<HttpClient> all;
  for (std::size_t i = 0; i < events.size(); ++i)
    watch_http_socket(epoll, all.emplace_back(ports[i % ports.size()]).descriptor(), i);
  int active = 0;
  for (HttpClient& client : all) active += client.begin(jobs()) ? 1 : 0;
  while (active > 0) {
    for (const epoll_event& event : readable_http_sockets(epoll, events)) {
      HttpClient& client = all[event.data.u64];
      if (!client.receive()) continue;
      times.add(client.began(), Clock::now(), 1, 0);
      if (!client.begin(jobs())) --active;
    }
  }
}

void repeat_until_success(int port, const HttpCall& call) {
  constexpr std::chrono::milliseconds kRetryPause{100};
  const auto end = Clock::now() + kPatience;
  for (;; std::this_thread::sleep_for(kRetryPause)) {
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

OpenLoop::OpenLoop(std::vector<int> ports, std::function<HttpCall(std::int64_t)> call)
    : ports_(std::move(ports)),
      call_(std::move(call)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      idle_(ports_.size()) {}

void OpenLoop::send(const HttpCall& call) {
  const std::size_t server = static_cast<std::size_t>(calls_++) % ports_.size();
  if (idle_[server].empty()) {
    idle_[server].push_back(connections_.size());
    connections_.push_back({connect_to_http(ports_[server]), server});
    watch_http_socket(epoll_, connections_.back().socket.number(), idle_[server].back());
  }
  Connection& connection = connections_[idle_[server].back()];
  idle_[server].pop_back();
  connection.sent = Clock::now();
  send_http_request(connection.socket, http_request_for(call, ports_[server]));
}

std::vector<OpenLoop::Reply> OpenLoop::run(double calls_per_s, Seconds length) {
  std::vector<Reply> replies;
  std::array<epoll_event, 256> events;
  const Clock::time_point began = Clock::now();
  double sent = 0;
  for (Seconds passed{}; passed < length; passed = Clock::now() - began) {
    for (; sent < calls_per_s * passed.count(); ++sent) send(call_(calls_));
    const int ready = epoll_wait(epoll_.number(), events.data(), events.size(), 1);
    for (const epoll_event& event :
         std::span(events).first(static_cast<std::size_t>(std::max(ready, 0)))) {
      const std::size_t index = event.data.u64;
      Connection& connection = connections_[index];
      std::array<char, 1> next;
      // A gateway closes a connection that has been idle for long.
      if (recv(connection.socket.number(), next.data(), 1, MSG_PEEK) == 0 &&
          std::erase(idle_[connection.server], index) > 0) {
        connection.socket = {};
        continue;
      }
      receive_http_bytes(connection.socket, connection.input);
      const auto reply = take_http_reply(connection.input);
      if (!reply) continue;
      const bool is_rejection = reply->status.starts_with("503");
      if (!is_rejection && !reply->status.starts_with("200"))
        throw BenchError(fmt::format("a call got {}: {}", reply->status, reply->body));
      replies.push_back({connection.sent, Clock::now() - connection.sent, is_rejection});
      idle_[connection.server].push_back(index);
    }
  }
  return replies;
}

HttpStreams::HttpStreams(const std::vector<int>& ports, int count,
                         const std::function<std::string(std::size_t)>& target,
                         const std::string& first)
    : epoll_(epoll_create1(EPOLL_CLOEXEC)) {
  // A larger batch could overflow a server's queue of new connections.
  constexpr int kBatch = 100;
  for (int opened = 0; opened < count; opened += kBatch) {
    const int batch = std::min(kBatch, count - opened);
    for (int i = 0; i < batch; ++i) {
      const std::size_t index = streams_.size();
      const int port = ports[index % ports.size()];
      streams_.push_back({.socket = connect_to_http(port)});
      const Descriptor& socket = streams_.back().socket;
      watch_http_socket(epoll_, socket.number(), index);
      send_http_request(socket, fmt::format("GET {} HTTP/1.1\r\nHost: 127.0.0.1:{}\r\n"
                                            "Accept: text/event-stream\r\n\r\n",
                                            target(index), port));
    }
    await(batch, first);
  }
}

Seconds HttpStreams::change(int port, const HttpCall& call) {
  HttpClient writer(port);
  writer.begin({call});
  await(static_cast<int>(streams_.size()), call.expected);
  const Seconds time = Clock::now() - writer.began();
  while (!writer.receive()) {
  }
  return time;
}

void HttpStreams::await(int count, const std::string& result) {
  std::vector<epoll_event> events(static_cast<std::size_t>(count));
  const auto end = Clock::now() + kPatience;
  while (count > 0) {
    if (Clock::now() > end)
      throw BenchError(fmt::format("{} streams have not received the result {}", count, result));
    for (const epoll_event& event : readable_http_sockets(epoll_, events))
      if (receive(streams_[event.data.u64], result)) --count;
  }
}

bool HttpStreams::receive(Stream& stream, const std::string& result) {
  constexpr std::string_view kData = "data: ";
  receive_http_bytes(stream.socket, stream.input);
  if (!stream.has_head) {
    const std::size_t head_size = stream.input.find("\r\n\r\n");
    if (head_size == std::string::npos) return false;
    const std::string head = stream.input.substr(0, head_size);
    if (!head.starts_with("HTTP/1.1 200") || head.find("chunked") == std::string::npos)
      throw BenchError("expected a stream in chunks: " + stream.input);
    stream.input.erase(0, head_size + 4);
    stream.has_head = true;
  }
  take_http_chunks(stream.input, stream.text);
  bool has_arrived = false;
  for (std::size_t end = stream.text.find('\n'); end != std::string::npos;
       end = stream.text.find('\n')) {
    if (stream.text.starts_with(kData)) {
      std::string data = stream.text.substr(kData.size(), end - kData.size());
      if (data == stream.result) throw BenchError("a stream has repeated the result " + data);
      if (data != result)
        throw BenchError(fmt::format("a stream sent {}; expected {}", data, result));
      stream.result = std::move(data);
      has_arrived = true;
    }
    stream.text.erase(0, end + 1);
  }
  return has_arrived;
}

}  // namespace ovid::bench
