#pragma once

// What a replica does while it leads under one ballot: it turns inputs into batches, releases the
// outputs of committed ones, and brings the group's voters and slots in line with the layout.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replication/cluster/replica/effects_executor.hpp"
#include "replication/cluster/replica/read_queue.hpp"
#include "replication/cluster/replica/slot_move.hpp"
#include "replication/cluster/replica/timekeeper.hpp"
#include "replication/cluster/replica/timer_burst.hpp"
#include "replication/cluster/replica/transmitter.hpp"

namespace ovid::cluster {

/// Begins once everything that earlier leaders may have decided is applied. Borrows its arguments.
class Term {
 public:
  Term(Context& box, Applier& applier, const Confirm& identity, GroupMetrics& metrics);

  /// For an entry that makes the agent take a step.
  void propose(std::string entry);
  /// False if this version, or a later one, has been proposed already, or if the log can do
  /// without.
  bool configure(const Layout& layout);
  /// `message` is the encoding of the first argument.
  void receive(const Requests& requests, std::string_view message);
  void receive(const Packet& packet, std::string_view message);
  void receive(BoxNumber from, const Withdrawal& withdrawal);
  void receive(const Chunk& chunk) { importer_.receive(chunk); }
  void receive(BoxNumber from, const Listen& listen);
  const Machine& committed() const;
  /// Returns the machine with the batches that are not committed yet.
  const Machine& latest() const { return ahead_ ? ahead_->machine() : applier_.machine(); }
  ReadQueue& reads() { return reads_; }
  const ReadQueue& reads() const { return reads_; }
  const Timekeeper& timekeeper() const { return timekeeper_; }
  /// The slots of a move, once they are fenced here.
  std::optional<base::PieceStream> export_move(Version move);

  /// Applies a decided slot.
  void commit(std::string_view command);
  /// After reports or the layout have changed.
  void review();
  void tick();
  bool has_uncommitted_batches() const { return !proposed_.empty(); }
  /// Sends the outputs of committed slots, except while the group's time lacks its anchors. A
  /// caller is thus never told of a deadline that the next outage would extend.
  void release();
  /// Sends them in any case, because the term ends.
  void release_all();
  /// Logs the discards since the last such warning. The term must not end without this call.
  void log_discards();
  /// Makes the next release() send the messages that are waiting.
  void transmit() { has_outputs_ = true; }
  /// The next commands for Paxos.
  std::vector<std::string> take_proposals();
  /// Whether every input has been committed, and every read served.
  bool is_idle() const {
    return pending_.empty() && delayed_.empty() && proposed_.empty() && reads_.empty() &&
           !timekeeper_.lacks_anchors();
  }
  base::Time next_timer() const;
  /// Call it at the end of each turn.
  void check_invariants() const;

 private:
  struct Proposed {
    std::uint64_t part;
    base::Time at;
    std::size_t bytes;
    base::Duration cost;
    bool continues_timer;
    /// Some batches have the table as they leave it. The committed table then takes over its pages,
    /// because each of the two would otherwise keep a copy of all that the term has written.
    std::optional<table::Table> table{};
  };

  struct Batch {
    base::FieldWriter entries{};
    std::size_t bytes = 0;  ///< with the transcripts
    base::Duration cost{};
  };

  void enqueue(std::string entry);
  /// For an entry that its sender repeats. Dropped while too much is pending.
  void offer(std::string_view entry, Version routed, bool has_inputs);
  /// False if the entry has to be added again for the rest of its calls or messages.
  bool add(Batch& batch, std::string_view entry);
  /// Adds the entries that wait until there is room for a batch.
  void add_own_entries();
  /// Returns whether a further batch may await its commit.
  bool pipeline_has_room() const;
  /// Returns nullopt if there is nothing to propose, or it has to wait for the clocks.
  std::optional<Timekeeper::Admission> admit();
  Batch next_batch(const Timekeeper::Admission& admitted);
  /// Returns the commands of a batch with the next step of a TimerBurst, if that may run now.
  std::vector<std::string> continue_timer();
  /// Records the batch as proposed, and returns its commands.
  std::vector<std::string> seal(Batch batch, const BatchLabel& label);
  /// Returns false if the step of a timer is postponed; then `entry` becomes that timer's.
  bool add_due_timers(Batch& batch, std::string& entry);
  bool is_waiting() const { return applier_.executor().instance().is_waiting(); }
  bool takes_part_in_move() const;
  bool expires_by_timer() const;
  bool pauses_timers() const;
  void propose_due_timers();
  /// Returns whether the replica has reported what this one had applied so many ticks ago.
  bool is_within(const ReplicaStatus& status, std::size_t ticks) const;
  void count_steady_lags();
  bool has_caught_up(BoxNumber box, const ReplicaStatus& status) const;
  std::optional<Voters> voters_for(const std::vector<BoxNumber>& boxes) const;
  void raise_level();
  bool is_connecting();
  void send_notices();
  void review_voters();
  /// The box has sent an internal call. Returns the value for Results::senders.
  std::uint64_t count_sender(BoxNumber box);
  void report_progress();

  Context& box_;
  Applier& applier_;
  GroupMetrics& metrics_;
  const GroupId group_;
  std::unique_ptr<RunAhead> ahead_;  // null unless the log holds effects
  ReadQueue reads_;
  Transmitter transmitter_;
  Importer importer_;
  Timekeeper timekeeper_;
  TimerBurst burst_;
  std::map<BoxNumber, Listen> listening_;
  std::map<BoxNumber, base::Time> senders_;  // when each last had an internal call executed
  Outputs outputs_;
  bool has_outputs_ = true;
  Discards unlogged_discards_;
  base::Time next_discard_warning_{};
  std::deque<std::string> pending_;
  std::size_t pending_bytes_ = 0;     // of pending_ and delayed_
  std::deque<Proposed> proposed_;     // batches that are not applied
  std::size_t unshared_bytes_ = 0;    // of the batches since the last one with a table
  std::vector<std::string> delayed_;  // calls that wait for the agent's routes
  /// Set if the last step was postponed: since when its entry has kept its time.
  std::optional<base::Time> postponed_at_;
  /// The last batch has continued the burst. Otherwise a postponed entry is the first pending one.
  bool continues_timer_ = false;
  base::Incarnation incarnation_;  // of the agent
  base::Time connect_deadline_{};
  base::Time next_connect_wait_{};  // calls that have waited in vain exempt the others until then
  std::uint64_t last_part_;
  Level level_;          // applied or proposed
  Layout configured_;    // the last one proposed, or else the applied one
  BatchLabel label_;     // of the next batch
  Version skipped_ = 0;  // a later layout that has nothing new for this group
  Version routed_ = 0;   // the latest layout that has routed an input; the log must reach it
  std::optional<SwitchVersion> switch_;  // the first entry of the term, until it is proposed
  std::optional<Voters> next_voters_;    // the last entry of the term
  bool closed_ = false;                  // it has been proposed
  std::deque<paxos::Slot> recent_;       // the applied slot at the last few ticks
  /// For each replica, the ticks in which it has trailed since it was last far behind.
  std::map<BoxNumber, int> steady_lags_;
  int ticks_ = 0;
  bool has_checked_timers_ = false;
};

}  // namespace ovid::cluster
