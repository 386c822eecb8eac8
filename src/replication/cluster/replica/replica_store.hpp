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
  bool snapshot = false;  ///< which of the two streams is in use
  bool journal = false;
  bool older_journal = false;  ///< the other journal precedes it, and is still needed

  static auto fields(auto& self) {
    return std::tie(self.group, self.replica, self.snapshot, self.journal, self.older_journal);
  }
};

/// Where a chunk belongs, from kLabeledLevel on.
struct ChunkLabel {
  std::uint64_t snapshot = 0;  ///< random; 0: no label
  std::uint64_t values = 0;    ///< in the snapshot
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
  /// With an owner, the values borrow from the store where they can, and share that owner.
  base::Rope read_snapshot(const std::shared_ptr<void>& owner);
  std::vector<std::string_view> read_journal();

  void append(std::string_view records);
  /// Whether too much of the journal waits in memory for a slow disk.
  bool is_backlogged() const;
  /// Written since the last rotate().
  std::size_t journal_bytes() const { return journal_bytes_; }
  /// Begins a journal with these records, which together with the next snapshot replace all others.
  void rotate(std::string_view records);

  /// See ChunkLabel for the id.
  void begin_snapshot(base::Rope values, std::uint64_t id);
  bool is_writing() const { return unwritten_.has_value(); }
  /// Writes about so many bytes if the last ones are durable, or more to stay ahead of the journal.
  /// True if the snapshot is complete.
  bool write_chunk(std::size_t bytes);
  void commit_snapshot();

  /// Leaves an empty manifest, which marks the streams as free.
  void erase();

 private:
  agent::StreamId snapshot(bool which) const {
    return static_cast<agent::StreamId>(first_ + (which ? 2 : 1));
  }
  agent::StreamId journal(bool which) const {
    return static_cast<agent::StreamId>(first_ + (which ? 4 : 3));
  }
  std::string next_chunk(std::size_t bytes);

  agent::Platform& platform_;
  agent::StreamId first_;
  Manifest manifest_;
  std::size_t journal_bytes_ = 0;
  Barrier backlog_;
  std::size_t backlog_bytes_ = 0;  // appended since it was armed
  std::optional<base::Rope>
      unwritten_;  // the snapshot; its values are released as they are written
  ChunkLabel next_;
  std::size_t paced_bytes_ = 0;  // of the journal, since the last part of the snapshot
  Barrier last_chunk_;
};

}  // namespace ovid::cluster
