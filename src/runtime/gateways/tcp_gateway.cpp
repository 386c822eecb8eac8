#include "runtime/gateways/tcp_gateway.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "core/base/cannot_start.hpp"
#include "platform/zeromq/keep_alive.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::gateways {
namespace {

constexpr std::size_t kReceiveBytes = std::size_t{64} << 10;
constexpr std::size_t kBufferedBytesMax = std::size_t{256} << 20;
/// The kernel takes no more of a lossy session's output while it has this much to send, and no
/// more than this is encrypted ahead.
constexpr int kLossyUnsentBytesMax = 16 << 10;
constexpr int kAcceptsPerTurn = 256;
constexpr std::chrono::milliseconds kAcceptRetry{100};
/// Each may take a millisecond, for which the whole box waits.
constexpr int kHandshakesPerTurn = 8;
/// Parsing one large request can take this long, and the box sends no heartbeat meanwhile.
constexpr std::chrono::milliseconds kSessionsTimePerTurn{10};
/// Ending a stream takes a session no time, but then its socket is written and closed.
constexpr std::size_t kSessionsPerTurn = 1024;

std::string peer_text(const sockaddr_storage& peer, socklen_t size) {
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  getnameinfo(reinterpret_cast<const sockaddr*>(&peer), size, host.data(), host.size(), port.data(),
              port.size(), NI_NUMERICHOST | NI_NUMERICSERV);
  return std::string(host.data()) + ":" + port.data();
}

}  // namespace

TcpGateway::Connection::Connection(TcpGateway& gateway, disk::Descriptor accepted,
                                   std::string address, base::Time now)
    : socket(std::move(accepted)),
      lifecycle(gateway.tls_ != nullptr, now),
      session(gateway.server_->open(
          ++gateway.accepted_, [this, &gateway] { gateway.activate(*this); }, std::move(address))) {
  if (gateway.tls_) tls.emplace(gateway.tls_);
  gateway.enforce_at_ = std::min(gateway.enforce_at_, lifecycle.deadline());
}

TcpGateway::TcpGateway(disk::Descriptor listener, std::unique_ptr<StreamServer> server,
                       net::ClientLimit limit, Warn warn, TlsContext tls)
    : listener_(std::move(listener)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      server_(std::move(server)),
      limit_(limit),
      warn_(std::move(warn)),
      tls_(std::move(tls)),
      scratch_(kReceiveBytes) {
  if (!epoll_ || !watch(listener_.number(), nullptr))
    throw base::CannotStart(std::string("epoll: ") + std::strerror(errno));
}

bool TcpGateway::watch(int descriptor, Connection* connection) {
  epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                    .data = {.ptr = connection}};
  return epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, descriptor, &event) == 0;
}

net::Source::Wait TcpGateway::wait(bool accepts_input) {
  return {epoll_.number(), (accepts_input && !active_.empty()) || !unreviewed_.empty()
                               ? base::Time{}
                               : std::min({accept_at_, enforce_at_, poll_at_, refusals_.deadline(),
                                           server_->deadline()})};
}

void TcpGateway::read(const Turn& turn) {
  if (turn.readable) take_events();
  server_->begin_turn(turn.now);
  close_connections(turn.now);
  if (refusals_.deadline() <= turn.now) refusals_.poll(turn.now);
  if (poll_at_ <= turn.now || (accept_at_ <= turn.now && !lingering_.empty() && !limit_.has_room()))
    poll_lingering(turn.now);
  if (accept_at_ <= turn.now) accept_clients(turn.now);
  if (enforce_at_ <= turn.now) enforce_deadlines(turn.now);
  review_certificates(turn.now);
  if (turn.accepts_input && !active_.empty()) run_sessions();
  server_->end_turn();
}

void TcpGateway::run_sessions() {
  const base::Time end = net::now() + kSessionsTimePerTurn;
  int handshakes = 0;
  std::size_t next = 0;
  // A session may activate others.
  while (next < std::min(active_.size(), kSessionsPerTurn) && (next == 0 || net::now() < end)) {
    Connection& connection = *active_[next++];
    if (!connection.lifecycle.is_handshaking() || ++handshakes <= kHandshakesPerTurn)
      receive(connection);
    connection.lifecycle.run(*connection.session);
  }
  // Those that are left go first in the next turn.
  for (std::size_t i = 0; i < active_.size(); ++i) active_[i]->lifecycle.set_postponed(i >= next);
  std::rotate(active_.begin(), active_.begin() + static_cast<std::ptrdiff_t>(next), active_.end());
}

void TcpGateway::renew(const std::vector<std::string>& passwords, const TlsContext& tls,
                       base::Time now) {
  server_->set_passwords(passwords);
  tls_ = tls;
  unreviewed_.clear();
  for (auto& [descriptor, connection] : connections_)
    if (!connection.session->review_password() || (tls_ && !connection.tls))
      retire_session(connection, now);
    else if (connection.tls)
      unreviewed_.push_back(descriptor);
}

/// A check costs as much as a handshake. One that is in progress is checked when it ends.
void TcpGateway::review_certificates(base::Time now) {
  for (int left = kHandshakesPerTurn; left > 0 && !unreviewed_.empty(); --left) {
    const auto found = connections_.find(unreviewed_.back());
    unreviewed_.pop_back();
    if (found == connections_.end()) continue;
    if (const std::optional<TlsStream>& tls = found->second.tls;
        tls && tls->is_established && !tls->is_admitted_by(tls_))
      retire_session(found->second, now);
  }
}

void TcpGateway::retire_session(Connection& connection, base::Time now) {
  if (!connection.lifecycle.retire(*connection.session, now)) return;
  enforce_at_ = std::min(enforce_at_, connection.lifecycle.deadline());
  activate(connection);
}

bool TcpGateway::retire(base::Time now) {
  server_->retire();
  for (auto& [descriptor, connection] : connections_) retire_session(connection, now);
  shut_down();
  return true;
}

void TcpGateway::shut_down() {
  epoll_ctl(epoll_.number(), EPOLL_CTL_DEL, listener_.number(), nullptr);
  listener_ = {};
  accept_at_ = base::kNever;
  for (auto& [descriptor, connection] : connections_) {
    connection.session->shut_down();
    activate(connection);
  }
}

bool TcpGateway::is_delivering(base::Time now) {
  bool any = !lingering_.empty();
  for (auto& [descriptor, connection] : connections_)
    if (connection.progress.is_delivering(descriptor, now))
      any = true;
    else if (connection.progress.has_undelivered())
      warn_(kUndeliveredWarning);
  return any;
}

void TcpGateway::close_connections(base::Time now) {
  std::vector<int> closing;
  std::erase_if(active_, [&](const Connection* connection) {
    if (connection->lifecycle.state() != ConnectionLifecycle::State::Closing) return false;
    closing.push_back(connection->socket.number());
    return true;
  });
  for (const int descriptor : closing) {
    // Closing is not enough if a child process shares the socket.
    epoll_ctl(epoll_.number(), EPOLL_CTL_DEL, descriptor, nullptr);
    Connection& connection = connections_.at(descriptor);
    if (connection.session->finished() && shutdown(descriptor, SHUT_WR) == 0 &&
        discard_input(descriptor) && connection.lifecycle.linger(now + kDeliveryTimeMax)) {
      lingering_.push_back({std::move(connection.socket), connection.lifecycle});
      poll_at_ = std::min(poll_at_, now + kDeliveryPollInterval);
    }
    connections_.erase(descriptor);
  }
}

void TcpGateway::poll_lingering(base::Time now) {
  std::erase_if(lingering_, [this, now](Lingering& each) {
    const int socket = each.socket.number();
    const auto discarded = discard_input(socket);
    if (!discarded) return true;
    if (*discarded > 0 && listener_ && limit_.has_room()) each.lifecycle.on_discarded_input(now);
    if (each.lifecycle.keeps_lingering(each.progress.is_delivering(socket, now), now)) return false;
    if (!listener_ && each.progress.has_undelivered()) warn_(kUndeliveredWarning);
    return true;
  });
  poll_at_ = lingering_.empty() ? base::kNever : now + kDeliveryPollInterval;
}

void TcpGateway::take_events() {
  std::array<epoll_event, 1024> events;
  const int count = epoll_wait(epoll_.number(), events.data(), static_cast<int>(events.size()), 0);
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    auto* const connection = static_cast<Connection*>(event.data.ptr);
    if (!connection) {
      accept_at_ = {};
      continue;
    }
    connection->lifecycle.on_events({.readable = (event.events & EPOLLIN) != 0,
                                     .writable = (event.events & EPOLLOUT) != 0,
                                     .hung_up = (event.events & (EPOLLRDHUP | EPOLLHUP)) != 0,
                                     .reset = (event.events & EPOLLERR) != 0});
    activate(*connection);
  }
}

void TcpGateway::accept_clients(base::Time now) {
  for (int left = kAcceptsPerTurn; left > 0; --left) {
    if (refusals_.is_full() && !limit_.has_room() && !refusals_.close_silent(now)) {
      accept_at_ = now + kDeliveryPollInterval;
      return;
    }
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    disk::Descriptor socket(accept4(listener_.number(), reinterpret_cast<sockaddr*>(&peer), &size,
                                    SOCK_NONBLOCK | SOCK_CLOEXEC));
    const int descriptor = socket.number();
    if (!socket) {
      accept_at_ = errno == EAGAIN ? base::kNever : now + kAcceptRetry;
      return;
    }
    if (!limit_.admits(descriptor)) {
      refuse_client(std::move(socket), now);
      continue;
    }
    const auto set = [descriptor](int level, int option, int value) {
      setsockopt(descriptor, level, option, &value, sizeof value);
    };
    set(IPPROTO_TCP, TCP_NODELAY, 1);
    set(SOL_SOCKET, SO_KEEPALIVE, 1);
    set(IPPROTO_TCP, TCP_KEEPIDLE, net::kKeepAliveIdleSeconds);
    set(IPPROTO_TCP, TCP_KEEPCNT, net::kKeepAliveProbes);
    set(IPPROTO_TCP, TCP_KEEPINTVL, net::kKeepAliveProbeSeconds);
    if (!watch(descriptor,
               &connections_
                    .try_emplace(descriptor, *this, std::move(socket), peer_text(peer, size), now)
                    .first->second))
      connections_.erase(descriptor);
  }
}

/// The refusals of all gateways together borrow no more reserved descriptors than the mesh port.
void TcpGateway::refuse_client(disk::Descriptor socket, base::Time now) {
  warn_(kTooManyClientsWarning);
  std::string error = server_->refuse_connection();
  if (!refusals_.is_full() && limit_.admits(socket.number() - limit_.mesh_overflow_max()))
    refusals_.add(std::move(socket), std::move(error), tls_, now);
  else if (!tls_)
    ::send(socket.number(), error.data(), error.size(), MSG_NOSIGNAL);
}

void TcpGateway::activate(Connection& connection) {
  if (connection.lifecycle.activate()) active_.push_back(&connection);
}

void TcpGateway::receive(Connection& connection) {
  using Read = ConnectionLifecycle::Read;
  if (!connection.lifecycle.can_read(*connection.session)) return;
  const ssize_t count = recv(connection.socket.number(), scratch_.data(), scratch_.size(), 0);
  connection.lifecycle.on_read(count == std::ssize(scratch_) ? Read::Full
                               : count > 0                   ? Read::Short
                                                             : Read::Nothing);
  if (count < 0 && errno == EAGAIN) return;
  const std::string_view bytes(scratch_.data(),
                               static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  connection.tls&& count > 0 ? decrypt(connection, bytes) : connection.session->receive(bytes);
}

void TcpGateway::decrypt(Connection& connection, std::string_view bytes) {
  TlsStream& tls = *connection.tls;
  const std::string plaintext = tls.receive(bytes);
  if (tls.is_established && connection.lifecycle.is_handshaking()) {
    const bool is_admitted = tls.is_admitted_by(tls_);
    connection.lifecycle.end_handshake(is_admitted);
    if (!is_admitted) return;
  }
  if (!plaintext.empty()) connection.session->receive(plaintext);
  if (tls.has_ended) connection.session->receive({});
  if (!tls.error.empty())
    warn_("closed a TLS connection: " + tls.error + "; check the TLS settings of that client");
}

std::size_t TcpGateway::write(Connection& connection, std::string_view bytes) {
  using Write = ConnectionLifecycle::Write;
  if (connection.lifecycle.can_write() && !bytes.empty()) {
    const ssize_t count =
        ::send(connection.socket.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count >= 0) {
      connection.progress.touch();
      connection.lifecycle.on_write(Write::Accepted);
      return static_cast<std::size_t>(count);
    }
    connection.lifecycle.on_write(errno == EAGAIN ? Write::WouldBlock : Write::Failed);
  }
  return connection.lifecycle.discards_output() ? bytes.size() : 0;
}

void TcpGateway::send_encrypted(Connection& connection) {
  TlsStream& tls = *connection.tls;
  const std::size_t size =
      connection.lifecycle.is_lossy() ? std::size_t{kLossyUnsentBytesMax} : kReceiveBytes;
  if (const auto part = connection.session->output().substr(0, size);
      connection.encrypted == 0 && !part.empty()) {
    tls.send(part);
    connection.encrypted = part.size();
  }
  if (!tls.output.erase(0, write(connection, tls.output)).empty()) return;
  if (tls.output.capacity() > kRetainedBufferBytes) tls.output.shrink_to_fit();
  connection.session->sent(std::exchange(connection.encrypted, 0));
  if (!tls.error.empty() && !std::exchange(tls.has_ended, true)) connection.session->receive({});
  if (!connection.session->finished()) return;
  tls.close();
  tls.output.erase(0, write(connection, tls.output));
}

void TcpGateway::send(Connection& connection) {
  if (connection.lifecycle.becomes_lossy(*connection.session))
    setsockopt(connection.socket.number(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kLossyUnsentBytesMax,
               sizeof kLossyUnsentBytesMax);
  if (connection.tls)
    send_encrypted(connection);
  else if (const std::size_t count = write(connection, connection.session->output()))
    connection.session->sent(count);
  if (connection.session->finished()) connection.lifecycle.close();
  count_buffers(connection);
}

void TcpGateway::count_buffers(Connection& connection) {
  buffered_ -= connection.buffered;
  connection.buffered = connection.lifecycle.state() == ConnectionLifecycle::State::Closing
                            ? 0
                            : connection.session->buffered_bytes() +
                                  (connection.tls ? memory_of(connection.tls->output) : 0);
  buffered_ += connection.buffered;
}

void TcpGateway::flush(base::Time now) {
  std::erase_if(active_, [this, now](Connection* connection) {
    send(*connection);
    const bool has_ciphertext = connection->tls && !connection->tls->output.empty();
    const bool is_active =
        connection->lifecycle.end_turn(*connection->session, has_ciphertext, now);
    enforce_at_ = std::min(enforce_at_, connection->lifecycle.deadline());
    return !is_active;
  });
  while (buffered_ > kBufferedBytesMax) evict_largest();
}

void TcpGateway::enforce_deadlines(base::Time now) {
  enforce_at_ = base::kNever;
  for (auto& [descriptor, connection] : connections_) {
    if (connection.lifecycle.deadline() <= now) {
      activate(connection);
      connection.lifecycle.enforce_deadlines(*connection.session, now);
    }
    enforce_at_ = std::min(enforce_at_, connection.lifecycle.deadline());
  }
}

/// A call that is being executed is cut only if no other connection holds much.
void TcpGateway::evict_largest() {
  Connection& largest = std::ranges::max_element(connections_, {}, [](const auto& each) {
                          const std::size_t bytes = each.second.buffered;
                          const bool is_spared = each.second.session->awaits_result();
                          return std::pair(!is_spared && bytes > kRetainedBufferBytes, bytes);
                        })->second;
  const bool is_shed = largest.session->shed_request();
  activate(largest);
  if (!is_shed) largest.lifecycle.close();
  count_buffers(largest);
  warn_(
      "client buffers exceed 256 MiB; disconnecting the clients that hold the most; look for "
      "clients that send large requests or do not read their replies");
}

}  // namespace ovid::gateways
