#pragma once

// A box's side of its session with one group. It sends calls to whichever replica leads, and again
// after a failover, until they have a result.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory_resource>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "replication/cluster/box/load_shedder.hpp"
#include "replication/cluster/box/pacer.hpp"
#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

class Forwarder {
 public:
  /// Identifies a call to the owner: a client, and the position among its calls.
  using Ticket = Pacer::Ticket;
  using OnResult = std::function<void(Ticket, Result)>;

  Forwarder(Context& box, GroupId group, OnResult on_result, std::pmr::memory_resource& memory);

  /// Returns false if the group is an application's shard, and is too busy for a client's call.
  bool admits(bool read_only);
  /// Returns the call's number. Borrows the text until the result, or withdraw().
  std::uint64_t add(Ticket ticket, std::string_view text, agent::SlotRange slots, bool read_only);
  /// The owner holds and opens its background calls there. The forwarder closes them.
  Pacer& pacer() { return pacer_; }
  /// Makes flush() open the session without a write, as long as slots are moving.
  void open_session() { wants_session_ = true; }
  /// Makes flush() acknowledge the results so far, which otherwise the next write does.
  void acknowledge() { owes_acknowledgement_ = probes_ = true; }
  /// Returns a number that CallSession::attempt can reach only by an entry that is yet to be sent.
  std::uint64_t begin_attempt() {
    start_over();
    return attempt_;
  }
  /// Whether the call may take effect all the same.
  bool withdraw(std::uint64_t number);
  bool is_executed(std::uint64_t number) const {
    return number <= executed_ && writes_.contains(number);
  }
  /// Returns whether the write waits in this box behind writes that are in flight.
  bool is_queued(std::uint64_t number) const {
    const auto call = writes_.find(number);
    return is_open_ && !in_flight_.empty() && call != writes_.end() && !call->second.transmitted;
  }
  /// When the group last showed that it has a majority.
  base::Time heard_at() const { return heard_at_; }
  /// Ends all calls, because the group no longer exists.
  void close();

  void receive(Results&& results);
  void receive(ReadResults&& results);
  /// After reports have changed.
  void review();
  void tick();
  void flush();
  /// When flush() has to be called again.
  base::Time deadline() const { return deadline_; }

 private:
  struct Open {
    Ticket ticket;
    Version routed;
    std::string_view text;
    agent::SlotRange slots;
    base::Time added_at;
    bool transmitted = false;
  };
  using OpenCalls = std::pmr::map<std::uint64_t, Open>;

  LoadShedder& shedder_of(const OpenCalls& calls) {
    return &calls == &reads_ ? read_shedder_ : write_shedder_;
  }
  void start_over();
  void enter_session(std::uint64_t session, bool is_own);
  void finish(OpenCalls& calls, std::uint64_t number, Result result);
  void flush_withdrawals();
  void flush_writes();
  void flush_reads();

  Context& box_;
  GroupId group_;
  const bool is_keyed_;
  OnResult on_result_;
  std::optional<Leadership> leader_;
  base::Time heard_at_{};
  std::uint64_t last_number_ = 0;
  Pacer pacer_;

  OpenCalls writes_;
  LoadShedder write_shedder_;
  std::set<std::uint64_t> withdrawn_;  // The leader may still have these in its queue.
  std::uint64_t session_ = 0;          // the latest one that the group has had for this box
  bool is_open_ = false;               // it belongs to this incarnation
  bool wants_session_ = false;
  bool owes_acknowledgement_ = false;
  std::uint64_t attempt_ = 1;
  std::uint64_t sent_ = 0;                                       // the last call of this attempt
  std::uint64_t executed_ = 0;                                   // never decreases within a session
  std::deque<std::pair<std::uint64_t, std::size_t>> in_flight_;  // batches: last number and bytes
  bool probes_ = true;                                           // send Requests even without calls
  base::Time sent_at_{};
  base::Time deadline_ = base::kNever;

  OpenCalls reads_;
  LoadShedder read_shedder_;
  std::uint64_t read_batch_ = 0;  // at most one is under way; 0: none
  std::uint64_t last_read_ = 0;   // in it
};

}  // namespace ovid::cluster
