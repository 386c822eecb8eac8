#include "replication/cluster/replica/snapshot_loader.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {

SnapshotLoader::SnapshotLoader(Context& box, GroupId group, base::Rope chunks)
    : SnapshotLoader(box, group) {
  for (base::Bytes& each : chunks)
    if (!is_complete_) add_chunk(std::exchange(each, {}));
}

bool SnapshotLoader::read_from(ReplicaStore& store) {
  bool has_loaded = false;
  while (!is_complete_ && box_.turn_cost < kStepsCostMax) {
    if (unloaded_.empty()) {
      unloaded_ = store.read_back(next_part_);
      if (unloaded_.empty()) break;
      std::ranges::reverse(unloaded_);
      ++next_part_;
    }
    const base::Duration began = box_.clocks.own().monotonic;
    add_chunk(base::Bytes::of(std::move(unloaded_.back())));
    unloaded_.pop_back();
    box_.turn_cost += box_.clocks.own().monotonic - began;
    has_loaded = true;
  }
  return has_loaded;
}

void SnapshotLoader::add_chunk(const base::Bytes& stored) {
  SnapshotChunk chunk(stored.view());
  is_complete_ = chunk.is_last;
  if (chunk.is_last && chunk.label.snapshot != 0 && !chunk.fragments.empty())
    chunk.fragments.pop_back();  // It repeats the header.
  for (const auto& [bytes, ends_value] : chunk.fragments) {
    if (ends_value && split_.empty() && !bytes.empty()) {
      const auto offset = static_cast<std::size_t>(bytes.data() - stored.view().data());
      add_value(stored.without_first(offset).first(bytes.size()));
      continue;
    }
    split_ += bytes;
    if (ends_value) add_value(base::Bytes::of(std::exchange(split_, {})));
  }
}

void SnapshotLoader::add_value(base::Bytes value) {
  if (applier_) return applier_->executor().load_value(std::move(value));
  applier_.emplace(box_, group_, decode_stored<SnapshotHeader>(value.view()));
}

Applier SnapshotLoader::finish() {
  if (!is_complete_ || !applier_)
    throw std::runtime_error("the stored snapshot of a replica is incomplete");
  applier_->start();
  return *std::move(applier_);
}

void SnapshotLoader::free_later() const {
  if (applier_) applier_->executor().free_later();
}

}  // namespace ovid::cluster
