#pragma once

// Blocking pops. A client waits in its gateway, and sends the command to the store, where it never
// blocks, at first and whenever it is woken. The store emits a notice when a key becomes a list or
// a sorted set, and each gateway then wakes the first of its clients that wait for the key.
//
// No wake-up is lost: a client is queued before its first attempt; one that is woken during an
// attempt makes another; and one that leaves before an attempt has found the keys empty wakes the
// next in each of its queues.
//
// A stream has a notice for each addition, and a queue for each consumer group and each other
// reader.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kvs/command.hpp"
#include "core/base/timers.hpp"
#include "runtime/gateways/protocol/notice_feed.hpp"
#include "runtime/gateways/protocol/resp_client.hpp"

namespace ovid::gateways {

/// The queues of one gateway. A queue is named by the notice that wakes it.
class Waiters {
 public:
  Waiters(const RespClients& clients, NoticeFeed& feed) : clients_(clients), feed_(feed) {}

  void wake(std::string_view queue, std::size_t streak = 0) const;
  /// The first in each queue of a stream.
  void wake_readers(std::string_view notice) const;
  /// Wakes the first in each queue whose slot the notice concerns.
  void wake_all(const cluster::Notice& notice) const;
  void run_timers(base::Time now);
  base::Time deadline() const { return timers_.next(); }
  std::size_t count() const { return count_; }

 private:
  friend class BlockedPop;

  struct Queue {
    Queue(NoticeFeed& feed, std::string_view key) : watch(feed, agent::hash_slot(key)) {}

    NoticeFeed::Watch watch;
    std::map<std::uint64_t, std::uint64_t> clients;  // by arrival
  };

  const RespClients& clients_;
  NoticeFeed& feed_;
  std::map<std::string, Queue, std::less<>> queues_;
  base::Timers<std::uint64_t> timers_;  // by client
  std::uint64_t arrivals_ = 0;
  std::size_t count_ = 0;
};

/// One client's command, which is in the queues while this exists.
class BlockedPop {
 public:
  BlockedPop(Waiters& waiters, std::uint64_t client, const agents::redis::Command& command,
             const resp::Arguments& args, agents::Database database, base::Time now);
  BlockedPop(const BlockedPop&) = delete;
  BlockedPop& operator=(const BlockedPop&) = delete;
  ~BlockedPop();

  void wake(std::size_t streak);
  void on_timer(base::Time now);
  bool has_timed_out() const { return timed_out_ && state_ != State::Attempting; }
  bool wants_attempt() const { return state_ == State::Waiting && is_due_; }
  bool is_attempting() const { return state_ == State::Attempting; }
  /// An estimate of its memory.
  std::size_t bytes() const { return bytes_; }
  /// Why the last attempt was not executed; empty if it was.
  const std::string& failure() const { return failure_; }

  /// The command to send.
  const std::string& request() const { return request_; }
  agents::Attempt attempt() const { return attempt_; }
  bool writes() const { return writes_; }

  void begin_attempt();
  /// `ids` are the words of agents::redis::kWaitStatus.
  void replace_ids(std::string_view ids);
  void found_nothing();
  void retry_later(std::string failure, base::Time now);

 private:
  enum class State : std::uint8_t { Waiting, Attempting, BackingOff };

  void set_timer(base::Time at);

  Waiters& waiters_;
  const std::uint64_t client_;
  const std::uint64_t arrival_;
  const bool writes_;
  std::string request_;
  agents::Attempt attempt_ = agents::Attempt::First;
  std::vector<std::string> queues_;
  std::size_t bytes_ = 0;
  base::Time deadline_ = base::kNever;
  State state_ = State::Waiting;
  bool is_due_ = true;                 // another attempt
  std::optional<std::size_t> streak_;  // of the wake-up that it has to pass on
  bool timed_out_ = false;
  std::string failure_;
};

}  // namespace ovid::gateways
