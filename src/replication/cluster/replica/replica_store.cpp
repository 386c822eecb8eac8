#include "replication/cluster/replica/replica_store.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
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
  base::Rope chunks;
  for (const std::string_view stored : platform_.recover(snapshot(manifest_.snapshot)).appended)
    chunks.push_back(owner ? base::Bytes(owner, stored) : base::Bytes::of(std::string(stored)));
  return chunks;
}

std::vector<std::string> ReplicaStore::read_back(std::size_t part) {
  if (!last_chunk_.passed()) return {};
  return platform_.read_back(snapshot(manifest_.snapshot), part);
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

std::optional<std::size_t> ReplicaStore::discard_unfinished_snapshot() {
  const agent::StreamId unfinished = snapshot(!manifest_.snapshot);
  std::size_t bytes = 0;
  for (const std::string_view chunk : platform_.recover(unfinished).appended) bytes += chunk.size();
  if (bytes > 0) platform_.replace(unfinished, {});
  // An earlier process may have discarded it, and have ended before the store was compacted.
  return bytes > 0 || manifest_.older_journal ? std::optional(bytes) : std::nullopt;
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

void ReplicaStore::begin_snapshot(std::uint64_t id) {
  base::check(!writing_, "a replica writes one snapshot at a time");
  platform_.replace(snapshot(!manifest_.snapshot), {});
  writing_ = Writing{{id}};
  paced_bytes_ = 0;
}

void ReplicaStore::add_values(base::PieceStream values, bool are_last) {
  base::check(writing_ && !writing_->has_all, "values are added to an open snapshot");
  if (!are_last) paced_bytes_ += values.bytes();
  writing_->values.append(std::move(values));
  writing_->has_all = are_last;
}

base::PieceStream ReplicaStore::abandon_snapshot() {
  if (!writing_) return {};
  platform_.replace(snapshot(!manifest_.snapshot), {});
  return std::move(std::exchange(writing_, std::nullopt)->values);
}

base::Bytes ReplicaStore::Writing::take_value() {
  if (split.size() > 0) return std::exchange(split, {});
  if (values.empty()) return *std::exchange(header, std::nullopt);
  base::Bytes value = values.take();
  if (next.snapshot != 0 && next.value == 0) header = value;
  if (has_all && values.empty()) next.values = next.value + 2;  // The header's copy follows.
  return value;
}

std::string ReplicaStore::Writing::next_chunk(std::size_t bytes) {
  // The first chunk has only what all others depend on: the header, which must be apart from its
  // copy, or else the header and the checkpoint.
  const std::size_t leading_values = next.snapshot != 0 ? 1 : 2;
  ChunkLabel label = next;
  base::FieldWriter body;
  for (std::size_t filled = 0; has_value();) {
    const base::Bytes value = take_value();
    if (value.size() / kUnsplitFactor > bytes) {
      body.word("+").string(value.view().substr(0, bytes));
      split = value.without_first(bytes);
      next.offset += bytes;
      break;
    }
    body.word("=").string(value.view());
    filled += value.size() + 4;
    next.offset = 0;
    if (++next.value == leading_values || filled >= std::min(bytes, kStoredChunkBytes)) break;
  }
  if (is_complete()) body.word("end");
  if (label.snapshot == 0) return body.take();
  label.values = next.values;
  base::FieldWriter chunk;
  codec::put(chunk.word("of"), label);
  return chunk.word(body.take()).take();
}

bool ReplicaStore::write_chunk(std::size_t bytes) {
  if (!writing_ || !writing_->has_value() || !last_chunk_.passed()) return false;
  std::size_t left = std::max(bytes, kSnapshotPace * std::exchange(paced_bytes_, 0));
  do {
    const std::string chunk = writing_->next_chunk(bytes);
    platform_.write(snapshot(!manifest_.snapshot), chunk);
    left -= std::min(left, chunk.size());
  } while (left > 0 && writing_->has_value());
  last_chunk_.arm(platform_);
  return writing_->is_complete();
}

void ReplicaStore::commit_snapshot() {
  writing_.reset();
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
