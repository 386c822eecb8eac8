#include "replication/cluster/replica/replica_store.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kStoredChunkBytes = std::size_t{16} << 10;
/// A value is split only if it is so many times larger than a part of the snapshot should be.
constexpr std::size_t kUnsplitFactor = 8;
/// A snapshot is written so many times faster than the journal grows, which bounds the disk use.
constexpr std::size_t kSnapshotPace = 4;

}  // namespace

SnapshotChunk::SnapshotChunk(std::string_view stored) {
  for (base::FieldReader from(stored); from.more();) {
    const std::string_view mark = from.word();
    is_last = mark == "end";
    if (mark == "of")
      codec::take(from, label);
    else if (!is_last)
      fragments.push_back({from.string(), mark == "="});
  }
}

base::Rope ReplicaStore::read_snapshot(const std::shared_ptr<void>& owner) {
  base::Rope values;
  std::string partial;
  for (const std::string_view stored : platform_.recover(snapshot(manifest_.snapshot)).appended) {
    const SnapshotChunk chunk(stored);
    for (const auto& [bytes, ends_value] : chunk.fragments) {
      if (ends_value && partial.empty() && owner) {
        values.emplace_back(owner, bytes);
        continue;
      }
      partial += bytes;
      if (ends_value) values.push_back(base::Bytes::of(std::exchange(partial, {})));
    }
    if (!chunk.is_last) continue;
    if (chunk.label.snapshot != 0) values.pop_back();
    return values;
  }
  throw std::runtime_error("the stored snapshot of a replica is incomplete");
}

std::vector<std::string_view> ReplicaStore::read_journal() {
  std::vector<std::string_view> all;
  for (const bool which : {!manifest_.journal, manifest_.journal})
    for (const std::string_view records : platform_.recover(journal(which)).appended) {
      all.push_back(records);
      journal_bytes_ += records.size();
    }
  return all;
}

void ReplicaStore::append(std::string_view records) {
  platform_.write(journal(manifest_.journal), records);
  journal_bytes_ += records.size();
  paced_bytes_ += records.size();
  if (backlog_.passed()) {
    backlog_.arm(platform_);
    backlog_bytes_ = 0;
  }
  backlog_bytes_ += records.size();
}

bool ReplicaStore::is_backlogged() const {
  constexpr std::size_t kBacklogBytesMax = std::size_t{32} << 20;
  return backlog_bytes_ > kBacklogBytesMax && !backlog_.passed();
}

void ReplicaStore::rotate(std::string_view records) {
  if (!std::exchange(manifest_.older_journal, true)) {  // else a crash has interrupted a snapshot
    manifest_.journal = !manifest_.journal;
    platform_.replace(first_, encode(manifest_));
  }
  append(records);  // even then, because a backlog may begin in the older journal
  journal_bytes_ = 0;
}

void ReplicaStore::begin_snapshot(base::Rope values, std::uint64_t id) {
  platform_.replace(snapshot(!manifest_.snapshot), {});
  if (id != 0) values.push_back(values.front());
  next_ = {id, values.size()};
  unwritten_ = std::move(values);
  paced_bytes_ = 0;
}

std::string ReplicaStore::next_chunk(std::size_t bytes) {
  // The first chunk has only what all others depend on: the header, which must be apart from its
  // copy, or else the header and the checkpoint.
  const std::size_t leading_values = next_.snapshot != 0 ? 1 : 2;
  base::FieldWriter chunk;
  if (next_.snapshot != 0) codec::put(chunk.word("of"), next_);
  for (std::size_t filled = 0; next_.value < next_.values;) {
    base::Bytes& value = (*unwritten_)[next_.value];
    if (value.size() / kUnsplitFactor > bytes) {
      chunk.word("+").string(value.view().substr(0, bytes));
      value = value.without_first(bytes);
      next_.offset += bytes;
      return chunk.take();
    }
    chunk.word("=").string(value.view());
    filled += std::exchange(value, {}).size() + 4;
    next_.offset = 0;
    if (++next_.value == leading_values || filled >= std::min(bytes, kStoredChunkBytes)) break;
  }
  if (next_.value == next_.values) chunk.word("end");
  return chunk.take();
}

bool ReplicaStore::write_chunk(std::size_t bytes) {
  if (!unwritten_ || !last_chunk_.passed()) return false;
  std::size_t left = std::max(bytes, kSnapshotPace * std::exchange(paced_bytes_, 0));
  do {
    const std::string chunk = next_chunk(bytes);
    platform_.write(snapshot(!manifest_.snapshot), chunk);
    left -= std::min(left, chunk.size());
  } while (left > 0 && next_.value < next_.values);
  last_chunk_.arm(platform_);
  return next_.value == next_.values;
}

void ReplicaStore::commit_snapshot() {
  unwritten_.reset();
  platform_.replace(snapshot(manifest_.snapshot), {});
  platform_.replace(journal(!manifest_.journal), {});
  manifest_.snapshot = !manifest_.snapshot;
  manifest_.older_journal = false;
  platform_.replace(first_, encode(manifest_));
}

void ReplicaStore::erase() {
  for (int i = 0; i < kStreams; ++i)
    platform_.replace(static_cast<agent::StreamId>(first_ + i), {});
}

}  // namespace ovid::cluster
