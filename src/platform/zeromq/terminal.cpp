#include "platform/zeromq/terminal.hpp"

#include <cerrno>
#include <cstddef>
#include <string_view>
#include <utility>

#include <unistd.h>

#include "core/wire/master_line.hpp"
#include "ovid/agent/event.hpp"

namespace ovid::net {
namespace {

constexpr std::size_t kReadBytes = std::size_t{64} << 10;

}  // namespace

Terminal::Terminal(int input, agent::AgentId reader, Print print)
    : input_(input), reader_(reader), print_(std::move(print)), lines_(wire::kLineBytesMax) {}

Terminal::~Terminal() {
  end();
}

void Terminal::end() {
  if (input_ >= 0) close(std::exchange(input_, -1));
}

/// False at the end of input.
bool Terminal::read() {
  held_.resize(kReadBytes);
  const ssize_t count = ::read(input_, held_.data(), held_.size());
  held_.resize(count > 0 ? static_cast<std::size_t>(count) : 0);
  return count > 0 || (count < 0 && (errno == EAGAIN || errno == EINTR));
}

void Terminal::give_lines(node::Node& to) {
  if (!to.accepts_lines()) return;
  const bool more = !held_.empty() || read();
  const std::string text = std::exchange(held_, {});
  const std::size_t used = lines_.feed(
      text,
      [&](std::string_view line) {
        to.take(node::Said{agent::kTerminal, line, reader_});
        return to.accepts_lines();
      },
      [this] { print_("skipped a line longer than 1 MiB\n"); });
  held_ = text.substr(used);
  if (more) return;
  end();
  ended_ = true;
  to.take(node::Left{agent::kTerminal, reader_});
}

}  // namespace ovid::net
