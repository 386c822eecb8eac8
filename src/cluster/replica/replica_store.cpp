#include "cluster/replica/replica_store.hpp"

#include <stdexcept>
#include <utility>

#include "cluster/layout/codec.hpp"

namespace ovid::cluster {

base::Rope ReplicaStore::read_snapshot() {
  Assembler assembler;
  for (const std::string_view chunk : platform_.recover(snapshot(manifest_.snapshot)).appended)
    if (auto values = assembler.add(chunk)) return *std::move(values);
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
  chunker_.emplace(std::move(values));
}

bool ReplicaStore::write_chunk(std::size_t bytes) {
  if (!chunker_ || platform_.durable() < chunk_mark_) return false;
  platform_.write(snapshot(!manifest_.snapshot), chunker_->next(bytes));
  chunk_mark_ = platform_.written();
  return chunker_->done();
}

void ReplicaStore::commit_snapshot() {
  chunker_.reset();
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
