#include "runtime/gateways/protocol/connection_lifecycle.hpp"

#include <random>
#include <set>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "core/base/check.hpp"

namespace ovid::gateways {
namespace {

/// Answers as the test has set it, and counts what it is told.
struct PuppetSession final : StreamSession {
  bool wants_input() const override { return wants; }
  bool can_read_ahead() const override { return reads_ahead; }
  void receive(std::string_view /*bytes*/) override {}
  void hang_up() override { ++hang_ups; }
  void lose_client() override { ++losses; }
  void shut_down() override { ++shutdowns; }
  void retire() override { ++retirements; }
  bool is_blocked() const override { return blocked; }
  bool unblock() override {
    ++unblocks;
    return may_unblock;
  }
  bool can_run() const override { return runnable; }
  void run(bool has_more_input) override { had_more_input = has_more_input; }
  std::string_view output() const override { return has_output ? "reply" : ""; }
  void sent(std::size_t /*bytes*/) override {}
  bool finished() const override { return false; }
  std::size_t buffered_bytes() const override { return 0; }
  bool is_lossy() const override { return lossy; }

  bool wants = true;
  bool reads_ahead = false;
  bool blocked = false;
  bool may_unblock = true;
  bool runnable = false;
  bool has_output = false;
  bool lossy = false;
  bool had_more_input = false;
  int hang_ups = 0;
  int losses = 0;
  int shutdowns = 0;
  int retirements = 0;
  int unblocks = 0;
};

/// Calls a lifecycle as a TcpGateway does. Times are in seconds since the connection was accepted.
struct DrivenConnection {
  using State = ConnectionLifecycle::State;
  using Read = ConnectionLifecycle::Read;
  using Write = ConnectionLifecycle::Write;

  static base::Time at(int seconds) { return base::Time(std::chrono::seconds(seconds)); }

  explicit DrivenConnection(bool has_tls = false) : lifecycle(has_tls, at(0)) {}

  void activate() {
    EXPECT_EQ(lifecycle.activate(), !is_listed);
    is_listed = true;
  }
  void signal(ConnectionLifecycle::Events events) {
    lifecycle.on_events(events);
    activate();
  }
  bool end_turn(int now, bool has_ciphertext = false) {
    activate();
    is_listed = lifecycle.end_turn(session, has_ciphertext, at(now));
    return is_listed;
  }
  State advance_to(int now) {
    if (lifecycle.deadline() <= at(now)) {
      activate();
      lifecycle.enforce_deadlines(session, at(now));
    }
    return lifecycle.state();
  }
  void close() {
    activate();
    lifecycle.close();
  }

  PuppetSession session;
  ConnectionLifecycle lifecycle;
  bool is_listed = false;
};

struct PlainConnection : testing::Test, DrivenConnection {};
struct TlsConnection : testing::Test, DrivenConnection {
  TlsConnection() : DrivenConnection(true) {}
};

TEST_F(PlainConnection, AnIdleOneIsInactiveAndHasNoDeadline) {
  EXPECT_EQ(lifecycle.state(), State::Open);
  EXPECT_FALSE(end_turn(0));
  EXPECT_EQ(lifecycle.deadline(), base::kNever);
}

TEST_F(PlainConnection, APostponedOneStaysActive) {
  activate();
  lifecycle.set_postponed(true);
  EXPECT_TRUE(end_turn(0));
  lifecycle.set_postponed(false);
  EXPECT_FALSE(end_turn(0));
}

TEST_F(PlainConnection, AShortReadEmptiesTheSocket) {
  signal({.readable = true});
  lifecycle.on_read(Read::Full);
  EXPECT_TRUE(end_turn(0));
  lifecycle.on_read(Read::Short);
  EXPECT_FALSE(end_turn(0));
}

TEST_F(PlainConnection, AHalfClosedClientIsReadToTheEndAndStillAnswered) {
  signal({.hung_up = true});
  lifecycle.on_read(Read::Short);
  lifecycle.run(session);
  EXPECT_TRUE(session.had_more_input);
  EXPECT_EQ(session.hang_ups, 1);
  EXPECT_EQ(session.losses, 0);
  lifecycle.on_read(Read::Nothing);
  EXPECT_FALSE(lifecycle.can_read(session));
  EXPECT_TRUE(lifecycle.can_write());
}

TEST_F(PlainConnection, AResetDiscardsRepliesButNotRequests) {
  signal({.reset = true});
  EXPECT_TRUE(lifecycle.can_read(session));
  EXPECT_FALSE(lifecycle.can_write());
  EXPECT_TRUE(lifecycle.discards_output());
  lifecycle.run(session);
  EXPECT_EQ(session.hang_ups, 1);
  EXPECT_EQ(session.losses, 1);
}

TEST_F(PlainConnection, OutputWaitsForAFullSocketWithoutTurns) {
  session.has_output = true;
  EXPECT_TRUE(end_turn(0));
  lifecycle.on_write(Write::WouldBlock);
  EXPECT_FALSE(end_turn(0));
  signal({.writable = true});
  EXPECT_TRUE(end_turn(0));
}

TEST_F(PlainConnection, ABlockedClientIsUnblockedTwoSecondsAfterItLastRead) {
  session.blocked = true;
  session.wants = false;
  end_turn(0);
  EXPECT_EQ(lifecycle.deadline(), base::kNever) << "it is not writing";
  signal({.readable = true});
  end_turn(0);
  end_turn(1);
  EXPECT_EQ(lifecycle.deadline(), at(2));
  lifecycle.on_write(Write::Accepted);
  end_turn(1);
  advance_to(2);
  EXPECT_EQ(session.unblocks, 0);
  EXPECT_EQ(advance_to(3), State::Open);
  EXPECT_EQ(session.unblocks, 1);
  session.may_unblock = false;
  end_turn(3);
  EXPECT_EQ(advance_to(5), State::Closing);
}

TEST_F(PlainConnection, ARetiredOneIsShutDownAfterTenSecondsAndClosedAfterThirty) {
  EXPECT_TRUE(lifecycle.retire(session, at(0)));
  EXPECT_FALSE(lifecycle.retire(session, at(5)));
  advance_to(9);
  EXPECT_EQ(session.shutdowns, 0);
  advance_to(10);
  EXPECT_EQ(session.shutdowns, 1);
  EXPECT_EQ(advance_to(29), State::Retiring);
  EXPECT_EQ(advance_to(30), State::Closing);
}

TEST_F(PlainConnection, ItLingersWhileRepliesLeaveOrInputArrivesButNotForEver) {
  close();
  ASSERT_TRUE(lifecycle.linger(at(10)));
  EXPECT_FALSE(lifecycle.activate());
  EXPECT_TRUE(lifecycle.keeps_lingering(true, at(1)));
  EXPECT_FALSE(lifecycle.keeps_lingering(false, at(1)));
  lifecycle.on_discarded_input(at(1));
  EXPECT_TRUE(lifecycle.keeps_lingering(false, at(1)));
  EXPECT_FALSE(lifecycle.keeps_lingering(false, at(2)));
  lifecycle.on_discarded_input(at(10));
  EXPECT_FALSE(lifecycle.keeps_lingering(true, at(10)));
}

TEST_F(PlainConnection, ALossyOneTellsItsSocketOnceAndDoesNotLinger) {
  EXPECT_FALSE(lifecycle.becomes_lossy(session));
  session.lossy = true;
  EXPECT_TRUE(lifecycle.becomes_lossy(session));
  EXPECT_FALSE(lifecycle.becomes_lossy(session));
  close();
  EXPECT_FALSE(lifecycle.linger(at(10)));
}

TEST_F(PlainConnection, ACallOutOfOrderFailsACheck) {
  const base::CheckTrap trap;
  EXPECT_THROW(lifecycle.on_read(Read::Full), base::CheckFailed);
  EXPECT_THROW(lifecycle.end_handshake(true), base::CheckFailed);
  EXPECT_THROW(static_cast<void>(lifecycle.linger(at(10))), base::CheckFailed);
  EXPECT_THROW(ConnectionLifecycle(false, at(0)).close(), base::CheckFailed);
  close();
  ASSERT_TRUE(lifecycle.linger(at(10)));
  EXPECT_THROW(lifecycle.run(session), base::CheckFailed);
  EXPECT_THROW(lifecycle.close(), base::CheckFailed);
}

TEST_F(TlsConnection, AnAdmittedClientHasNoDeadline) {
  lifecycle.end_handshake(true);
  EXPECT_EQ(lifecycle.state(), State::Open);
  EXPECT_EQ(lifecycle.deadline(), base::kNever);
}

TEST_F(TlsConnection, AClientThatIsNoLongerAdmittedIsClosed) {
  activate();
  lifecycle.end_handshake(false);
  EXPECT_EQ(lifecycle.state(), State::Closing);
}

TEST_F(TlsConnection, AHandshakeThatEndsAfterTenSecondsDoesNotReopenIt) {
  EXPECT_EQ(advance_to(9), State::Handshaking);
  EXPECT_EQ(advance_to(10), State::Closing);
  EXPECT_EQ(lifecycle.deadline(), at(10));
  ASSERT_TRUE(lifecycle.is_handshaking()) << "the certificate must still be checked";
  lifecycle.end_handshake(true);
  EXPECT_EQ(lifecycle.state(), State::Closing);
}

TEST_F(TlsConnection, ARetirementDuringTheHandshakeKeepsBothDeadlines) {
  EXPECT_TRUE(lifecycle.retire(session, at(5)));
  EXPECT_EQ(lifecycle.deadline(), at(10));
  lifecycle.end_handshake(true);
  EXPECT_EQ(lifecycle.state(), State::Retiring);
  EXPECT_EQ(lifecycle.deadline(), at(15));
}

TEST_F(TlsConnection, OnlyItReadsAheadInSearchOfTheEnd) {
  session.wants = false;
  session.reads_ahead = true;
  signal({.readable = true});
  EXPECT_TRUE(lifecycle.can_read(session));
  DrivenConnection plain;
  plain.signal({.readable = true});
  EXPECT_FALSE(plain.lifecycle.can_read(session));
}

TEST_F(TlsConnection, UnsentCiphertextKeepsItActive) {
  EXPECT_TRUE(end_turn(0, true));
}

/// A read has taken the socket's error, so its last event shows no reset.
TEST_F(TlsConnection, AfterAFailedWriteItStaysActiveUntilAllOutputIsDiscarded) {
  session.wants = false;
  session.has_output = true;
  signal({.hung_up = true});
  lifecycle.on_write(Write::Failed);
  EXPECT_FALSE(lifecycle.can_write());
  EXPECT_TRUE(lifecycle.discards_output());
  EXPECT_TRUE(end_turn(0));
  session.has_output = false;
  EXPECT_FALSE(end_turn(0));
}

/// Plays random turns, each in the order of TcpGateway's steps.
struct RandomConnection : DrivenConnection {
  explicit RandomConnection(unsigned seed) : DrivenConnection(seed % 2 == 0), random(seed) {}

  bool one_in(unsigned count) { return random() % count == 0; }

  void play_turn() {
    now += static_cast<int>(random() % 3);
    for (bool* answer : {&session.wants, &session.reads_ahead, &session.blocked, &session.runnable,
                         &session.has_output})
      *answer = one_in(3);
    session.may_unblock = !one_in(8);
    session.lossy |= one_in(100);
    if (one_in(2)) signal({one_in(2), one_in(2), one_in(30), one_in(60)});
    advance_to(now);
    if (one_in(20) && lifecycle.retire(session, at(now))) {
      retired_at = now;
      activate();
    }
    if (is_listed && !one_in(5)) read();
    if (is_listed) write();
  }

  void read() {
    const bool is_postponed = one_in(8);
    lifecycle.set_postponed(is_postponed);
    if (is_postponed) return;
    if (lifecycle.can_read(session)) {
      lifecycle.on_read(one_in(2) ? Read::Full : one_in(2) ? Read::Short : Read::Nothing);
      if (lifecycle.is_handshaking() && one_in(2)) lifecycle.end_handshake(!one_in(8));
    }
    lifecycle.run(session);
  }

  void write() {
    if (lifecycle.becomes_lossy(session)) ++lossy_notices;
    if (lifecycle.can_write() && session.has_output)
      lifecycle.on_write(one_in(20)  ? Write::Failed
                         : one_in(2) ? Write::Accepted
                                     : Write::WouldBlock);
    if (one_in(50)) lifecycle.close();
    if (end_turn(now)) return;
    EXPECT_FALSE(session.runnable || lifecycle.can_read(session));
    EXPECT_FALSE(session.has_output && (lifecycle.can_write() || lifecycle.discards_output()));
  }

  void expect_promises() const {
    const bool is_retired = retired_at >= 0;
    EXPECT_EQ(session.retirements, is_retired ? 1 : 0);
    EXPECT_EQ(session.shutdowns, is_retired && now >= retired_at + 10 ? 1 : 0);
    EXPECT_LE(session.losses, session.hang_ups);
    EXPECT_LE(lossy_notices, 1);
    if (lifecycle.state() == State::Closing) {
      EXPECT_TRUE(is_listed);
      return;
    }
    EXPECT_GT(lifecycle.deadline(), at(now));
    EXPECT_FALSE(lifecycle.is_handshaking() && now >= 10);
    EXPECT_FALSE(is_retired && now >= retired_at + 30);
  }

  std::mt19937 random;
  int now = 0;
  int retired_at = -1;
  int lossy_notices = 0;
};

TEST(ConnectionLifecycle, RandomEventsMoveItForwardsMeetItsDeadlinesAndLeaveNoWorkBehind) {
  using State = ConnectionLifecycle::State;
  std::set<std::pair<State, State>> moves;
  for (unsigned seed = 0; seed < 500 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RandomConnection connection(seed);
    ConnectionLifecycle& lifecycle = connection.lifecycle;
    while (lifecycle.state() != State::Closing && !HasFailure()) {
      const State before = lifecycle.state();
      connection.play_turn();
      connection.expect_promises();
      EXPECT_GE(lifecycle.state(), before);
      if (lifecycle.state() != before) moves.emplace(before, lifecycle.state());
    }
    if (HasFailure()) break;
    const base::Time close_by = DrivenConnection::at(connection.now + 10);
    ASSERT_EQ(lifecycle.linger(close_by), connection.lossy_notices == 0);
    if (lifecycle.state() != State::Lingering) continue;
    moves.emplace(State::Closing, State::Lingering);
    EXPECT_TRUE(lifecycle.keeps_lingering(true, close_by - base::Duration(1)));
    EXPECT_FALSE(lifecycle.keeps_lingering(true, close_by));
  }
  EXPECT_EQ(moves.size(), 7U) << "every possible move has been made";
}

}  // namespace
}  // namespace ovid::gateways
