#pragma once

// Carries the slots of a move from the leader of one shard to the log of another.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "replication/cluster/replica/transfer.hpp"

namespace ovid::cluster {

/// The first value of an export. The others are the agent's pieces.
struct MoveHeader {
  std::set<std::uint16_t> ports{};  ///< see Import
  std::optional<agent::StepTime> time{};
  AgentVersion version = kFirstAgentVersion;  ///< only the same one imports the pieces

  static auto fields(auto& self) { return std::tie(self.ports, self.time); }
  static auto added(auto& self) { return std::tie(self.version); }
};

/// The latest elapsed time that the source of a move is known to have reached. An import converts
/// deadlines by it, and so extends them by its age.
class SourceTime {
 public:
  void record(Version move, base::Duration elapsed, base::Time now);
  /// For the next entry.
  base::Duration take();
  /// Whether the value that was taken last is recent enough to be logged now. The limit follows
  /// the ages that occur, so that distant groups make progress.
  bool confirm(base::Time now);
  /// Whether confirm() has rejected the latest value.
  bool is_outdated() const { return is_outdated_; }
  /// Lets that value be tried again, under the limit that has grown since.
  void retry() { is_outdated_ = false; }

 private:
  static constexpr base::Duration kAgeLimitMin = std::chrono::milliseconds(500);

  Version move_ = 0;
  base::Duration elapsed_{};
  base::Time heard_at_{};
  std::optional<base::Time> taken_heard_at_;  // from take() until confirm()
  base::Duration age_limit_ = kAgeLimitMin;
  bool is_outdated_ = false;
};

/// The receiving leader's side: downloads the slots, and cuts them into entries of bounded size.
/// Lives as long as one term. Borrows the committed machine.
class Importer {
 public:
  Importer(Context& box, const Machine& machine) : box_(box), machine_(machine) {}

  /// After reports or the layout have changed.
  void review();
  void receive(const Chunk& chunk);
  bool has_entries() const { return !values_.empty(); }
  /// False while the next entry waits for a newer time of the source.
  bool is_ready() const { return has_entries() && !(has_time() && source_time_.is_outdated()); }
  /// The next Import, encoded. It stays the next one until it is confirmed.
  std::string take_entry();
  /// Whether the entries convert deadlines.
  bool has_time() const { return header_.time.has_value(); }
  /// Just before that entry is logged. If false, it must be dropped, and taken again.
  bool confirm_entry();
  /// Called every few seconds. Starts over if all entries were confirmed and the import has failed,
  /// or if an entry has waited in vain since the last call.
  void retry();
  void check_invariants() const;

 private:
  std::optional<BoxNumber> source_of(const SlotMove& move) const;

  Context& box_;
  const Machine& machine_;
  std::optional<Download> download_;
  Version downloaded_ = 0;
  MoveHeader header_;
  SourceTime source_time_;
  base::Rope values_;                     // of that move, until the last entry is confirmed
  std::size_t next_ = 0;                  // the pieces before it are confirmed, and released
  std::optional<std::size_t> taken_end_;  // of the entry that is taken but not confirmed
  bool waited_in_vain_ = false;           // at the last retry(), and no entry was taken since
};

/// Lets a follower of the sending shard pass a transfer on, if the two leaders are not connected.
class MoveRelay {
 public:
  MoveRelay(Context& box, GroupId group) : box_(box), group_(group) {}

  void forward(BoxNumber from, Fetch fetch);
  /// Ignores the chunks of other transfers.
  void forward(Chunk chunk);

 private:
  Context& box_;
  GroupId group_;
  BoxNumber client_ = 0;
  std::optional<Fetch> fetch_;  // its last one
};

}  // namespace ovid::cluster
