#pragma once

// The log of one group, pieced together from the intact parts of its replicas' journals.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/salvage.hpp"
#include "replication/cluster/replica/applier.hpp"

namespace ovid::salvage {

/// A slot that has taken effect. The slots between two links are void, except for those `lost`.
struct Link {
  paxos::Slot slot = 0;
  std::string_view command{};  ///< empty only in a last link, which counts the losses at the end
  std::uint64_t lost = 0;
  paxos::Slot first_lost = 0;
};

/// Borrows the bytes of the journals.
class SalvagedLog {
 public:
  /// One journal from its beginning to its replacement.
  void add(std::span<const store::Salvaged> journal);

  /// For a value that may be another group's: it only shows that slots may be lost.
  void add_doubtful(std::string_view records);

  /// The slots from this position on. Each has its decided command, or else the one that was
  /// accepted with the highest ballot.
  std::vector<Link> links_from(const cluster::LogPosition& position) const;

 private:
  struct Vote {
    std::uint64_t epoch = 0;
    bool may_be_later = false;  // the record of a later epoch may be lost
    bool decided = false;
    paxos::Ballot ballot{};
    std::string_view command{};
  };
  class Reader;
  class Linker;

  std::multimap<paxos::Slot, Vote> votes_;
  std::set<paxos::Slot> epochs_;
  paxos::Slot decided_end_ = 0;  // even if the commands are lost
};

/// What the commands in a value of a journal say of their origin; 0 for what they do not.
struct LogOwner {
  std::uint64_t grid = 0;
  cluster::GroupId group = 0;
};
/// The beginnings of batches, by the id of their latest part.
using OpenBatches = std::map<std::uint64_t, std::string>;
/// Without a label, only a whole entry shows the group. `open` joins those that span values.
LogOwner owner_of(std::string_view records, OpenBatches& open);
bool has_commands(std::string_view records);
bool has_accept(std::string_view records);

/// A batch whose beginning is there.
struct Batch {
  std::size_t first_link = 0;
  bool follows_gap = false;
  bool is_cut = false;  ///< its last entries are lost
  std::optional<cluster::BatchLabel> label{};
  cluster::Level level = cluster::kFirstLevel;  ///< A lower bound of the log's level.
  base::Bytes bytes{};
  std::vector<cluster::Entry> entries{};  ///< borrow the bytes
  std::vector<std::string_view>
      transcripts{};  ///< of those entries; see replication/cluster/replica/applier.hpp
};
/// `partial` is what precedes the first link.
std::vector<Batch> batches_of(std::span<const Link> links, std::string partial);

}  // namespace ovid::salvage
