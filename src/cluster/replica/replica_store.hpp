#pragma once

// The durable state of one replica, in five streams of its box's store: a manifest, two snapshots
// and two Paxos journals. A snapshot is written in the background, and the manifest switches to it
// only when it is complete.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>
#include <vector>

#include "cluster/replica/transfer.hpp"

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

class ReplicaStore {
 public:
  static constexpr agent::StreamId kStreams = 5;

  /// Borrows the platform. `first` is the stream of the manifest.
  ReplicaStore(agent::Platform& platform, agent::StreamId first, Manifest manifest)
      : platform_(platform), first_(first), manifest_(manifest) {}

  const Manifest& manifest() const { return manifest_; }
  agent::StreamId first() const { return first_; }

  // Only while the box starts.
  base::Rope read_snapshot();
  std::vector<std::string_view> read_journal();

  void append(std::string_view records);
  /// Whether too much of the journal waits in memory for a slow disk.
  bool is_backlogged() const;
  /// Written since the last rotate().
  std::size_t journal_bytes() const { return journal_bytes_; }
  /// Begins a journal with these records, which together with the next snapshot replace all others.
  void rotate(std::string_view records);

  void begin_snapshot(base::Rope values);
  bool is_writing() const { return chunker_.has_value(); }
  /// Writes a chunk if the last one is durable. True if that was the final one.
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

  agent::Platform& platform_;
  agent::StreamId first_;
  Manifest manifest_;
  std::size_t journal_bytes_ = 0;
  std::uint64_t backlog_mark_ = 0;
  std::size_t backlog_bytes_ = 0;  // appended since that mark was set
  std::optional<Chunker> chunker_;
  std::uint64_t chunk_mark_ = 0;
};

}  // namespace ovid::cluster
