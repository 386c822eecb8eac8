#include "bench/child.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "platform/os/files.hpp"

namespace ovid::bench {
namespace {

constexpr std::size_t kOutputBytes = 2048;
constexpr std::size_t kLastLines = 3;
/// Maximum time between a closed connection and the end of its process.
constexpr std::chrono::seconds kEnding{1};
constexpr std::chrono::milliseconds kGlance{100};

/// The last lines that are not empty, in their order.
std::vector<std::string> last_lines(const std::string& text) {
  std::vector<std::string> lines;
  std::size_t end = text.size();
  while (end != std::string::npos && lines.size() < kLastLines) {
    const std::size_t before = end == 0 ? std::string::npos : text.rfind('\n', end - 1);
    const std::size_t begin = before == std::string::npos ? 0 : before + 1;
    if (end > begin) lines.insert(lines.begin(), text.substr(begin, end - begin));
    end = before;
  }
  return lines;
}

/// Includes threads that have exited; 0 if the process is gone.
Seconds processor_time_of(pid_t pid) {
  clockid_t clock{};
  timespec used{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) return {};
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

/// A field of /proc/PID/status, where sizes are in KiB; 0 if the process is gone.
std::uint64_t status_number(pid_t pid, const std::string& field) {
  std::ifstream status(fmt::format("/proc/{}/status", pid));
  std::uint64_t number = 0;
  for (std::string word; status >> word;)
    if (word == field) status >> number;
  return number;
}

}  // namespace

void fail(const std::string& what) {
  throw BenchError(fmt::format("{}: {}", what, std::strerror(errno)));
}

void Channel::say(std::int64_t value) const {
  if (::send(descriptor(), &value, sizeof value, MSG_NOSIGNAL) != sizeof value)
    fail("a measured process exited");
}

std::int64_t Channel::hear() const {
  if (!has_word(kPatience)) throw BenchError("a measured process is not responding");
  std::int64_t value = 0;
  if (::recv(descriptor(), &value, sizeof value, 0) != sizeof value)
    throw BenchError("a measured process exited");
  return value;
}

bool Channel::has_word(std::chrono::milliseconds patience) const {
  pollfd waiting{descriptor(), POLLIN, 0};
  return poll(&waiting, 1, static_cast<int>(patience.count())) > 0;
}

Child::Child(Sessions sessions, Channel channel, const std::function<void()>& body)
    : channel_(std::move(channel)),
      errors_(memfd_create("stderr", MFD_CLOEXEC)),
      process_({app::ChildProcess::kDevNull, app::ChildProcess::kDevNull, errors_.number(),
                sessions == Sessions::Own},
               [&] {
                 channel_ = Channel(-1);  // closes the parent's end
                 body();
               }) {}

Child Child::run(const std::vector<std::string>& command, Sessions sessions) {
  return {sessions, Channel(-1), [&] { app::exec_program(command.front(), command); }};
}

Child Child::run(const std::function<void(const Channel& parent)>& work, Sessions sessions) {
  std::array<int, 2> ends{};
  // Packets: each number arrives whole.
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) fail("socketpair");
  const Channel to_parent(ends[1]);
  return {sessions, Channel(ends[0]), [&] { work(to_parent); }};
}

std::optional<std::string> Child::ended() const {
  const auto exit = process_.wait_for({});
  return exit ? std::optional(exit->text + last_output()) : std::nullopt;
}

bool Child::succeeded() const {
  const auto exit = process_.wait_for({});
  return exit && exit->status == 0;
}

std::string Child::why_gone() const {
  return process_.wait_for(kEnding) ? ": " + *ended() : "";
}

void Child::terminate() const {
  send_signal(SIGTERM);
  if (!process_.wait_for(kPatience)) throw BenchError("a measured process does not exit");
}

std::string Child::last_output() const {
  const off_t size = lseek(errors_.number(), 0, SEEK_END);
  std::string text(kOutputBytes, '\0');
  const off_t from = std::max<off_t>(0, size - static_cast<off_t>(kOutputBytes));
  const ssize_t got = pread(errors_.number(), text.data(), text.size(), from);
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(0, got)));
  const auto lines = last_lines(text);
  return lines.empty() ? "" : fmt::format(": {}", fmt::join(lines, "; "));
}

std::string output_of(const std::vector<std::string>& command) {
  const Descriptor output(memfd_create("stdout", MFD_CLOEXEC));
  const Descriptor errors(memfd_create("stderr", MFD_CLOEXEC));
  const auto contents = [](const Descriptor& file) {
    std::string text;
    app::read_file(fmt::format("/proc/self/fd/{}", file.number()), text);
    return text;
  };
  const app::ChildProcess process({app::ChildProcess::kDevNull, output.number(), errors.number()},
                                  [&] { app::exec_program(command.front(), command); });
  if (const auto exit = process.wait(); exit.status != 0)
    throw BenchError(fmt::format("{}: {}: {}", fmt::join(command, " "), exit.text,
                                 fmt::join(last_lines(contents(output) + contents(errors)), "; ")));
  return contents(output);
}

std::int64_t hear(const Child& from, const std::vector<Child>& group) {
  const auto end = Clock::now() + kPatience;
  while (!from.channel().has_word(kGlance)) {
    for (const Child& each : group)
      if (const auto how = each.ended())
        throw BenchError(fmt::format("a measured process exited: {}", *how));
    if (Clock::now() > end) throw BenchError("a measured process is not responding");
  }
  try {
    return from.channel().hear();
  } catch (const BenchError& error) {
    throw BenchError(error.what() + from.why_gone());
  }
}

Seconds Child::processor_time() const {
  return processor_time_of(process_.pid());
}

std::uint64_t Child::resident_bytes() const {
  return status_number(process_.pid(), "VmRSS:") << 10;
}

std::uint64_t Child::peak_resident_bytes() const {
  return status_number(process_.pid(), "VmHWM:") << 10;
}

Usage Child::usage() const {
  std::multimap<pid_t, pid_t> children;
  for (const auto& entry : std::filesystem::directory_iterator("/proc"))
    if (pid_t pid = 0; std::istringstream(entry.path().filename()) >> pid)
      children.emplace(static_cast<pid_t>(status_number(pid, "PPid:")), pid);
  Usage total;
  for (std::vector<pid_t> pending{process_.pid()}; !pending.empty();) {
    const pid_t pid = pending.back();
    pending.pop_back();
    total += {processor_time_of(pid), status_number(pid, "VmRSS:") << 10,
              status_number(pid, "Threads:")};
    for (auto [child, end] = children.equal_range(pid); child != end; ++child)
      pending.push_back(child->second);
  }
  return total;
}

}  // namespace ovid::bench
