#pragma once

// The durable state of one replica, in five streams of its box's store: a manifest, two snapshots
// and two Paxos journals. A snapshot is written in the background, and the manifest switches to it
// only when it is complete. Its chunks are small and end with a value where possible, so that
// damage affects few values and recovery need not copy them.
//
//   chunk = ["of" ChunkLabel] *(("=" / "+") string) ["end"]        ; "+": the value continues
//
// The first value is the header. A snapshot with labels repeats it as its last value.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "replication/cluster/replica/barrier.hpp"
#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

struct Manifest {
  GroupId group = 0;
  ReplicaId replica = 0;
  bool snapshot = false;  ///< The choice between the two streams.
  bool journal = false;
  bool older_journal = false;  ///< the other journal precedes it, and is still needed

  static auto fields(auto& self) {
    return std::tie(self.group, self.replica, self.snapshot, self.journal, self.older_journal);
  }
};

/// Where a chunk belongs, from kLabeledLevel on.
struct ChunkLabel {
  std::uint64_t snapshot = 0;  ///< random; 0: no label
  std::uint64_t values = 0;    ///< in the snapshot; 0 until the agent's last value is written
  std::uint64_t value = 0;     ///< the index of the one with which the chunk begins
  std::uint64_t offset = 0;    ///< in that value

  static auto fields(auto& self) {
    return std::tie(self.snapshot, self.values, self.value, self.offset);
  }
};

/// Borrows the stored bytes.
struct SnapshotChunk {
  struct Fragment {
    std::string_view bytes;
    bool ends_value = false;
  };
  explicit SnapshotChunk(std::string_view stored);

  ChunkLabel label;
  std::vector<Fragment> fragments;
  bool is_last = false;
};

class ReplicaStore {
 public:
  static constexpr agent::StreamId kStreams = 5;

  /// Borrows the platform. `first` is the stream of the manifest.
  ReplicaStore(agent::Platform& platform, agent::StreamId first, Manifest manifest)
      : platform_(platform), first_(first), manifest_(manifest) {}

  const Manifest& manifest() const { return manifest_; }
  agent::StreamId first() const { return first_; }

  // Only while the box starts.
  /// Returns the chunks. With an owner, they borrow from the store, and share that owner.
  base::Rope read_snapshot(const std::shared_ptr<void>& owner);
  std::vector<std::string_view> read_journal();
  /// Returns the size of what it has discarded, or nullopt if the last snapshot was completed.
  std::optional<std::size_t> discard_unfinished_snapshot();

  void append(std::string_view records);
  /// Whether too much of the journal waits in memory for a slow disk.
  bool is_backlogged() const;
  /// Written since the last rotate().
  std::size_t journal_bytes() const { return journal_bytes_; }
  /// Begins a journal with these records, which together with the next snapshot replace all others.
  void rotate(std::string_view records);

  /// See ChunkLabel for the id.
  void begin_snapshot(std::uint64_t id);
  /// Adds values to that snapshot, beginning with its header.
  void add_values(base::PieceStream values, bool are_last);
  /// Erases an incomplete snapshot, if there is one, and returns its unwritten values.
  base::PieceStream abandon_snapshot();
  bool is_writing() const { return writing_.has_value(); }
  std::size_t unwritten_bytes() const { return writing_ ? writing_->values.bytes() : 0; }
  /// Writes about so many bytes if the last ones are durable, or more to stay ahead of the journal.
  /// True if the snapshot is complete.
  bool write_chunk(std::size_t bytes);
  void commit_snapshot();
  /// Returns some chunks of the snapshot that was committed last, or none while it is not durable
  /// or the disk is reading them. See agent::Platform::read_back.
  std::vector<std::string> read_back(std::size_t part);

  /// Leaves an empty manifest, which marks the streams as free.
  void erase();

 private:
  struct Writing {
    ChunkLabel next;
    base::PieceStream values{};
    bool has_all = false;                 ///< No further values will be added.
    base::Bytes split{};                  ///< The rest of a value that the last chunk has begun.
    std::optional<base::Bytes> header{};  ///< A header that has yet to be repeated.

    bool has_value() const { return split.size() > 0 || !values.empty() || (has_all && header); }
    bool is_complete() const { return has_all && !has_value(); }
    base::Bytes take_value();
    std::string next_chunk(std::size_t bytes);
  };

  agent::StreamId snapshot(bool which) const {
    return static_cast<agent::StreamId>(first_ + (which ? 2 : 1));
  }
  agent::StreamId journal(bool which) const {
    return static_cast<agent::StreamId>(first_ + (which ? 4 : 3));
  }

  agent::Platform& platform_;
  agent::StreamId first_;
  Manifest manifest_;
  std::size_t journal_bytes_ = 0;
  Barrier backlog_;
  std::size_t backlog_bytes_ = 0;  // appended since it was armed
  std::optional<Writing> writing_;
  std::size_t paced_bytes_ = 0;  // have arrived since the last part of the snapshot
  Barrier last_chunk_;
};

}  // namespace ovid::cluster
