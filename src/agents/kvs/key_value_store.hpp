#pragma once
// The key-value store of a service file. A message is a request as people type it
// (store_request.hpp) or a Redis command (redis_commands.hpp). It runs in one transaction and gets
// one reply, on the route with the number of its port. A request for the whole keyspace reaches
// each shard as "@<first slot> <end slot> <request>". Joined reads name all slots in that way.
//
// A read compares deadlines with the last logged time, and so needs no log entry. A timer logs the
// time at each deadline, and removes the keys that have expired.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kvs/keyspace.hpp"
#include "core/agent/callers.hpp"
#include "core/agent/level.hpp"
#include "core/agent/scripting.hpp"
#include "core/agent/streaming.hpp"
#include "ovid/agent/agent.hpp"
#include "ovid/agent/describe.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::agents {

class KeyValueStore : public agent::Agent,
                      public agent::Snapshotting,
                      public agent::Shardable,
                      public agent::Streaming,
                      public agent::Leveled,
                      public agent::Scripting,
                      public agent::SlotOwner,
                      public agent::Prefetching,
                      public agent::Describing {
 public:
  struct Service {
    std::size_t capacity = std::size_t{1} << 30;  ///< as KeyTable::bytes() counts
  };
  explicit KeyValueStore(Service service) : capacity_(service.capacity) {}

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

  void set_level(agent::Level level) override { level_ = level; }
  void refuse_scripts() override { runs_scripts_ = false; }
  void set_served_slots(const std::vector<agent::SlotRange>& slots) override { served_ = slots; }
  void prefetch(std::uint16_t soon, std::uint16_t later) const override {
    keyspace_.table(0).prefetch(soon, later);
  }

  base::PieceStream stream_snapshot() const override;
  base::PieceStream stream_slots(agent::SlotRange slots) const override;
  void load_piece(std::string_view piece) override { keyspace_.restore(piece); }
  void swap_state(Streaming& other) override;

  base::Rope snapshot() const override { return stream_snapshot().take_all(); }
  std::size_t state_bytes() const override { return keyspace_.bytes(); }
  base::Rope export_slots(agent::SlotRange of) const override {
    return stream_slots(of).take_all();
  }
  void import_piece(std::string_view piece, agent::Effects& effects) override {
    load_moved(piece, {}, effects);
  }
  void import_shifted(std::string_view piece, base::Duration shift,
                      agent::Effects& effects) override;
  void drop_slots(agent::SlotRange slots, agent::Effects&) override { keyspace_.drop(slots); }

  std::string describe_message(std::string_view contents) const override;
  std::string describe_timer(agent::TimerId id) const override;

 protected:
  /// The rest of Start, once the snapshot is loaded.
  void resume(const agent::Start& start, agent::Effects& effects);

  const std::size_t capacity_;
  Keyspace keyspace_;

 private:
  bool serves(agent::SlotRange slots) const;
  void answer(const agent::Delivery& request, agent::Effects& effects);
  void load_moved(std::string_view piece, base::Duration shift, agent::Effects& effects);
  void set_timer(std::int64_t pause_ms, agent::Effects& effects) const;

  agent::Level level_ = agent::kFirstLevel;
  bool runs_scripts_ = true;
  std::vector<agent::SlotRange> served_{agent::SlotRange{}};
};

/// How messages are routed to the store's shards.
agent::Traits store_traits();
/// Where a level routes a message: one with a later command goes to slot 0.
agent::SlotRange store_slots(std::string_view message, agent::Level level);

/// Whether the message begins with a client's id, as those of kvs_client do.
inline bool is_numbered_request(std::string_view message) {
  return !message.empty() && message.front() >= '0' && message.front() <= '9';
}

}  // namespace ovid::agents
