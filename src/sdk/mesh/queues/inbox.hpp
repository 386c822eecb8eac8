#pragma once

// The unread events of a node, in one queue for each sender. The inbox decides whose turn it is,
// and which messages the node confirms.
//
// An event is either confirmed, and then never dropped, or held. While the inbox is full, each
// sender may have as much confirmed and unread as when the inbox filled, and at least kReserve. Its
// later events are held, and each read makes room to confirm the next ones.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "core/base/fifo.hpp"
#include "ovid/base/time.hpp"
#include "ovid/mesh.hpp"
#include "sdk/mesh/queues/batch.hpp"

namespace ovid::mesh {

/// The node confirms all messages of the peer's present session but the last `held`.
struct Confirmation {
  int peer = 0;
  std::size_t held = 0;
};

class Inbox {
 public:
  static constexpr std::size_t kReserve = std::size_t{64} << 10;

  Inbox(std::size_t nodes, std::size_t cost_max) : cost_max_(cost_max), senders_(nodes) {}

  bool has_event() const { return !round_robin_.empty(); }
  bool is_full() const { return cost_ >= cost_max_; }
  std::size_t cost_from(int id) const { return sender(id).cost; }
  /// Counts the discarded messages too.
  std::uint64_t unread() const;

  void begin_session(int id);
  void add(int id, Batch batch);
  /// Adds a message that the node has sent to itself, which needs no confirmation.
  void add_own(int id, Batch batch);
  /// Returns false if the session is dropped instead, with all its events. That happens only if
  /// it `may_drop` and nothing of the session was confirmed.
  bool end_session(PeerDown down, bool may_drop);
  /// The bytes of a long message go to `parts`.
  std::optional<Event> take(Parts& parts);
  /// Discards all present and future events, and confirms them.
  void close();

  /// Returns whether confirmations() should be called before deadline().
  bool needs_turn() const;
  std::vector<Confirmation> confirmations(base::Time now);
  base::Time deadline() const { return delayed_until_.value_or(base::kNever); }

 private:
  /// The confirmations that reads cause are collected for this long, or up to this cost, so that a
  /// fast reader does not cause a heartbeat for each message.
  static constexpr base::Duration kConfirmDelay = std::chrono::milliseconds(5);
  static constexpr std::size_t kDelayedCostMax = std::size_t{256} << 10;

  using Entry = std::variant<Batch, PeerUp, PeerDown>;
  struct Sender {
    std::deque<Entry> entries{};
    std::uint64_t messages = 0;
    std::size_t cost = 0;
    std::size_t quota = 0;  // Its limit of confirmed() in a full inbox, unless kReserve is more.
    // The held events are the last ones of the present session.
    bool is_start_held = false;
    base::Fifo<std::size_t> held{};  // The cost of each held message.
    std::size_t held_cost = 0;

    std::size_t confirmed() const { return cost - held_cost; }
  };

  Sender& sender(int id) { return senders_[static_cast<std::size_t>(id)]; }
  const Sender& sender(int id) const { return senders_[static_cast<std::size_t>(id)]; }
  bool must_hold(int id, std::size_t cost);
  void push(int id, Entry entry, std::size_t cost);
  std::size_t confirm_held(int id);
  void after_removal(int id);
  void drop_session(int id);

  const std::size_t cost_max_;
  std::vector<Sender> senders_;
  std::deque<int> round_robin_;  // The senders that have entries, the next one first.
  std::size_t cost_ = 0;
  std::set<int> holding_;   // The senders with held events. There are none unless it is full.
  std::set<int> due_;       // The senders with confirmations that the links do not know of yet.
  std::set<int> deferred_;  // The same, if reads have caused it.
  std::size_t deferred_cost_ = 0;
  std::optional<base::Time> delayed_until_;
  std::uint64_t discarded_ = 0;
  bool is_closed_ = false;
};

}  // namespace ovid::mesh
