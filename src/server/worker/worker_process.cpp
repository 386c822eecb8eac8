#include "server/worker/worker_process.hpp"

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include "core/base/shown.hpp"
#include "drivers/disk/folder.hpp"

namespace ovid::app {
namespace {

constexpr int kWorkerProtocol = 1;
constexpr std::size_t kWorkerReplyBytesMax = std::size_t{64} << 20;
constexpr std::size_t kWorkerOutputLineBytesMax = std::size_t{64} << 10;
/// This limits what one turn of the box reads from each descriptor.
constexpr std::size_t kWorkerReadBytes = std::size_t{16} << 10;
constexpr std::chrono::seconds kWorkerStartTimeout{60};
/// A process that the worker has forked may keep the socket open, and so hide the worker's exit.
constexpr std::chrono::seconds kWorkerExitCheckInterval{1};
constexpr std::chrono::milliseconds kKilledWorkerCheckInterval{10};

}  // namespace

WorkerProcess::WorkerProcess(const Setup& setup, net::Epoll& epoll, base::Time now)
    : setup_(setup),
      started_(now),
      replies_(kWorkerReplyBytesMax),
      printed_(kWorkerOutputLineBytesMax) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    disk::fail("create a socket");
  socket_ = disk::Descriptor(ends[0]);
  const disk::Descriptor its_socket(ends[1]);
  if (pipe2(ends.data(), O_CLOEXEC) != 0) disk::fail("create a pipe");
  output_ = disk::Descriptor(ends[0]);
  const disk::Descriptor its_output(ends[1]);
  for (const int ours : {socket_.number(), output_.number()}) fcntl(ours, F_SETFL, O_NONBLOCK);
  epoll.watch_writable(socket_.number(), 0);
  epoll.watch(output_.number(), 0);
  // In a session of its own, the worker gets no signal from the terminal.
  child_.emplace(
      ChildProcess::Setup{ChildProcess::kDevNull, its_output.number(), its_output.number(), true},
      [&] {
        keep_only_as_descriptor_3(its_socket.number());
        unblock_all_signals();
        exec_program(setup.command.at(0), setup.command);
      });
  request({{"type", "hello"}, {"protocol", kWorkerProtocol}, {"role", setup.role}},
          [this](const nlohmann::json& hello) { greeted(hello); });
}

WorkerProcess::~WorkerProcess() {
  kill({});
}

void WorkerProcess::greeted(const nlohmann::json& hello) {
  if (const int protocol = hello.at("protocol"); protocol != kWorkerProtocol)
    return kill(
        fmt::format("speaks protocol {}, not {}; restart the box", protocol, kWorkerProtocol));
  const std::uint32_t version = hello.at("code_version");
  const std::uint32_t hash = hello.at("code_hash");
  if (version != setup_.code_version || hash != setup_.code_hash)
    return kill(
        fmt::format("has found other code (version {}, hash {:08x}) than its box runs (version {}, "
                    "hash {:08x}); restart the box, or put its code back",
                    version, hash, setup_.code_version, setup_.code_hash));
  has_greeted_ = true;
}

void WorkerProcess::request(nlohmann::json request, OnReply on_reply) {
  request["id"] = ++last_id_;
  open_.emplace(last_id_, std::move(on_reply));
  unsent_.push_back(request.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n');
  deadline_ = {};
}

void WorkerProcess::kill(const std::string& why) {
  if (std::exchange(is_killed_, true)) return;
  kill_reason_ = why;
  child_->send_signal(SIGKILL);
  ::kill(-child_->pid(), SIGKILL);
  deadline_ = {};
}

void WorkerProcess::work(base::Time now) {
  if (end_) return;
  write_requests();
  const bool has_replies = read_replies();
  const bool has_output = read_output();
  if (!has_greeted_ && now >= started_ + kWorkerStartTimeout)
    kill(fmt::format("has not started within {} s", kWorkerStartTimeout.count()));
  if (is_killed_ || now >= exit_check_) {
    exit_check_ = now + (is_killed_ ? kKilledWorkerCheckInterval : kWorkerExitCheckInterval);
    if (const auto exit = child_->wait_for({})) {
      kill({});
      // Its last lines explain a crash, and take at most the capacity of the pipe.
      for (int left = 4; left > 0 && read_output();) --left;
      end_ = kill_reason_.empty() ? fmt::format("has ended ({})", exit->text) : kill_reason_;
    }
  }
  deadline_ = has_replies || has_output ? base::Time{} : exit_check_;
}

void WorkerProcess::write_requests() {
  while (!unsent_.empty() && !is_killed_) {
    std::string& line = unsent_.front();
    const ssize_t count = send(socket_.number(), line.data(), line.size(), MSG_NOSIGNAL);
    if (count < 0) return;  // Either the socket is full, or the next read finds it closed.
    if (line.erase(0, static_cast<std::size_t>(count)).empty()) unsent_.pop_front();
  }
}

bool WorkerProcess::read_replies() {
  if (is_killed_) return false;
  std::array<char, kWorkerReadBytes> bytes;
  const ssize_t count = ::read(socket_.number(), bytes.data(), bytes.size());
  if (count <= 0) {
    if (count == 0 || errno != EAGAIN) kill({});
    return false;
  }
  replies_.feed(
      {bytes.data(), static_cast<std::size_t>(count)},
      [this](std::string_view line) {
        receive(line);
        return !is_killed_;
      },
      [this] { kill(fmt::format("has sent a line of over {} bytes", kWorkerReplyBytesMax)); });
  return true;
}

void WorkerProcess::receive(std::string_view line) try {
  const auto reply = nlohmann::json::parse(line);
  const auto answered = open_.extract(reply.at("id").get<std::uint64_t>());
  if (answered.empty()) return kill("has replied to no open request: " + base::shown(line));
  answered.mapped()(reply);
} catch (const nlohmann::json::exception&) {
  kill("has sent a malformed reply: " + base::shown(line));
}

bool WorkerProcess::read_output() {
  std::array<char, kWorkerReadBytes> bytes;
  const ssize_t count = ::read(output_.number(), bytes.data(), bytes.size());
  if (count <= 0) return false;
  printed_.feed(
      {bytes.data(), static_cast<std::size_t>(count)},
      [this](std::string_view line) {
        setup_.log(base::Severity::Info, line);
        return true;
      },
      [this] {
        setup_.log(base::Severity::Info,
                   fmt::format("(a line of over {} bytes)", kWorkerOutputLineBytesMax));
      });
  return true;
}

}  // namespace ovid::app
