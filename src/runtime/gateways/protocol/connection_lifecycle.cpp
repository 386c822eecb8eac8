#include "runtime/gateways/protocol/connection_lifecycle.hpp"

#include <algorithm>

#include "core/base/check.hpp"

namespace ovid::gateways {

ConnectionLifecycle::ConnectionLifecycle(bool has_tls, base::Time now)
    : has_tls_(has_tls),
      state_(has_tls ? State::Handshaking : State::Open),
      handshake_by_(has_tls ? now + kHandshakeTimeMax : base::kNever) {}

void ConnectionLifecycle::enter(State next) {
  base::check(next >= state_, "a connection moves only forwards");
  state_ = next;
  check_invariants();
}

void ConnectionLifecycle::check_has_session() const {
  base::check(state_ != State::Lingering, "a lingering connection has no session");
}

void ConnectionLifecycle::check_invariants() const {
  base::check(!socket_.reset || socket_.hung_up, "a reset ends the input");
  base::check(!socket_.reset || socket_.writable, "discarded output never waits for the socket");
  base::check(!is_postponed_ || is_active_, "a postponed connection is active");
  base::check(shut_down_at_ == base::kNever || (is_retired() && shut_down_at_ < close_by_),
              "only a retired session has a grace, which ends before it is closed");
  switch (state_) {
    case State::Handshaking:
      return base::check(has_tls_ && is_handshaking(), "a handshake has a deadline");
    case State::Open:
      return base::check(!is_handshaking() && !is_retired(), "an open connection has no end");
    case State::Retiring:
      return base::check(!is_handshaking() && is_retired(), "a retirement has a deadline");
    case State::Closing:
      return base::check(is_active_, "a closing connection is active");
    case State::Lingering:
      return base::check(!is_lossy_ && close_by_ != base::kNever,
                         "a connection lingers for a bounded time, and never if it is lossy");
  }
}

void ConnectionLifecycle::set_postponed(bool is_postponed) {
  base::check(is_active_, "a turn serves only active connections");
  is_postponed_ = is_postponed;
}

bool ConnectionLifecycle::end_turn(const StreamSession& session, bool has_ciphertext,
                                   base::Time now) {
  check_has_session();
  base::check(is_active_, "a turn serves only active connections");
  if (socket_.readable && session.is_blocked())
    unblock_at_ = std::min(unblock_at_, now + kBlockedTimeMax);
  is_active_ = state_ == State::Closing || is_postponed_ || session.can_run() ||
               can_read(session) ||
               (socket_.writable && (has_ciphertext || !session.output().empty()));
  check_invariants();
  return is_active_;
}

void ConnectionLifecycle::on_events(Events events) {
  check_has_session();
  socket_.reset |= events.reset;
  socket_.hung_up |= events.hung_up || events.reset;
  socket_.readable |= socket_.hung_up || events.readable;
  socket_.writable |= socket_.hung_up || events.writable;
}

/// The socket signals the end of plain input, but TLS announces it among the data.
bool ConnectionLifecycle::can_read(const StreamSession& session) const {
  return socket_.readable && (session.wants_input() || (has_tls_ && session.can_read_ahead()));
}

/// A short read has emptied the socket, which saves the call that would fail with EAGAIN.
void ConnectionLifecycle::on_read(Read result) {
  base::check(socket_.readable, "only a readable socket is read");
  socket_.readable = result == Read::Full || (result == Read::Short && socket_.hung_up);
}

void ConnectionLifecycle::run(StreamSession& session) const {
  check_has_session();
  if (socket_.hung_up) session.hang_up();
  if (socket_.reset) session.lose_client();
  session.run(socket_.readable);
}

void ConnectionLifecycle::on_write(Write result) {
  base::check(can_write(), "only a writable socket is written");
  switch (result) {
    case Write::Accepted:
      unblock_at_ = base::kNever;
      break;
    case Write::WouldBlock:
      socket_.writable = false;
      break;
    case Write::Failed:
      on_events({.reset = true});  // The socket may signal nothing more.
      break;
  }
}

bool ConnectionLifecycle::becomes_lossy(const StreamSession& session) {
  if (is_lossy_ || !session.is_lossy()) return false;
  is_lossy_ = true;
  return true;
}

void ConnectionLifecycle::end_handshake(bool is_admitted) {
  check_has_session();
  base::check(is_handshaking(), "a handshake ends once");
  handshake_by_ = base::kNever;
  if (!is_admitted)
    close();
  else if (state_ == State::Handshaking)
    enter(is_retired() ? State::Retiring : State::Open);
}

bool ConnectionLifecycle::retire(StreamSession& session, base::Time now) {
  check_has_session();
  if (is_retired()) return false;
  session.retire();
  shut_down_at_ = now + kRetirementGrace;
  close_by_ = now + kRetirementTimeMax;
  if (state_ == State::Open) enter(State::Retiring);
  return true;
}

/// A deadline that has closed the connection stays due, so the next turn comes at once.
base::Time ConnectionLifecycle::deadline() const {
  return std::min({handshake_by_, unblock_at_, shut_down_at_, close_by_});
}

/// The input of an unblocked client grows until it reads, or until the driver evicts it.
void ConnectionLifecycle::enforce_deadlines(StreamSession& session, base::Time now) {
  check_has_session();
  if (unblock_at_ <= now) {
    unblock_at_ = base::kNever;
    if (!session.unblock()) close();
  }
  if (shut_down_at_ <= now) {
    shut_down_at_ = base::kNever;
    session.shut_down();
  }
  if (std::min(handshake_by_, close_by_) <= now) close();
}

void ConnectionLifecycle::close() {
  enter(State::Closing);
}

bool ConnectionLifecycle::linger(base::Time close_by) {
  base::check(state_ == State::Closing, "only a closing connection begins to linger");
  if (is_lossy_) return false;
  handshake_by_ = unblock_at_ = shut_down_at_ = base::kNever;
  close_by_ = close_by;
  enter(State::Lingering);
  return true;
}

/// A reset would fail the write of a rejected request, before its client has read the reason.
void ConnectionLifecycle::on_discarded_input(base::Time now) {
  base::check(state_ == State::Lingering, "only a lingering connection discards its input");
  quiet_at_ = now + kQuietTime;
}

bool ConnectionLifecycle::keeps_lingering(bool is_delivering, base::Time now) const {
  base::check(state_ == State::Lingering, "only a lingering connection is polled");
  return (is_delivering || now < quiet_at_) && now < close_by_;
}

}  // namespace ovid::gateways
