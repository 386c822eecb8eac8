#pragma once

// A gateway also answers as a Redis Sentinel, for one master with the name of its agent. Every
// gateway takes writes, so the sentinels need not agree, and a wrong answer loses nothing.

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kvs/resp.hpp"
#include "ovid/base/time.hpp"

namespace ovid::gateways {

class Sentinel {
 public:
  /// The same gateway on one box, at the address that clients use.
  struct Member {
    std::string box;
    std::string host;
    std::string port;
    bool is_up = false;  ///< This box reaches it, and it is not shutting down.
    bool leads = false;
    bool follows = false;  ///< Its replica is connected to a leader, and this box knows the leader.
  };
  struct View {
    std::vector<Member> members{};
    bool is_connected = false;  ///< this box reaches the leader or a majority of some shard
    /// This box reaches no leader, though a replica that it reaches follows one.
    bool misses_leader = false;
  };
  /// A Pub/Sub message, in the format of Redis Sentinel.
  struct Event {
    std::string_view channel;
    std::string message;
  };

  Sentinel(std::string box, std::string name) : box_(std::move(box)), name_(std::move(name)) {}

  /// Returns what has changed since the previous view.
  std::vector<Event> update(View view);
  std::string answer(const resp::Arguments& args, bool resp3) const;
  /// Returns whether some clients take any reply to this SENTINEL request as final, even a null.
  bool asks_for_master(const resp::Arguments& args) const;
  /// Returns why the box is not connected, as static text.
  std::string_view isolation_reason() const;

  /// Whether clients subscribe to it at a Sentinel, which must work without the store.
  static bool is_event(std::string_view channel);

 private:
  void choose_master(std::vector<Event>& events);
  void report_sentinels(const View& before, std::vector<Event>& events);
  std::string master_details() const;
  std::size_t quorum() const { return view_.members.size() / 2 + 1; }
  std::string describe(const Member& member, bool is_master, bool resp3) const;

  const std::string box_;
  const std::string name_;
  View view_;
  Member master_;
  std::set<std::string> down_;  // the boxes whose last event was +sdown
};

/// A majority that follows a leader elects no other, so a box that misses this leader is isolated.
class LeaderWatch {
 public:
  /// A box that misses the leader for less time may just be the first to notice its failure.
  static constexpr std::chrono::seconds kGrace{1};

  /// Returns whether the box counts as connected in this view.
  bool update(const Sentinel::View& view, bool was_connected, base::Time now) {
    missed_at_ = view.misses_leader ? std::optional(missed_at_.value_or(now)) : std::nullopt;
    return view.is_connected && (!missed_at_ || (was_connected && now < *missed_at_ + kGrace));
  }
  void restart(base::Time now) {
    if (missed_at_) missed_at_ = now;
  }

 private:
  std::optional<base::Time> missed_at_;
};

}  // namespace ovid::gateways
