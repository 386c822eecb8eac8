#pragma once

// One TCP connection of a gateway, without its socket: decides when it is read, written, run and
// closed. A TcpGateway reports what the socket has done, and asks what to do next.
//
// A connection moves only forwards through these states:
//
//   Handshaking -> Open -> Retiring -> Closing -> Lingering
//
// It may skip any of the first three, and may end without lingering. Only enter() changes the
// state. What the socket is ready for is independent of it; see Readiness.

#include <chrono>
#include <cstdint>
#include <utility>

#include "ovid/base/time.hpp"
#include "runtime/gateways/protocol/stream_session.hpp"

namespace ovid::gateways {

/// Its driver owns it, and passes the same session to every function that takes one.
class ConnectionLifecycle {
 public:
  static constexpr std::chrono::seconds kHandshakeTimeMax{10};
  /// A blocked client that reads nothing for this long is taken to be waiting for its write to end.
  static constexpr std::chrono::seconds kBlockedTimeMax{2};
  /// A retired session has this time to end its request, or to wait for a result.
  static constexpr std::chrono::seconds kRetirementGrace{10};
  /// By then its calls have ended, and a client that reads has its replies.
  static constexpr std::chrono::seconds kRetirementTimeMax{30};
  /// A lingering client counts as still sending for this long after its latest input.
  static constexpr std::chrono::seconds kQuietTime{1};

  enum class State : std::uint8_t {
    Handshaking,  ///< TLS is not established. A retirement that begins here skips Open.
    Open,
    Retiring,   ///< The gateway's settings no longer admit the client.
    Closing,    ///< The next turn ends the session. The present turn still serves it.
    Lingering,  ///< The session has ended, and the socket stays open until its replies arrive.
  };
  /// What the socket has signalled. It signals each change only once.
  struct Events {
    bool readable = false;
    bool writable = false;
    bool hung_up = false;
    bool reset = false;
  };
  enum class Read : std::uint8_t {
    Full,     ///< The bytes have filled the buffer.
    Short,    ///< The bytes have not filled it.
    Nothing,  ///< The socket is empty, has ended or has failed.
  };
  enum class Write : std::uint8_t { Accepted, WouldBlock, Failed };

  ConnectionLifecycle(bool has_tls, base::Time now);

  State state() const { return state_; }
  /// A connection that has begun to close may still be inside its handshake.
  bool is_handshaking() const { return handshake_by_ != base::kNever; }
  bool is_lossy() const { return is_lossy_; }

  /// Returns true if the driver must add the connection to those that its turns serve.
  [[nodiscard]] bool activate() { return !std::exchange(is_active_, true); }
  /// A connection for which the latest turn has had no time stays active.
  void set_postponed(bool is_postponed);
  /// Call it after the turn's write. Returns whether the connection stays active.
  [[nodiscard]] bool end_turn(const StreamSession& session, bool has_ciphertext, base::Time now);

  void on_events(Events events);
  bool can_read(const StreamSession& session) const;
  void on_read(Read result);
  /// Tells the session what has become of its client, and runs it.
  void run(StreamSession& session) const;
  bool can_write() const { return socket_.writable && !socket_.reset; }
  void on_write(Write result);
  /// After a reset the replies are discarded, but the requests that have arrived are executed.
  bool discards_output() const { return socket_.reset; }
  /// Returns true once, when the socket must be told that its session is lossy.
  [[nodiscard]] bool becomes_lossy(const StreamSession& session);

  /// A client whose authority was removed during the handshake is not admitted.
  void end_handshake(bool is_admitted);
  /// Returns false, and does nothing, if the session is retired already.
  [[nodiscard]] bool retire(StreamSession& session, base::Time now);
  /// Returns when enforce_deadlines() is due. Only retire() and end_turn() make that earlier.
  base::Time deadline() const;
  /// These two need an active connection, because only such a one is closed by the next turn.
  void enforce_deadlines(StreamSession& session, base::Time now);
  void close();

  /// Call it for a finished session whose client may still send. Returns false if the socket should
  /// be closed at once.
  [[nodiscard]] bool linger(base::Time close_by);
  void on_discarded_input(base::Time now);
  bool keeps_lingering(bool is_delivering, base::Time now) const;

 private:
  /// What is known of the socket since its latest events, read and write.
  struct Readiness {
    bool readable = false;
    bool writable = true;
    bool hung_up = false;  // The end of the input is waiting to be read, or has been read.
    bool reset = false;
  };

  bool is_retired() const { return close_by_ != base::kNever; }
  void enter(State next);
  void check_has_session() const;
  void check_invariants() const;

  const bool has_tls_;
  State state_;
  Readiness socket_;
  bool is_active_ = false;  // It stays set from Closing on, so nothing schedules an ended session.
  bool is_postponed_ = false;
  bool is_lossy_ = false;
  base::Time handshake_by_;
  base::Time unblock_at_ = base::kNever;    // A write that the socket accepts cancels it.
  base::Time shut_down_at_ = base::kNever;  // The grace of a retired session ends then.
  base::Time close_by_ = base::kNever;      // It bounds a retirement, and later the lingering.
  base::Time quiet_at_{};
};

}  // namespace ovid::gateways
