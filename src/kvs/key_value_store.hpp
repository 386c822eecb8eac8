#pragma once
// The key-value store of a service file. A message is a request as people type it
// (store_request.hpp) or a Redis command (redis_commands.hpp). It runs in one transaction and gets
// one reply, on the route with the number of its port. A request for the whole keyspace reaches
// each shard as "@<first slot> <end slot> <request>".

#include <cstddef>
#include <string_view>

#include "kvs/key_table.hpp"
#include "ovid/agent/agent.hpp"
#include "ovid/agent/state.hpp"

namespace ovid::agents {

class KeyValueStore : public agent::Agent, public agent::Snapshotting, public agent::Shardable {
 public:
  struct Service {
    std::size_t capacity = std::size_t{1} << 30;  ///< as KeyTable::bytes() counts
  };
  explicit KeyValueStore(Service service) : capacity_(service.capacity) {}

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

  base::Rope snapshot() const override { return export_slots({}); }
  std::size_t state_bytes() const override { return table_.bytes(); }
  base::Rope export_slots(agent::SlotRange of) const override { return table_.share_pages(of); }
  void import_piece(std::string_view piece, agent::Effects&) override { table_.load_page(piece); }
  void drop_slots(agent::SlotRange slots, agent::Effects&) override { table_.drop(slots); }

 protected:
  const std::size_t capacity_;
  KeyTable table_;
};

/// How messages are routed to the store's shards.
agent::Traits store_traits();

/// Whether the message begins with a client's id, as those of kvs_client do.
inline bool is_numbered_request(std::string_view message) {
  return !message.empty() && message.front() >= '0' && message.front() <= '9';
}

}  // namespace ovid::agents
