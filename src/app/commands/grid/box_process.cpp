#include "app/commands/grid/box_process.hpp"

#include <cerrno>

#include <fcntl.h>
#include <poll.h>

#include "platform/disk/folder.hpp"

namespace ovid::app {
namespace {

constexpr std::size_t kReadBytes = std::size_t{64} << 10;
constexpr std::chrono::milliseconds kTypingMax{1000};

/// Creates a pipe and returns the child's end. `ours` gets the other end, which does not block.
disk::Descriptor make_pipe(disk::Descriptor& ours, bool we_read) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) disk::fail("create a pipe for a box");
  ours = disk::Descriptor(ends[we_read ? 0 : 1]);
  fcntl(ours.number(), F_SETFL, O_NONBLOCK);
  return disk::Descriptor(ends[we_read ? 1 : 0]);
}

}  // namespace

void BoxProcess::start(const std::vector<std::string>& more) {
  std::vector<std::string> command = command_;
  command.insert(command.end(), more.begin(), more.end());
  const auto input = make_pipe(input_, false);
  const auto results = make_pipe(outputs_[0], true);
  const auto log = make_pipe(outputs_[1], true);
  process_.emplace(ChildProcess::Setup{input.number(), results.number(), log.number(), true},
                   [&] { exec_self(command); });
}

bool BoxProcess::type(std::string_view line) {
  std::string text(line);
  text += '\n';
  for (std::string_view left = text; !left.empty();) {
    pollfd item{input_.number(), POLLOUT, 0};
    if (!input_ || poll(&item, 1, static_cast<int>(kTypingMax.count())) <= 0) return false;
    const ssize_t count = write(input_.number(), left.data(), left.size());
    if (count > 0) left.remove_prefix(static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR && errno != EAGAIN) return false;
  }
  return true;
}

std::string BoxProcess::take_lines(Output of) {
  disk::Descriptor& descriptor = outputs_[static_cast<std::size_t>(of)];
  std::string& begun = begun_[static_cast<std::size_t>(of)];
  std::string piece(kReadBytes, '\0');
  while (descriptor) {
    const ssize_t count = read(descriptor.number(), piece.data(), piece.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) break;
    if (count <= 0) {
      descriptor = {};
      if (!begun.empty() && begun.back() != '\n') begun += '\n';
      break;
    }
    begun.append(piece, 0, static_cast<std::size_t>(count));
  }
  const std::size_t whole = begun.rfind('\n') + 1;  // 0 if there is none
  std::string lines = begun.substr(0, whole);
  begun.erase(0, whole);
  return lines;
}

ChildProcess::Exit BoxProcess::reap() {
  ChildProcess::Exit exit = process_->wait();
  process_.reset();
  return exit;
}

}  // namespace ovid::app
