#pragma once

// What the supervisors of boxes send to each other. Views borrow from the encoded message.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/report.hpp"
#include "replication/cluster/machine/call_table.hpp"
#include "replication/cluster/machine/group_clock.hpp"

namespace ovid::cluster {

struct Consensus {
  static constexpr std::string_view kName = "paxos";
  GroupId group = 0;
  ReplicaId sender = 0;
  std::uint64_t epoch = 0;
  std::string_view letter{};  ///< replication/paxos/message.hpp

  static auto fields(auto& self) {
    return std::tie(self.group, self.sender, self.epoch, self.letter);
  }
};

/// In place of a decision, for a voter that has the command already: the one that was proposed for
/// this slot under this ballot is decided.
struct Chosen {
  static constexpr std::string_view kName = "chosen";
  GroupId group = 0;
  std::uint64_t epoch = 0;
  paxos::Ballot ballot{};
  paxos::Slot slot = 0;
  /// Of the command. A box that runs on an undetected older copy of its disk may repeat a ballot.
  std::uint64_t hash = 0;

  static auto fields(auto& self) {
    return std::tie(self.group, self.epoch, self.ballot, self.slot, self.hash);
  }
};

/// Asks the voters whether they have promised a higher ballot. Only those that have not reply.
struct Confirm {
  static constexpr std::string_view kName = "confirm";
  GroupId group = 0;
  ReplicaId sender = 0;
  std::uint64_t epoch = 0;
  paxos::Ballot ballot{};
  std::uint64_t round = 0;

  static auto fields(auto& self) {
    return std::tie(self.group, self.sender, self.epoch, self.ballot, self.round);
  }
};

/// Tells the leader of an application's shard that nobody waits for these calls of Requests any
/// more. It drops those that are still in its queue.
struct Withdrawal {
  static constexpr std::string_view kName = "withdraw";
  GroupId group = 0;
  std::uint64_t incarnation = 0;
  std::set<std::uint64_t> numbers{};

  static auto fields(auto& self) { return std::tie(self.group, self.incarnation, self.numbers); }
};

struct Reads {
  static constexpr std::string_view kName = "reads";
  GroupId group = 0;
  std::uint64_t batch = 0;
  std::vector<Request> calls{};

  static auto fields(auto& self) { return std::tie(self.group, self.batch, self.calls); }
};

/// For a prefix of the batch.
struct ReadResults {
  static constexpr std::string_view kName = "values";
  GroupId group = 0;
  std::uint64_t batch = 0;
  std::vector<std::pair<std::uint64_t, Result>> results{};

  static auto fields(auto& self) { return std::tie(self.group, self.batch, self.results); }
};

/// Asks for a chunk of a snapshot, of log slots, or of the hash slots of a move. Index 0 opens the
/// transfer.
struct Fetch {
  static constexpr std::string_view kName = "fetch";
  GroupId group = 0;
  GroupId receiver = 0;
  Version move = 0;
  std::uint64_t transfer = 0;
  std::uint64_t index = 0;
  paxos::Slot log_first = 0;  ///< A snapshot must not end before this slot.
  paxos::Slot log_end = 0;    ///< 0 unless it asks for log slots

  static auto fields(auto& self) {
    return std::tie(self.group, self.receiver, self.move, self.transfer, self.index);
  }
  static auto added(auto& self) { return std::tie(self.log_first, self.log_end); }
};

/// The reply to every Fetch. Without bytes, it is a refusal.
struct Chunk {
  static constexpr std::string_view kName = "chunk";
  GroupId group = 0;
  std::uint64_t transfer = 0;
  std::uint64_t index = 0;
  std::string_view bytes{};
  std::uint64_t remaining = 0;  ///< chunks: an estimate, but 0 only in the last one
  std::uint64_t checksum = 0;   ///< of the lengths and bytes of all chunks so far

  static auto fields(auto& self) {
    return std::tie(self.group, self.transfer, self.index, self.bytes);
  }
  static auto added(auto& self) { return std::tie(self.remaining, self.checksum); }
};

/// Asks a leader for its notices from `next` on. It replies once it has any, and at once to a
/// request without `next`.
struct Listen {
  static constexpr std::string_view kName = "listen";
  GroupId group = 0;
  std::uint64_t id = 0;
  std::optional<std::uint64_t> next{};

  static auto fields(auto& self) { return std::tie(self.group, self.id, self.next); }
};

struct Notices {
  static constexpr std::string_view kName = "notices";
  GroupId group = 0;
  std::uint64_t id = 0;  ///< of the request
  std::uint64_t first = 0;
  std::vector<std::string_view> texts{};

  static auto fields(auto& self) { return std::tie(self.group, self.id, self.first, self.texts); }
};

/// Asks for a piece of a reply that is parked in `box`.
struct Pull {
  static constexpr std::string_view kName = "pull";
  BoxNumber box = 0;
  std::uint64_t id = 0;
  std::uint64_t offset = 0;

  static auto fields(auto& self) { return std::tie(self.box, self.id, self.offset); }
};

struct Piece {
  static constexpr std::string_view kName = "piece";
  std::uint64_t id = 0;
  std::string_view bytes{};  ///< empty: the reply is gone
  bool last = false;

  static auto fields(auto& self) { return std::tie(self.id, self.bytes, self.last); }
};

/// Asks a box for its clocks. The reply repeats the request, with a reading.
struct ClockProbe {
  static constexpr std::string_view kName = "clock";
  std::uint64_t round = 0;
  base::Duration sent{};  ///< by the wall clock of the box that asks
  std::optional<ClockReading> reading{};

  static auto fields(auto& self) { return std::tie(self.round, self.sent, self.reading); }
};

/// A state of a store, as far as one of its peers can verify it (box/generations.hpp).
struct Generation {
  std::uint64_t count = 0;
  std::uint64_t writer = 0;  ///< the incarnation that has advanced it; 0: none

  static auto fields(auto& self) { return std::tie(self.count, self.writer); }
  bool operator==(const Generation&) const = default;
};

struct SightingKey {
  BoxNumber subject = 0;
  std::uint64_t store = 0;  ///< of the subject
  BoxNumber witness = 0;

  static auto fields(auto& self) { return std::tie(self.subject, self.store, self.witness); }
  auto operator<=>(const SightingKey&) const = default;
};

/// The latest generations that witnesses have seen or, from a subject, those that it offers.
struct Sightings {
  static constexpr std::string_view kName = "sightings";
  std::map<SightingKey, Generation> all{};

  static auto fields(auto& self) { return std::tie(self.all); }
};

/// Of a message that is too long for a node.
struct Fragment {
  static constexpr std::string_view kName = "fragment";
  bool last = false;
  std::string_view bytes{};

  static auto fields(auto& self) { return std::tie(self.last, self.bytes); }
};

/// One step in building a text from an earlier one: new bytes, and then a range of the earlier
/// text.
struct Splice {
  std::string_view inserted{};
  std::uint64_t offset = 0;
  std::uint64_t length = 0;

  static auto fields(auto& self) { return std::tie(self.inserted, self.offset, self.length); }
};

/// Stands for a Configure message, which it builds from the previous one of its session.
struct LayoutDelta {
  static constexpr std::string_view kName = "delta";
  Version version = 0;
  std::uint64_t hash = 0;  ///< of the whole message
  std::vector<Splice> splices{};

  static auto fields(auto& self) { return std::tie(self.version, self.hash, self.splices); }
};

/// Asks a box for a report with the progress that it has withheld from the sender.
struct ProgressRequest {
  static constexpr std::string_view kName = "progress";

  static auto fields(auto&) { return std::tie(); }
};

/// Asks that a group drop the results which it keeps for `caller`. That box then acknowledges them.
/// If it has been removed, the message goes to the group's leader, which ends its session.
struct ReleaseResults {
  static constexpr std::string_view kName = "release";
  GroupId group = 0;
  BoxNumber caller = 0;

  static auto fields(auto& self) { return std::tie(self.group, self.caller); }
};

using Message =
    std::variant<Consensus, Requests, Results, Reads, ReadResults, Confirm, Packet, Report,
                 Configure, Fetch, Chunk, Sightings, Fragment, Listen, Notices, Pull, Piece,
                 ClockProbe, Chosen, Withdrawal, LayoutDelta, ProgressRequest, ReleaseResults>;

/// Encodes an alternative of Message or Entry, without copying it into the variant.
template <typename Alternative>
std::string tagged(const Alternative& value) {
  base::FieldWriter to;
  codec::put(to.word(Alternative::kName), value);
  return to.take();
}

}  // namespace ovid::cluster
