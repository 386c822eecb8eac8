#include "runtime/operator/salvage/snapshots.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/replica/replica_store.hpp"

namespace ovid::salvage {
namespace {

using cluster::SnapshotChunk;
using cluster::SnapshotHeader;

class LabeledSnapshot {
 public:
  void add(const SnapshotChunk& chunk) {
    const cluster::ChunkLabel& label = chunk.label;
    count_ = label.values;
    if (label.value != next_.value || label.offset != next_.offset)
      collector_.skip_gap(label.offset == 0);
    next_ = label;
    for (const auto& [bytes, ends_value] : chunk.fragments) {
      collector_.add(bytes, ends_value);
      for (base::Bytes& value : std::exchange(collector_.runs.back(), {}))
        values_[next_.value] = std::move(value);
      next_.value += ends_value ? 1 : 0;
      next_.offset = ends_value ? 0 : next_.offset + bytes.size();
    }
  }

  std::optional<Snapshot> finish() const {
    const auto stored = values_.contains(0) ? values_.find(0) : values_.find(count_ - 1);
    if (stored == values_.end()) return std::nullopt;
    Snapshot snapshot{cluster::decode_stored<SnapshotHeader>(stored->second.view()), Runs(1)};
    std::uint64_t expected = 1;
    for (const auto& [index, value] : values_) {
      if (index == 0 || index == count_ - 1) continue;
      if (std::exchange(expected, index + 1) != index) snapshot.runs.emplace_back();
      snapshot.runs.back().push_back(value);
    }
    if (expected != count_ - 1) snapshot.runs.emplace_back();
    return snapshot;
  }

 private:
  RunCollector collector_;
  std::map<std::uint64_t, base::Bytes> values_;
  cluster::ChunkLabel next_;
  std::uint64_t count_ = 0;
};

/// Only checkpoints separate the snapshots of levels 1 and 2, and a hole may have had one.
class UnlabeledSnapshots {
 public:
  explicit UnlabeledSnapshots(std::vector<Snapshot>& found) : found_(found) {}

  void skip_lost(std::uint64_t values) {
    since_hole_ += values;
    has_gap_ = true;
  }
  void skip_damaged() { skip_lost(since_hole_ > 0 ? 1 : 0); }

  void add(const SnapshotChunk& chunk) {
    // Two values can be a checkpoint and a header. After one, the header would be this chunk.
    if (since_hole_ > 1 || (since_hole_ == 1 && may_be_header(chunk))) finish(false);
    if (has_gap_ && has_begun_) collector_.skip_gap(false);
    since_hole_ = 0;
    has_gap_ = false;
    has_begun_ = true;
    for (const auto& [bytes, ends_value] : chunk.fragments) collector_.add(bytes, ends_value);
    if (chunk.is_last) finish(true);
  }

  void finish(bool has_end) {
    Runs runs = std::exchange(collector_, {}).runs;
    has_begun_ = false;
    if (runs[0].empty()) return;
    auto header = cluster::decode<SnapshotHeader>(runs[0][0].view());
    if (!header) return;
    runs[0].erase(runs[0].begin());
    if (!has_end) runs.emplace_back();
    found_.push_back({*std::move(header), std::move(runs)});
  }

 private:
  static bool may_be_header(const SnapshotChunk& chunk) {
    if (chunk.fragments.empty()) return false;
    const auto& [bytes, ends_value] = chunk.fragments[0];
    if (ends_value) return cluster::decode<SnapshotHeader>(bytes).has_value();
    return bytes.starts_with("{ ") || (!bytes.empty() && bytes[0] >= '0' && bytes[0] <= '9');
  }

  std::vector<Snapshot>& found_;
  RunCollector collector_;
  std::uint64_t since_hole_ = 0;  // unreadable values, from the first one of an unknown kind on
  bool has_gap_ = false;
  bool has_begun_ = false;
};

std::uint64_t lost_between(std::span<const store::Hole> holes, std::uint64_t first,
                           std::uint64_t end) {
  std::uint64_t lost = 0;
  for (const store::Hole& hole : holes)
    if (hole.first >= first && hole.end <= end) lost += hole.end - hole.first;
  return lost > 0 ? lost : end - first;  // compaction has removed obsolete ones
}

}  // namespace

void RunCollector::add(std::string_view fragment, bool ends_value) {
  if (drops_value_) {
    drops_value_ = !ends_value;
  } else if (ends_value && partial_.empty()) {
    runs.back().emplace_back(nullptr, fragment);
  } else {
    partial_ += fragment;
    if (ends_value) runs.back().push_back(base::Bytes::of(std::exchange(partial_, {})));
  }
}

void RunCollector::skip_gap(bool next_begins_value) {
  partial_.clear();
  drops_value_ = !next_begins_value;
  runs.emplace_back();
}

base::Rope joined(const Runs& runs) {
  base::Rope values;
  for (const base::Rope& run : runs) values.insert(values.end(), run.begin(), run.end());
  return owned(values);
}

base::Rope owned(const base::Rope& values) {
  base::Rope copies;
  for (const base::Bytes& value : values)
    copies.push_back(base::Bytes::of(std::string(value.view())));
  return copies;
}

std::vector<Snapshot> find_snapshots(std::span<const store::Salvaged> stream,
                                     std::span<const store::Hole> holes) {
  std::vector<Snapshot> found;
  std::map<std::uint64_t, LabeledSnapshot> labeled;
  UnlabeledSnapshots unlabeled(found);
  for (std::size_t i = 0; i < stream.size(); ++i) {
    const store::Salvaged& each = stream[i];
    if (each.is_checkpoint) {
      unlabeled.finish(false);
    } else if (i + 1 < stream.size() && stream[i + 1].number == each.number) {
      unlabeled.skip_lost(lost_between(holes, i == 0 ? 0 : stream[i - 1].number + 1, each.number));
    } else if (!each.bytes) {
      unlabeled.skip_damaged();
    } else if (const SnapshotChunk chunk(*each.bytes); chunk.label.snapshot != 0) {
      labeled[chunk.label.snapshot].add(chunk);
    } else {
      unlabeled.add(chunk);
    }
  }
  unlabeled.finish(false);
  for (const auto& [id, each] : labeled)
    if (auto snapshot = each.finish()) found.push_back(*std::move(snapshot));
  return found;
}

}  // namespace ovid::salvage
