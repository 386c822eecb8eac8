#include "platform/zeromq/question.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <limits>

#include <poll.h>
#include <sys/socket.h>

#include "core/base/numbers.hpp"

namespace ovid::net {
namespace {

using Clock = std::chrono::steady_clock;

/// So many connections at a time need no higher limit of descriptors.
constexpr std::size_t kQuestionsAtOnce = 200;

/// The answer, if all of it is there: a line, or `<length>-<text>`.
std::optional<std::string> whole(std::string_view heard) {
  if (heard.ends_with('\n')) return std::string(heard.substr(0, heard.size() - 1));
  const std::size_t dash = heard.find('-');
  const auto length = base::read_integer<std::size_t>(heard.substr(0, dash), 0,
                                                      std::numeric_limits<std::size_t>::max());
  if (dash == std::string_view::npos || length != heard.size() - dash - 1) return std::nullopt;
  return std::string(heard.substr(dash + 1));
}

std::optional<std::string> read_answer(int socket, Clock::time_point until) {
  std::string heard;
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
    pollfd item{socket, POLLIN, 0};
    const int ready = poll(&item, 1, static_cast<int>(std::max<std::int64_t>(left.count(), 0)));
    if (ready < 0) continue;  // a signal
    if (ready == 0) return std::nullopt;
    std::array<char, 4096> piece{};
    const ssize_t size = recv(socket, piece.data(), piece.size(), 0);
    if (size < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (size <= 0) return "";
    heard.append(piece.data(), static_cast<std::size_t>(size));
    if (auto answer = whole(heard)) return answer;
  }
}

}  // namespace

std::vector<std::optional<std::string>> ask(const std::vector<Address>& where,
                                            std::string_view line,
                                            std::chrono::milliseconds patience) {
  std::vector<std::optional<std::string>> answers;
  while (answers.size() < where.size()) {
    // All are asked before the first answer is read. Within a machine a connection is made at once,
    // and its buffers have room for a line.
    std::vector<disk::Descriptor> sockets;
    const std::size_t end = std::min(answers.size() + kQuestionsAtOnce, where.size());
    for (std::size_t i = answers.size(); i < end; ++i) {
      sockets.emplace_back(begin_connection(where[i]));
      if (sockets.back()) send(sockets.back().number(), line.data(), line.size(), MSG_NOSIGNAL);
    }
    const Clock::time_point until = Clock::now() + patience;
    for (const disk::Descriptor& socket : sockets)
      answers.push_back(socket ? read_answer(socket.number(), until) : "");
  }
  return answers;
}

}  // namespace ovid::net
