#include "runtime/workers/worker_process.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <fstream>
#include <sstream>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>

#include "agents/entities/call.hpp"
#include "core/base/shown.hpp"
#include "platform/disk/folder.hpp"
#include "platform/os/parent_death.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/workers/reply_line.hpp"
#include "runtime/workers/worker_exits.hpp"
#include "runtime/workers/worker_messages.hpp"

namespace ovid::workers {
namespace {

constexpr int kWorkerProtocol = 1;
/// An earlier box ignores the fields of these, so a library uses only those that `hello` lists.
constexpr std::array kWorkerFeatures{
    "cancel_tasks", "task_limits", "retry_after", "unstorable_results",
    "tables",       "workflows",   "task_log"};
constexpr std::size_t kWorkerReplyBytesMax = std::size_t{64} << 20;
constexpr std::size_t kWorkerOutputLineBytesMax = std::size_t{64} << 10;
/// This limits what one turn of the box reads from each descriptor.
constexpr std::size_t kWorkerReadBytes = std::size_t{16} << 10;
constexpr std::size_t kWorkerFirstOutputBytesMax = 1500;
constexpr std::size_t kTracebackBytesMax = std::size_t{64} << 10;
constexpr std::chrono::milliseconds kWorkerWriteRetryInterval{1};
/// A process that the worker has forked may keep the socket open, and so hide the worker's exit.
constexpr std::chrono::seconds kWorkerExitCheckInterval{1};
constexpr std::chrono::milliseconds kKilledWorkerCheckInterval{10};

/// Returns how many processes the kernel has killed for a lack of memory, also within a cgroup.
std::uint64_t oom_kills() {
  std::ifstream statistics("/proc/vmstat");
  std::string name;
  for (std::uint64_t count = 0; statistics >> name >> count;)
    if (name == "oom_kill") return count;
  return 0;
}

/// For a child before its exec. When memory runs out, the kernel then kills it instead of its box.
void volunteer_for_oom_kill() {
  constexpr std::string_view kFirstVictim = "1000";
  const disk::Descriptor file(open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC));
  [[maybe_unused]] const ssize_t written =
      write(file.number(), kFirstVictim.data(), kFirstVictim.size());
}

}  // namespace

WorkerProcess::WorkerProcess(const Setup& setup, net::Epoll* epoll, base::Time now,
                             base::Duration start_timeout)
    : Process(now, start_timeout),
      setup_(setup),
      replies_(kWorkerReplyBytesMax),
      printed_(kWorkerOutputLineBytesMax) {
  oom_kills_.fill(oom_kills());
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
                   volunteer_for_oom_kill();
                   app::exec_program(setup.program.command.at(0), setup.program.command);
                 });
  app::kill_group_when_closed({parent_death_pipe_[0].number(), parent_death_pipe_[1].number()},
                              child_->pid());
  nlohmann::json hello{{"type", "hello"},
                       {"protocol", kWorkerProtocol},
                       {"role", runs_tasks ? "tasks" : "handlers"},
                       {"features", kWorkerFeatures},
                       {"wants_constants", setup.wants_constants}};
  if (!setup.program.sources.empty()) hello["sources"] = setup.program.sources;
  if (setup.exits) hello["exit_seconds"] = kExitHandlersTimeMax.count();
  request(hello, [this](nlohmann::json& reply) { greeted(reply); });
}

WorkerProcess::~WorkerProcess() {
  if (!begin_exit()) send_kill();
}

bool WorkerProcess::declares(const char* flag) const {
  const auto found = hello_.find(flag);
  return found != hello_.end() && *found == true;
}

WorkerProcess::Code WorkerProcess::code() const {
  // For a kind, the hash 0 means that its code is part of Ovid's program.
  return {hello_.at("code_version"), std::max(hello_.at("code_hash").get<std::uint32_t>(), 1U)};
}

void WorkerProcess::greeted(nlohmann::json& hello) {
  if (const nlohmann::json& error = hello["error"]; !error.is_null())
    return reject("cannot start: " + error.get<std::string>());
  hello.erase("error");
  hello_ = std::move(hello);
  if (const int protocol = hello_.at("protocol"); protocol != kWorkerProtocol)
    return kill({Lifecycle::Cause::OtherCode,
                 fmt::format("speaks protocol {}, not {}; {}", protocol, kWorkerProtocol,
                             setup_.code ? "restart the box"
                                         : "renew its library with `ovid new --update`")});
  const Code found = code();
  if (found.version == 0 || hello_["code_version"] != found.version)
    return reject(fmt::format("has the code version {}; expected an integer from 1",
                              hello_["code_version"].dump()));
  if (setup_.code && found != setup_.code)
    return kill(
        {Lifecycle::Cause::OtherCode,
         fmt::format("has found other code (version {}, hash {:08x}) than its box runs (version "
                     "{}, hash {:08x}); restart the box, or put its code back",
                     found.version, found.hash, setup_.code->version, setup_.code->hash)});
  is_pipelined_ = declares("pipelining");
  state().greet();
}

void WorkerProcess::request(const nlohmann::json& request, OnReply on_reply, OnRead on_read) {
  unsent_ += request.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  end_request(std::move(on_reply), std::move(on_read));
  write_requests();
}

void WorkerProcess::handle(const entities::HandlerInput& input, OnFinished on_finished) {
  write_handle_request(unsent_, input);
  end_request(
      [cause = input.event.cause, awaited = awaited_of(input.event),
       is_checked = setup_.program.checks_json,
       on_finished = std::move(on_finished)](const nlohmann::json& reply) {
        on_finished({outcome_in(reply, cause, is_checked, awaited), has_used_time(reply)});
      },
      reader_of(input));
  next_write_ = {};
}

void WorkerProcess::run(const entities::TaskAttempt& attempt, entities::TaskRunner::OnResult done) {
  base::LogFields fields{.task = attempt.name, .attempt = attempt.number};
  if (setup_.schema)
    fields =
        log_fields(*setup_.schema, attempt.entity, attempt.trace, attempt.name, attempt.number);
  const auto on_reply = [this, fields, done = std::move(done)](const nlohmann::json& reply) {
    if (const auto trace = reply.find("traceback"); trace != reply.end() && trace->is_string())
      log_traceback(fields, base::truncated(trace->get<std::string>(), kTracebackBytesMax));
    done(task_result_in(reply, setup_.program.checks_json));
  };
  write_task_request(unsent_, "task", attempt);
  end_request(on_reply, {});
  write_requests();
  open_.at(last_id_).attempt = std::move(fields);
}

void WorkerProcess::log(base::Severity severity, const std::string& text,
                        const base::LogFields& attempt) const {
  setup_.attempt_log ? setup_.attempt_log(severity, text, attempt) : setup_.log(severity, text);
}

void WorkerProcess::log_task_line(const base::LogFields& attempt,
                                  const entities::LogLine& line) const {
  const std::string origin = attempt.empty()
                                 ? ""
                                 : fmt::format("{}: attempt {} of task {}: ", attempt.entity,
                                               attempt.attempt, attempt.task);
  log(line.severity, origin + redactor_.redacted(line.text), attempt);
}

void WorkerProcess::log_traceback(const base::LogFields& attempt, const std::string& traceback) {
  // The host logs the same attempts, with the first line of their error.
  if (!std::has_single_bit(attempt.attempt) && !task_tracebacks_.contains(traceback)) return;
  const std::uint64_t count = task_tracebacks_.add(traceback, net::now() - base::Time());
  if (count == 1) {
    std::istringstream lines(traceback);
    for (std::string line; std::getline(lines, line);) log(base::Severity::Warning, line, attempt);
  } else if (std::has_single_bit(count)) {
    log(base::Severity::Warning,
        fmt::format("task {} failed (same traceback, {} times)", attempt.task, count), attempt);
  }
}

void WorkerProcess::cancel(const std::string& task_id, bool has_timed_out) {
  // The library of 0.5.0 replies with an error, and lets the attempt go on.
  request({{"type", "cancel"}, {"task_id", task_id}, {"timed_out", has_timed_out}},
          [](const nlohmann::json&) {});
}

void WorkerProcess::ping(std::function<void()> on_reply) {
  request({{"type", "ping"}}, [done = std::move(on_reply)](const nlohmann::json&) { done(); });
}

void WorkerProcess::report(const entities::FailureReport& failure) {
  if (!declares("reports_failures")) return;
  request({{"type", "failure"},
           {"entity_type", failure.entity.type},
           {"entity_key", failure.entity.key},
           {"name", failure.name},
           {"reason", failure.error},
           {"method", failure.method},
           {"task_id", failure.task_id},
           {"attempt", failure.attempt}},
          [](const nlohmann::json&) {});
}

void WorkerProcess::end_request(OnReply on_reply, OnRead on_read) {
  open_.emplace_hint(open_.end(), ++last_id_, OpenRequest{std::move(on_reply), std::move(on_read)});
  unsent_.pop_back();
  unsent_ += fmt::format(",\"id\":{}}}\n", last_id_);
}

void WorkerProcess::kill(Lifecycle::Ending reason) {
  state().kill(std::move(reason));
  send_kill();
  next_work_ = {};
}

void WorkerProcess::dismiss(Lifecycle::Ending reason) {
  if (!begin_exit()) return kill(std::move(reason));
  state().exit(std::move(reason));
  next_work_ = {};
}

bool WorkerProcess::begin_exit() {
  if (!setup_.exits || !lifecycle().is_ready() || !declares("runs_exit_handlers") ||
      child_->is_stopped())
    return false;
  socket_ = {};
  auto log = [log = setup_.log, redactor = redactor_](base::Severity severity,
                                                      std::string_view text) {
    log(severity, redactor.redacted(text));
  };
  setup_.exits->add({*std::move(child_), std::move(parent_death_pipe_), std::move(output_),
                     std::move(printed_), std::move(log), net::now() + kExitHandlersTimeMax});
  child_.reset();
  return true;
}

void WorkerProcess::send_kill() const {
  if (!child_) return;
  child_->send_signal(SIGKILL);
  ::kill(-child_->pid(), SIGKILL);
}

base::Time WorkerProcess::deadline() const {
  return std::min({next_work_, next_write_, lifecycle().deadline()});
}

void WorkerProcess::work(base::Time now) {
  if (lifecycle().ending()) return;
  const bool has_output = read_output();
  const bool has_replies = read_replies();
  // Unread replies belong to requests that have not caused the exit.
  const bool is_due = (now >= exit_check_ && !has_replies) || now >= lifecycle().deadline();
  if (is_due || !lifecycle().is_open()) check_exit(now);
  next_work_ = has_replies || has_output ? base::Time{} : exit_check_;
  write_requests();
}

void WorkerProcess::check_exit(base::Time now) {
  if (setup_.role == Role::Handlers && lifecycle().is_open() && !open_.empty() &&
      child_->is_stopped())
    kill({Lifecycle::Cause::Interruption, "was stopped by a signal", true});
  const auto exit = child_->wait_for({});
  // A process that the kernel has killed may take a while to go, so the older count is compared.
  if (!exit && lifecycle().is_open()) oom_kills_ = {oom_kills_[1], oom_kills()};
  if (!exit) state().tick(now);
  if (exit || lifecycle().is_killed()) send_kill();
  exit_check_ =
      now + (lifecycle().is_open() ? kWorkerExitCheckInterval : kKilledWorkerCheckInterval);
  if (!exit) return;
  // Its last lines explain a crash, and take at most the capacity of the pipe.
  for (int left = 4; left > 0 && read_output();) --left;
  const auto log_unfinished = [this](std::string_view line) {
    if (!line.empty()) log_output(line);
    return true;
  };
  printed_.feed("\n", log_unfinished, [] {});
  std::string printed;
  if (!lifecycle().has_greeted() && setup_.role == Role::Handlers && setup_.quotes_output)
    printed = quoted_output(first_output());
  state().exit(ending_of(*exit), printed);
}

std::string WorkerProcess::first_output() const {
  return redactor_.redacted(first_output_.substr(0, first_output_.find_last_not_of(" \r\n") + 1));
}

std::string quoted_output(const std::string& output) {
  return output.empty() ? "" : "; it printed: " + base::on_one_line(output);
}

Lifecycle::Ending WorkerProcess::ending_of(const app::ChildProcess::Exit& exit) const {
  constexpr std::array kInterruptions{SIGKILL, SIGTERM, SIGINT, SIGHUP};
  if (exit.signal == SIGKILL && oom_kills() > oom_kills_[0])
    return {Lifecycle::Cause::Crash, fmt::format("has run out of memory ({})", exit.text), true};
  const bool is_silent = !lifecycle().has_greeted() && setup_.role == Role::Handlers;
  // A wrapper script without `exec` exits with 128 plus the signal that has killed the program.
  const int signal = exit.status ? *exit.status - 128 : exit.signal;
  return {std::ranges::count(kInterruptions, exit.signal) > 0 ? Lifecycle::Cause::Interruption
                                                              : Lifecycle::Cause::Crash,
          fmt::format("has ended ({}){}", exit.text,
                      is_silent ? " without answering `hello` of the worker protocol" : ""),
          signal > 0 && signal < NSIG};
}

bool WorkerProcess::wait(base::Duration timeout) {
  write_requests();
  const auto wanted = static_cast<short>(unsent_.empty() ? POLLIN : POLLIN | POLLOUT);
  std::array<pollfd, 2> ends{
      {{lifecycle().is_open() ? socket_.number() : -1, wanted, 0}, {output_.number(), POLLIN, 0}}};
  const int ready =
      poll(ends.data(), ends.size(),
           static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(timeout).count()));
  // Whatever this leaves unread, the epoll set still reports.
  if (ends[1].revents != 0) read_output();
  if ((ends[0].revents & ~POLLOUT) != 0) read_replies();
  return ready > 0;
}

void WorkerProcess::write_requests() {
  next_write_ = base::kNever;
  if (unsent_.empty() || !lifecycle().is_open()) return;
  const ssize_t count = send(socket_.number(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  // Otherwise the socket is full, or the next read finds it closed.
  if (count > 0) unsent_.erase(0, static_cast<std::size_t>(count));
  if (!unsent_.empty() && setup_.role == Role::Handlers)
    next_write_ = net::now() + kWorkerWriteRetryInterval;
}

bool WorkerProcess::read_replies() {
  if (!lifecycle().is_open()) return false;
  std::array<char, kWorkerReadBytes> bytes;
  const ssize_t count = ::read(socket_.number(), bytes.data(), bytes.size());
  if (count <= 0) {
    if (count < 0 && errno == EAGAIN) return false;
    state().close(net::now());
    next_work_ = {};
    return false;
  }
  replies_.feed(
      {bytes.data(), static_cast<std::size_t>(count)},
      [this](std::string_view line) {
        if (lifecycle().is_open()) receive(line);
        return lifecycle().is_open();
      },
      [this] { reject(fmt::format("has sent a line of over {} bytes", kWorkerReplyBytesMax)); });
  return true;
}

void WorkerProcess::receive(std::string_view line) try {
  nlohmann::json reply = reply_in(line);
  const auto open = open_.find(reply.at("id").get<std::uint64_t>());
  // A thread that an attempt has started may outlive it.
  if (const auto logged = reply.find("task_log"); logged != reply.end() && logged->is_object())
    return log_task_line(open == open_.end() ? base::LogFields() : open->second.attempt,
                         log_line_in(*logged));
  const auto read = reply.find("table_read");
  const bool is_read = read != reply.end() && !read->is_null();
  if (open == open_.end() || (is_read && !open->second.on_read))
    return reject("has replied to no open request: " + base::shown(redactor_.redacted(line)));
  if (is_read) {
    nlohmann::json answer = open->second.on_read(*read);
    answer.update({{"type", "entries"}, {"id", open->first}});
    (unsent_ += answer.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)) += '\n';
    return write_requests();
  }
  if (redactor_.has_secrets()) redact_diagnostics(reply, !open->second.attempt.empty(), redactor_);
  open_.extract(open).mapped().on_reply(reply);
} catch (const nlohmann::json::exception&) {
  reject("has sent a malformed reply: " + base::shown(redactor_.redacted(line)));
}

void WorkerProcess::log_output(std::string_view line) const {
  setup_.log(base::Severity::Info, redactor_.redacted(line));
}

bool WorkerProcess::read_output() {
  std::array<char, kWorkerReadBytes> bytes;
  const ssize_t count = ::read(output_.number(), bytes.data(), bytes.size());
  if (count == 0) output_ = {};  // Otherwise wait() would never block again.
  if (count <= 0) return false;
  if (!lifecycle().has_greeted()) {
    first_output_.append(bytes.data(), static_cast<std::size_t>(count));
    first_output_.erase(
        0, std::max(first_output_.size(), kWorkerFirstOutputBytesMax) - kWorkerFirstOutputBytesMax);
  }
  printed_.feed(
      {bytes.data(), static_cast<std::size_t>(count)},
      [this](std::string_view line) {
        log_output(line);
        return true;
      },
      [this] {
        setup_.log(base::Severity::Info,
                   fmt::format("(a line of over {} bytes)", kWorkerOutputLineBytesMax));
      });
  return true;
}

}  // namespace ovid::workers
