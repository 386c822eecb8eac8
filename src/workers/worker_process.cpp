#include "workers/worker_process.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>

#include "core/base/shown.hpp"
#include "drivers/disk/folder.hpp"
#include "drivers/net/now.hpp"
#include "os/parent_death.hpp"

namespace ovid::workers {
namespace {

constexpr int kWorkerProtocol = 1;
constexpr std::size_t kWorkerReplyBytesMax = std::size_t{64} << 20;
constexpr std::size_t kWorkerOutputLineBytesMax = std::size_t{64} << 10;
/// This limits what one turn of the box reads from each descriptor.
constexpr std::size_t kWorkerReadBytes = std::size_t{16} << 10;
constexpr std::size_t kWorkerFirstOutputBytesMax = 1500;
constexpr std::chrono::seconds kTaskWorkerStartTimeout{60};
/// Commands and calls wait for a worker of handlers.
constexpr std::chrono::seconds kHandlerWorkerStartTimeout{10};
constexpr std::chrono::milliseconds kWorkerWriteRetryInterval{1};
/// A process that the worker has forked may keep the socket open, and so hide the worker's exit.
constexpr std::chrono::seconds kWorkerExitCheckInterval{1};
constexpr std::chrono::milliseconds kKilledWorkerCheckInterval{10};
/// A worker that exits may close its socket first, and a signal would then hide its exit status.
constexpr std::chrono::seconds kWorkerExitTimeMax{1};

}  // namespace

WorkerProcess::WorkerProcess(const Setup& setup, net::Epoll* epoll, base::Time now)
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
  if (pipe2(ends.data(), O_CLOEXEC) != 0) disk::fail("create a pipe");
  parent_death_pipe_ = {disk::Descriptor(ends[0]), disk::Descriptor(ends[1])};
  for (const int ours : {socket_.number(), output_.number()}) fcntl(ours, F_SETFL, O_NONBLOCK);
  const bool runs_tasks = setup.role == Role::Tasks;
  if (epoll) {
    // A socket becomes writable whenever the worker has read, which would cost each handler a turn.
    runs_tasks ? epoll->watch_writable(socket_.number(), 0) : epoll->watch(socket_.number(), 0);
    epoll->watch(output_.number(), 0);
  }
  // In a session of its own, the worker gets no signal from the terminal.
  child_.emplace(app::ChildProcess::Setup{app::ChildProcess::kDevNull, its_output.number(),
                                          its_output.number(), true},
                 [&] {
                   app::keep_only_as_descriptor_3(its_socket.number());
                   app::unblock_all_signals();
                   app::exec_program(setup.command.at(0), setup.command);
                 });
  app::kill_group_when_closed({parent_death_pipe_[0].number(), parent_death_pipe_[1].number()},
                              child_->pid());
  request({{"type", "hello"},
           {"protocol", kWorkerProtocol},
           {"role", runs_tasks ? "tasks" : "handlers"}},
          [this](nlohmann::json& hello) { greeted(hello); });
}

WorkerProcess::~WorkerProcess() {
  kill({});
}

void WorkerProcess::greeted(nlohmann::json& hello) {
  const bool is_first = setup_.code_version == 0;
  if (const nlohmann::json& error = hello["error"]; !error.is_null())
    return kill("cannot start: " + error.get<std::string>());
  const int protocol = hello.at("protocol");
  has_other_code_ = protocol != kWorkerProtocol;
  if (has_other_code_)
    return kill(fmt::format(
        "speaks protocol {}, not {}; {}", protocol, kWorkerProtocol,
        is_first ? "give it the library of this release, from `ovid new`" : "restart the box"));
  code_version_ = hello.at("code_version");
  // For a kind, the hash 0 means that its code is part of Ovid's program.
  code_hash_ = std::max(hello.at("code_hash").get<std::uint32_t>(), 1U);
  if (code_version_ == 0 || hello["code_version"] != code_version_)
    return kill(fmt::format("has the code version {}; expected an integer from 1",
                            hello["code_version"].dump()));
  has_other_code_ =
      !is_first && (code_version_ != setup_.code_version || code_hash_ != setup_.code_hash);
  if (has_other_code_)
    return kill(
        fmt::format("has found other code (version {}, hash {:08x}) than its box runs (version {}, "
                    "hash {:08x}); restart the box, or put its code back",
                    code_version_, code_hash_, setup_.code_version, setup_.code_hash));
  hello.erase("error");
  hello_ = std::move(hello);
  has_greeted_ = true;
}

void WorkerProcess::request(const nlohmann::json& request, OnReply on_reply) {
  open_.emplace(++last_id_, std::move(on_reply));
  std::string line = request.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  line.pop_back();
  unsent_.push_back(std::move(line) + fmt::format(",\"id\":{}}}\n", last_id_));
  write_requests();
}

void WorkerProcess::kill(const std::string& why) {
  if (std::exchange(is_signalled_, true)) return;
  is_killed_ = true;
  kill_reason_ = why;
  child_->send_signal(SIGKILL);
  ::kill(-child_->pid(), SIGKILL);
  deadline_ = {};
}

void WorkerProcess::work(base::Time now) {
  if (end_) return;
  const bool has_output = read_output();
  const bool has_replies = read_replies();
  const auto timeout =
      setup_.role == Role::Tasks ? kTaskWorkerStartTimeout : kHandlerWorkerStartTimeout;
  if (!has_greeted_ && now >= started_ + timeout)
    kill(fmt::format("has not started within {} s: it does not answer `hello` on descriptor 3",
                     timeout.count()));
  if (is_killed_ || now >= exit_check_) check_exit(now);
  deadline_ = has_replies || has_output ? base::Time{} : exit_check_;
  write_requests();
}

void WorkerProcess::check_exit(base::Time now) {
  if (setup_.role == Role::Handlers && !is_killed_ && !open_.empty() && child_->is_stopped()) {
    was_interrupted_ = true;
    kill("was stopped by a signal");
  }
  exit_check_ = now + (is_killed_ ? kKilledWorkerCheckInterval : kWorkerExitCheckInterval);
  const auto exit = child_->wait_for({});
  if (!exit && now >= kill_at_) kill("has closed its socket");
  if (!exit) return;
  kill({});
  // Its last lines explain a crash, and take at most the capacity of the pipe.
  for (int left = 4; left > 0 && read_output();) --left;
  const auto log_unfinished = [this](std::string_view line) {
    if (!line.empty()) setup_.log(base::Severity::Info, line);
    return true;
  };
  printed_.feed("\n", log_unfinished, [] {});
  end_ = kill_reason_.empty() ? fmt::format("has ended ({})", exit->text) : kill_reason_;
  for (const int signal : {SIGKILL, SIGTERM, SIGINT, SIGHUP})
    was_interrupted_ |= kill_reason_.empty() && exit->signal == signal;
  if (has_greeted_ || setup_.role == Role::Tasks) return;
  if (kill_reason_.empty()) *end_ += " without answering `hello` of the worker protocol";
  first_output_.erase(first_output_.find_last_not_of(" \r\n") + 1);
  if (!first_output_.empty()) *end_ += "; it printed: " + base::on_one_line(first_output_);
}

void WorkerProcess::wait(base::Duration timeout) {
  const auto wanted = static_cast<short>(unsent_.empty() ? POLLIN : POLLIN | POLLOUT);
  std::array<pollfd, 2> ends{
      {{is_killed_ ? -1 : socket_.number(), wanted, 0}, {output_.number(), POLLIN, 0}}};
  poll(ends.data(), ends.size(),
       static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(timeout).count()));
  // Whatever this leaves unread, the epoll set still reports.
  if (ends[1].revents != 0) read_output();
  if ((ends[0].revents & ~POLLOUT) != 0) read_replies();
  write_requests();
}

void WorkerProcess::write_requests() {
  while (!unsent_.empty() && !is_killed_) {
    std::string& line = unsent_.front();
    const ssize_t count = send(socket_.number(), line.data(), line.size(), MSG_NOSIGNAL);
    if (count < 0) {  // Either the socket is full, or the next read finds it closed.
      if (setup_.role == Role::Handlers)
        deadline_ = std::min(deadline_, net::now() + kWorkerWriteRetryInterval);
      return;
    }
    if (line.erase(0, static_cast<std::size_t>(count)).empty()) unsent_.pop_front();
  }
}

bool WorkerProcess::read_replies() {
  if (is_killed_) return false;
  std::array<char, kWorkerReadBytes> bytes;
  const ssize_t count = ::read(socket_.number(), bytes.data(), bytes.size());
  if (count <= 0) {
    if (count < 0 && errno == EAGAIN) return false;
    is_killed_ = true;
    kill_at_ = net::now() + kWorkerExitTimeMax;
    deadline_ = {};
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
  auto reply = nlohmann::json::parse(line);
  const auto answered = open_.extract(reply.at("id").get<std::uint64_t>());
  if (answered.empty()) return kill("has replied to no open request: " + base::shown(line));
  answered.mapped()(reply);
} catch (const nlohmann::json::exception&) {
  kill("has sent a malformed reply: " + base::shown(line));
}

bool WorkerProcess::read_output() {
  std::array<char, kWorkerReadBytes> bytes;
  const ssize_t count = ::read(output_.number(), bytes.data(), bytes.size());
  if (count == 0) output_ = {};  // Otherwise wait() would never block again.
  if (count <= 0) return false;
  if (!has_greeted_) {
    first_output_.append(bytes.data(), static_cast<std::size_t>(count));
    first_output_.erase(
        0, std::max(first_output_.size(), kWorkerFirstOutputBytesMax) - kWorkerFirstOutputBytesMax);
  }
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

}  // namespace ovid::workers
