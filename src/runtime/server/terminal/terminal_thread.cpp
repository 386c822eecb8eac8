#include "runtime/server/terminal/terminal_thread.hpp"

#include <array>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/cannot_start.hpp"
#include "platform/cli/editing_console.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::app {
namespace {

/// How long the last lines may take to be printed.
constexpr std::chrono::seconds kLeavingMax{1};

}  // namespace

std::array<int, 2> terminal_socket_pair() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0)
    throw base::CannotStart("no file descriptor for the terminal");
  return ends;
}

TerminalThread::TerminalThread(std::optional<agent::AgentId> reader) {
  const std::array<int, 2> ends = reader ? terminal_socket_pair() : std::array<int, 2>{-1, -1};
  node_end_.emplace(ends[0], reader.value_or(agent::AgentId{}), [this](std::string text) {
    const std::size_t bytes = text.size();
    printed_.push(std::move(text), bytes);
  });
  person_.begin([this, typed = ends[1]] { talk(typed); });
}

TerminalThread::~TerminalThread() {
  node_end_.reset();
  printed_.close();
  person_.end(kLeavingMax, exit_status());
}

/// Sends what is typed there, if somebody types; prints until the node has ended.
void TerminalThread::talk(int typed) {
  std::unique_ptr<Console> console;
  const auto on_printed = [this, &console] { return show(*console); };
  if (typed >= 0) console = make_editing_console(printed_.descriptor(), on_printed);
  if (!console) console = std::make_unique<PlainConsole>(printed_.descriptor(), on_printed);
  if (typed >= 0) {
    for (auto text = console->read_line(); text && net::send_all(typed, *text + "\n");)
      text = console->read_line();
    discarded_ = console->lost_piped_input();  // before the node sees the end of input
    close(typed);
  }
  while (console->wait_for_news(std::chrono::steady_clock::time_point::max())) {
  }
}

/// False if nothing more will come.
bool TerminalThread::show(Console& console) {
  const auto [texts, lost, closed] = printed_.take();
  std::string all;
  for (const std::string& each : texts) all += each;
  if (lost > 0) all += fmt::format("{} messages dropped: output was not read in time\n", lost);
  if (!all.empty()) console.print(all);
  return !closed;
}

}  // namespace ovid::app
