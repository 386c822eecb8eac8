#pragma once

// The waiting and streaming queries of one gateway. Equal ones share their reads. A query waits in
// its gateway, and is read again at each notice of its entity. Unlike an open call, that survives a
// failover, a move and a change of the code. It is also read again under a new leader, whose code
// may differ. Only a query that has read the time is polled.
//
//     v------------------------------------------------+
//   Idle ---------------> Ready -> Reading -> Delivering
//     +----> Queued --------^
//
// - No wake-up is lost: a query is watched before its first read, and one that is woken during a
//   read makes another. So does one whose shard the box has only just begun to listen to.
// - No listener goes back in time: reads are linearizable, a query has one at a time, and a
//   listener gets no result of a read that began before it joined.
// - A turn stays short, however many listen: it begins and delivers a bounded number of reads.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "agents/entities/call_meter.hpp"
#include "core/base/timers.hpp"
#include "runtime/gateways/http/event_stream.hpp"
#include "runtime/gateways/protocol/caller.hpp"
#include "runtime/gateways/protocol/notice_feed.hpp"

namespace ovid::gateways::http {

/// It exceeds the deadline of a worker, so that a handler that hangs gets 500 and not 504.
inline constexpr base::Duration kHttpReplyTimeout = std::chrono::seconds(15);
/// No more last reads are open at once, so other calls do not queue behind thousands of them.
inline constexpr std::size_t kLastReadsMax = 64;
/// If no last read ends within this time, the open ones stop counting: their shard may be down.
inline constexpr base::Duration kLastReadsPatience = std::chrono::milliseconds(200);
/// Each answer that is delivered costs a system call, and the box sends no heartbeat meanwhile.
inline constexpr std::size_t kListenersPerTurn = 256;
/// A large answer counts as one more listener for each this many bytes, since they are copied.
inline constexpr std::size_t kBytesPerListener = 4096;

/// One read of a shared query.
struct Read {
  base::Time began_at{};
  entities::MeteredCall metered{};  ///< Each listener that counts as a call counts a copy.
  std::shared_ptr<const Answer> answer{};
};

class SharedQueries {
 public:
  using QueryId = std::uint64_t;
  using ListenerId = std::uint64_t;

  struct Settings {
    std::string agent;
    base::Duration poll_interval;
    std::function<entities::MeteredCall(std::string_view text)> begin_call;
    std::function<int()> not_yet_status;
    /// It is called from begin_turn() only, and may call leave() for its own listener. A listener
    /// gets the reads that it has requested, all that fail, and all whose answer has changed.
    std::function<void(ListenerId, const Read&)> deliver;
  };

  /// Borrows `calls`.
  SharedQueries(cluster::Calls& calls, Settings settings);
  SharedQueries(const SharedQueries&) = delete;
  SharedQueries& operator=(const SharedQueries&) = delete;

  /// Requests a first read of the call `text`, whose result may change with `notice`.
  QueryId join(const std::string& notice, const std::string& text, ListenerId listener);
  /// Requests a read that begins now or later. Since thousands of waits may end together, these
  /// reads take turns.
  void request_last_read(QueryId id, ListenerId listener);
  void leave(QueryId id, ListenerId listener);

  /// Delivers answers.
  void begin_turn(base::Time now);
  /// Begins reads, so that all listeners who have joined in this turn share them.
  void end_turn();
  base::Time deadline() const;

  std::size_t size() const { return queries_.size(); }

 private:
  enum class State : std::uint8_t { Idle, Queued, Ready, Reading, Delivering };
  using Index = std::map<std::pair<std::string, std::string>, QueryId>;  // by notice and text

  struct Query {
    Query(SharedQueries& owner, Index::iterator indexed);

    const QueryId id;
    const Index::iterator entry;
    const std::string time_notice;
    const NoticeFeed::Watch watch;
    State state = State::Idle;
    bool is_due = false;  // It needs another read, without waiting for a turn.
    base::Time queued_at{};
    std::set<ListenerId> listeners;
    std::set<ListenerId> requesting;  // The listeners whose read has yet to begin.
    std::set<ListenerId> joining;     // Of those, these may get no earlier read.
    std::set<ListenerId> recipients;  // The listeners that get the current read.
    Read read;                        // Its answer is the previous one until the read ends.
    Caller caller;
  };

  void receive(const cluster::Notice& notice);
  void poll_later(const Query& query);
  void wake_all(const cluster::Notice& notice);
  void wake(Query& query);
  void schedule(Query& query);
  base::Time next_last_read() const;
  void grant_last_reads();
  void begin_read(Query& query);
  void end_read(Query& query, cluster::Result result);
  void deliver();

  cluster::Calls& calls_;
  const Settings settings_;
  NoticeFeed feed_;
  Index index_;
  std::set<std::pair<std::string_view, QueryId>> time_notices_;  // borrowed from the queries
  std::map<QueryId, Query> queries_;                             // Each has a listener.
  QueryId last_id_ = 0;
  base::Timers<QueryId> polls_;  // The polls, and the retries of failed reads.
  std::set<QueryId> polled_;     // Their latest reads may depend on the time.
  std::set<std::pair<base::Time, QueryId>> queued_;
  std::set<QueryId> last_reads_;  // the queries that have a turn
  base::Time last_read_at_{};     // when the latest turn was given
  // These two may have the ids of queries that are gone.
  std::deque<QueryId> ready_;
  std::deque<QueryId> delivering_;
  base::Time now_{};
};

}  // namespace ovid::gateways::http
