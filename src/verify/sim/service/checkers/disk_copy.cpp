#include "verify/sim/service/checkers/disk_copy.hpp"

#include <algorithm>

#include "replication/cluster/box/box_store.hpp"

namespace ovid::service_sim {

DiskCopy::DiskCopy(std::string box, std::span<const store::File> files) : box_(std::move(box)) {
  for (const store::File& file : files) files_.emplace_back(file.name, file.bytes);
}

salvage::Directory DiskCopy::read() const {
  std::vector<store::File> views;
  for (const auto& [name, bytes] : files_) views.push_back({name, bytes});
  return salvage::read_directory(box_, views);
}

std::vector<std::string> DiskCopy::destroy_records(
    const std::function<bool(std::string_view)>& matches, const app::RandomBelow& random) {
  constexpr int kFirstJournal = 3;  // among the streams of a replica
  std::vector<std::string> destroyed;
  for (const auto& [stream, values] : read().salvaged.agents) {
    if ((stream.value - cluster::kFirstReplicaStream) % cluster::ReplicaStore::kStreams <
        kFirstJournal)
      continue;
    for (const store::Salvaged& each : values)
      if (each.bytes && matches(*each.bytes)) destroyed.emplace_back(*each.bytes);
  }
  // Compaction may have left two copies of a record.
  for (const std::string& record : destroyed)
    for (auto& [name, bytes] : files_)
      for (auto at = bytes.find(record); at != std::string::npos; at = bytes.find(record, at + 1))
        if (at >= store::kValueHeaderBytes)
          bytes[random(2) == 0 ? at + random(record.size())
                               : at - 1 - random(store::kValueHeaderBytes)] ^= 1;
  return destroyed;
}

void DiskCopy::zero(std::size_t bytes_max, const app::RandomBelow& random) {
  if (files_.empty()) return;
  std::string& bytes = files_[random(files_.size())].second;
  const std::size_t used = bytes.find_last_not_of('\0') + 1;
  if (used == 0) return;
  const std::size_t at = random(used);
  std::fill_n(&bytes[at], std::min(1 + random(bytes_max), used - at), '\0');
}

}  // namespace ovid::service_sim
