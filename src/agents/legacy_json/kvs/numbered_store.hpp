#pragma once
// Adapts the store to kvs_client and to JSON configurations: the numbered protocol, its records and
// checkpoints, and snapshot transfers between replicas. Other messages go to the store itself.
//
// Requests arrive as "<client> <number> <request>" (agents/kvs/store_request.hpp), one per line;
// the writes of a message become durable together. The route with the client's id carries the
// reply, "<number> <reply>". "<client> 0" asks for the number of the client's last write.

#include <map>
#include <optional>
#include <string>

#include "agents/kvs/key_value_store.hpp"
#include "agents/kvs/store_request.hpp"
#include "agents/legacy_json/replication/snapshot_pieces.hpp"

namespace ovid::agents {

/// Executes each write once, however often it arrives: it keeps every client's last reply with the
/// values. (B. Liskov and J. Cowling, "Viewstamped Replication Revisited", 2012, section 4, calls
/// that the client table.) A client has one request at a time.
class NumberedStore final : public KeyValueStore {
 public:
  static constexpr std::size_t kCheckpointBytes = std::size_t{1} << 20;

  /// For a JSON file. A checkpoint is due after `checkpoint_bytes` of appends, but not before they
  /// exceed its own size. With a route to its `replica`, it takes part in snapshot transfers.
  explicit NumberedStore(std::size_t checkpoint_bytes = kCheckpointBytes,
                         std::optional<agent::VirtualId> replica = {})
      : KeyValueStore({}), checkpoint_bytes_(checkpoint_bytes), replica_(replica) {}
  /// For a service file. Starts from a snapshot, or from the records of a store of a JSON file.
  explicit NumberedStore(Service service) : KeyValueStore(service), in_service_(true) {}

  void step(const agent::Event& event, agent::Effects& effects) override;

  /// The client table moves with slot 0, as a checkpoint without keys in front of the pages.
  base::PieceStream stream_slots(agent::SlotRange slots) const override;
  void load_piece(std::string_view piece) override;
  void swap_state(Streaming& other) override;
  void import_piece(std::string_view piece, agent::Effects& effects) override;
  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override;

 private:
  struct Done {
    std::uint64_t number = 0;
    std::string answer;
  };

  void start(const agent::Recovered& recovered);
  void load_appended(std::string_view message);
  void serve_lines(std::string_view lines, agent::Effects& effects);
  /// Returns the size of the reply.
  std::size_t serve(std::string_view message, agent::Effects& effects);
  std::string execute(const StoreRequest& request, bool under_json_limits);
  std::string checkpoint(const KeyTable& values) const;
  void restore(std::string_view checkpoint);
  void transfer(paxos::SnapshotMessage message, agent::Effects& effects);
  void install(std::string_view checkpoint, agent::Effects& effects);

  const bool in_service_ = false;
  const std::size_t checkpoint_bytes_ = 0;
  const std::optional<agent::VirtualId> replica_;
  paxos::SnapshotPieces transfers_;
  std::map<std::uint16_t, Done> done_;   // by client
  std::optional<std::string> deferred_;  // lines for the next turn; nullopt: not pausing
  std::size_t appended_ = 0;             // bytes since the last checkpoint
};

}  // namespace ovid::agents
