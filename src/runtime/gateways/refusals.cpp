#include "runtime/gateways/refusals.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <string_view>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "core/base/check.hpp"
#include "runtime/gateways/send_progress.hpp"

namespace ovid::gateways {
namespace {

/// Some HTTP clients take a response that precedes their request for a broken connection.
constexpr std::chrono::milliseconds kRefusedSilence{500};
/// A client that is busy, or has lost a packet, pauses for longer inside a handshake or a request.
constexpr std::chrono::seconds kRefusedPause{2};
/// A client that has sent less than this was not held up by a full receive window.
constexpr int kRefusedReadBytes = 16 << 10;
constexpr int kRefusedHandshakesPerPoll = 8;

/// Returns for how long the client has sent nothing, including its time in the listener's backlog.
base::Duration silence_of(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size);
  return std::chrono::milliseconds(info.tcpi_last_data_recv);
}

int unread_bytes_of(int socket) {
  int count = 0;
  return ioctl(socket, FIONREAD, &count) == 0 ? count : 0;
}

/// The send buffer of a new socket has room for a handshake and an error.
void send_at_once(int socket, const std::string& bytes) {
  if (!bytes.empty()) ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
}

}  // namespace

void Refusals::add(disk::Descriptor socket, std::string error, const TlsContext& tls,
                   base::Time now) {
  base::check(!is_full(), "the refused connections are bounded");
  const int descriptor = socket.number();
  const int unread = unread_bytes_of(descriptor);
  const bool waits_for_gateway = unread >= (tls ? 1 : kRefusedReadBytes);
  refused_.push_back({std::move(socket), std::move(error), now + kDeliveryTimeMax,
                      waits_for_gateway ? now : now - silence_of(descriptor), unread > 0});
  if (tls) refused_.back().tls.emplace(tls);
}

bool Refusals::close_silent(base::Time now) {
  const auto silent = std::ranges::find_if(refused_, [now](const Refused& each) {
    return each.heard_at + (each.is_sending ? kRefusedPause : kRefusedSilence) <= now;
  });
  if (silent == refused_.end()) return false;
  discard_input(silent->socket.number());
  send_error(*silent);
  refused_.erase(silent);
  return true;
}

void Refusals::poll(base::Time now) {
  poll_at_ = now + kDeliveryPollInterval;
  int handshakes = 0;
  std::erase_if(refused_, [&](Refused& each) {
    const bool shakes_hands =
        each.tls && !each.tls->is_established && unread_bytes_of(each.socket.number()) > 0;
    if (shakes_hands && ++handshakes > kRefusedHandshakesPerPoll) {
      each.heard_at = now;
      each.is_sending = true;
      return now >= each.close_at;
    }
    const bool is_connected = receive(each, now);
    if (!is_connected || each.heard_at + kRefusedSilence <= now) send_error(each);
    return !is_connected || now >= each.close_at;
  });
}

bool Refusals::receive(Refused& refused, base::Time now) {
  const int socket = refused.socket.number();
  if (!refused.tls || refused.error.empty()) {
    const std::optional<ssize_t> count = discard_input(socket);
    if (count.value_or(0) == 0) return count.has_value();
    refused.heard_at = *count >= kRefusedReadBytes ? now : now - silence_of(socket);
    refused.is_sending = true;
    send_error(refused);
    return true;
  }
  std::array<char, kRefusedReadBytes> bytes;
  const ssize_t count = recv(socket, bytes.data(), bytes.size(), 0);
  if (count <= 0) return count < 0 && errno == EAGAIN;
  refused.heard_at = now;
  TlsStream& tls = *refused.tls;
  const bool has_request = !tls.receive({bytes.data(), static_cast<std::size_t>(count)}).empty();
  send_at_once(socket, std::exchange(tls.output, {}));
  refused.is_sending = has_request || !tls.is_established;
  if (has_request) send_error(refused);
  return !tls.has_ended;
}

void Refusals::send_error(Refused& refused) {
  if (refused.error.empty() || (refused.tls && !refused.tls->is_established)) return;
  std::string bytes = std::exchange(refused.error, {});
  if (refused.tls) {
    refused.tls->send(bytes);
    refused.tls->close();
    bytes = std::exchange(refused.tls->output, {});
  }
  send_at_once(refused.socket.number(), bytes);
  shutdown(refused.socket.number(), SHUT_WR);
}

}  // namespace ovid::gateways
