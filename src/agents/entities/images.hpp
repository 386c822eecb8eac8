#pragma once

// Checks and repairs the images of an application's shards, for backups and restores. The images
// are taken at different moments. They fit together if, in every lane, the receiver has accepted no
// more than the sender has sent, and the sender still has all that the receiver has not accepted.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/entities/records.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::entities {

class LaneAudit {
 public:
  /// The sending partition, and the receiving one.
  using LaneId = std::pair<Partition, Partition>;
  struct Lane {
    std::uint64_t sent = 0;
    std::uint64_t received = 0;
    std::map<std::uint64_t, std::uint64_t> outbox{};  ///< the sequence of each number

    /// Counts the sends that neither side has.
    std::uint64_t lost() const;
    /// Counts the sends that were received, but that the sender does not know of and may repeat.
    std::uint64_t repeatable() const { return received > sent ? received - sent : 0; }
  };

  /// Reads the records of these slots from one page. Throws std::runtime_error if it is malformed.
  void add(std::string_view page, const cluster::SlotSet& slots);
  void add(const std::vector<cluster::Image>& images);
  /// Returns why the images do not fit together; empty if they do.
  std::string objection() const;
  const std::map<LaneId, Lane>& lanes() const { return lanes_; }

 private:
  std::map<LaneId, Lane> lanes_;
};

/// Makes images that cover all slots fit together, by raising the counters of lanes. It also
/// rebuilds what lost records leave dangling. Returns a warning for each lane that it has changed,
/// and for the workflows that have lost an outcome.
std::vector<std::string> repair_images(std::vector<cluster::Image>& images);

struct DecodingReport {
  std::string objection{};  ///< why the code cannot read some records; empty if it can read all
  std::vector<std::string> warnings{};
};
/// Decodes the states of all entities and the arguments of all pending work, and runs no handler or
/// task. An event that has already failed causes only a warning, because it would just stay parked.
DecodingReport decode_images(const std::vector<cluster::Image>& images, Application& application,
                             const cluster::LoadImage& load = std::identity());

}  // namespace ovid::entities
