#pragma once
// A durable key-value store, for configurations.
//
// Requests arrive as "<client> <number> <request>" (store_request.hpp). The client's id is virtual:
// the store's route to it carries the answer "<number> <answer>", which is one of "ok", "none",
// "value <value>", "differs", "keys <keys>" and "refused <why>". "<client> 0" asks
// for the number of the client's last write. A message may have several requests, a line each:
// their writes become durable together.
//
// In a service file the store also accepts requests as people type them, and Redis commands
// (redis_commands.hpp). Each gets one reply, on the route with the number of its port.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "compat/json/replication/snapshot_pieces.hpp"
#include "kvs/key_listing.hpp"
#include "kvs/key_table.hpp"
#include "kvs/store_request.hpp"
#include "ovid/agent/agent.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::agents {

/// Carries out each write once, however often it arrives: it keeps every client's last answer with
/// the values. (B. Liskov and J. Cowling, "Viewstamped Replication Revisited", 2012, section 4,
/// calls that the client table.) A client has one request at a time.
class KeyValueStore final : public agent::Agent,
                            public agent::Snapshotting,
                            public agent::Shardable {
 public:
  /// Keys and values together, in bytes, with kEntryBytes more for each key; writes that would need
  /// more are refused.
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20;
  static constexpr std::size_t kEntryBytes = KeyTable::kEntryBytes;

  static constexpr std::size_t kCheckpointBytes = std::size_t{1} << 20;

  /// A checkpoint is due after `checkpoint_bytes` of appends, but not before they exceed its own
  /// size, so that it costs no more than what it replaces. With a route to its `replica`, it takes
  /// part in snapshot transfers.
  explicit KeyValueStore(std::size_t checkpoint_bytes = kCheckpointBytes,
                         std::optional<agent::VirtualId> replica = {})
      : checkpoint_bytes_(checkpoint_bytes), replica_(replica) {}

  struct Service {
    std::size_t capacity = std::size_t{1} << 30;  ///< replaces kBytesMax
  };
  /// For a service file. Starts from a snapshot, or from the records of a store of a JSON file.
  explicit KeyValueStore(Service service) : service_(service) {}

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

  /// A checkpoint with the client table alone, then the pages of the key table.
  base::Rope snapshot() const override { return export_slots({}); }
  std::size_t state_bytes() const override { return values_.bytes(); }
  /// The client table moves with slot 0.
  base::Rope export_slots(agent::SlotRange slots) const override;
  void import_piece(std::string_view piece, agent::Effects& effects) override;
  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override;

 private:
  struct Done {
    std::uint64_t number = 0;
    std::string answer;
  };

  void serve_lines(std::string_view lines, agent::Effects& effects);
  void start(const agent::Start& start);
  /// Returns the size of the reply.
  std::size_t serve(std::string_view message, agent::Effects& effects);
  std::string serve_call(std::string_view message);
  /// Without `service`, under the limits of a JSON file.
  std::string write(const StoreRequest& request, const std::optional<Service>& service);
  std::string read(const StoreRequest& request) const;
  std::string checkpoint(const KeyTable& values) const;
  void restore(std::string_view checkpoint);
  void transfer(paxos::SnapshotMessage message, agent::Effects& effects);
  void install(std::string_view checkpoint, agent::Effects& effects);

  const std::size_t checkpoint_bytes_ = 0;
  const std::optional<Service> service_;
  const std::optional<agent::VirtualId> replica_;
  paxos::SnapshotPieces transfers_;
  KeyTable values_;
  std::map<std::uint16_t, Done> done_;   // by client
  std::optional<std::string> deferred_;  // lines for the next turn; nullopt: not pausing
  std::size_t appended_ = 0;             // bytes since the last checkpoint
};

}  // namespace ovid::agents
