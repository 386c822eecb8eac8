#include "cluster/replica/replica_store.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kStoredChunkBytes = std::size_t{16} << 10;
/// A value is split only if it is so many times larger than a part of the snapshot should be.
constexpr std::size_t kUnsplitFactor = 8;
/// A snapshot is written so many times faster than the journal grows, which bounds the disk use.
constexpr std::size_t kSnapshotPace = 4;

}  // namespace

void SnapshotReader::add(std::string_view chunk) {
  for (base::FieldReader from(chunk); from.more();) {
    const std::string_view mark = from.word();
    ended_ = mark == "end";
    if (ended_) return;
    const std::string_view piece = from.string();
    if (drops_value_) {
      drops_value_ = mark != "=";
      partial_.clear();
    } else if (mark == "=" && partial_.empty() && owner_) {
      values.emplace_back(owner_, piece);
    } else {
      partial_ += piece;
      if (mark == "=") values.push_back(base::Bytes::of(std::exchange(partial_, {})));
    }
  }
}

base::Rope ReplicaStore::read_snapshot(std::shared_ptr<void> owner) {
  SnapshotReader reader(std::move(owner));
  for (const std::string_view chunk : platform_.recover(snapshot(manifest_.snapshot)).appended)
    reader.add(chunk);
  if (!reader.ended()) throw std::runtime_error("the stored snapshot of a replica is incomplete");
  return std::move(reader.values);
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
  if (platform_.durable() >= backlog_mark_) {
    backlog_mark_ = platform_.written();
    backlog_bytes_ = 0;
  }
  backlog_bytes_ += records.size();
}

bool ReplicaStore::is_backlogged() const {
  constexpr std::size_t kBacklogBytesMax = std::size_t{32} << 20;
  return backlog_bytes_ > kBacklogBytesMax && platform_.durable() < backlog_mark_;
}

void ReplicaStore::rotate(std::string_view records) {
  if (!std::exchange(manifest_.older_journal, true)) {  // else a crash has interrupted a snapshot
    manifest_.journal = !manifest_.journal;
    platform_.replace(first_, encode(manifest_));
    append(records);
  }
  journal_bytes_ = 0;
}

void ReplicaStore::begin_snapshot(base::Rope values) {
  platform_.replace(snapshot(!manifest_.snapshot), {});
  unwritten_ = std::move(values);
  next_value_ = 0;
  paced_bytes_ = 0;
}

std::string ReplicaStore::next_chunk(std::size_t bytes) {
  constexpr std::size_t kLeadingValues = 2;  // header and checkpoint, which all others depend on
  base::FieldWriter chunk;
  for (std::size_t filled = 0; next_value_ < unwritten_->size();) {
    base::Bytes& value = (*unwritten_)[next_value_];
    if (value.size() / kUnsplitFactor > bytes) {
      chunk.word("+").string(value.view().substr(0, bytes));
      value = value.without_first(bytes);
      return chunk.take();
    }
    chunk.word("=").string(value.view());
    filled += std::exchange(value, {}).size() + 4;
    if (++next_value_ == kLeadingValues || filled >= std::min(bytes, kStoredChunkBytes)) break;
  }
  if (next_value_ == unwritten_->size()) chunk.word("end");
  return chunk.take();
}

bool ReplicaStore::write_chunk(std::size_t bytes) {
  if (!unwritten_ || platform_.durable() < chunk_mark_) return false;
  std::size_t left = std::max(bytes, kSnapshotPace * std::exchange(paced_bytes_, 0));
  do {
    const std::string chunk = next_chunk(bytes);
    platform_.write(snapshot(!manifest_.snapshot), chunk);
    left -= std::min(left, chunk.size());
  } while (left > 0 && next_value_ < unwritten_->size());
  chunk_mark_ = platform_.written();
  return next_value_ == unwritten_->size();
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
