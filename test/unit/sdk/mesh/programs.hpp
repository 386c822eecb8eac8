#pragma once

// The programs on the nodes of a world. They check what the manual promises about every event.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "world.hpp"

namespace ovid::mesh {

class Programs {
 public:
  Programs(World& world, Options options) : world_(world), options_(std::move(options)) {}

  void start(int machine, int id);
  void kill(int machine);
  /// Takes the steps of Node::close(). If the network `is_calm`, each peer that has confirmed all
  /// its messages must see a clean exit.
  void close(int machine, bool is_calm);
  Sent send(int machine, std::vector<int> to, std::size_t bytes);
  /// Returns the cost of the events.
  std::size_t receive(int machine, std::uint64_t count = UINT64_MAX);

  /// The network must have been calm for a while.
  void require_quiet_peers_confirmed();
  /// All programs must have read all their events.
  void require_nothing_lost();

  int downs = 0;
  int clean_exits = 0;
  int blocked_sends = 0;

 private:
  struct Sending {
    std::uint64_t serial = 0;
    std::size_t bytes = 0;
  };
  /// One direction of a session, as its sender sees it.
  struct Channel {
    int sender = 0;
    std::vector<Sending> sent{};
    std::size_t received = 0;
    std::size_t unconfirmed = 0;
    bool is_abandoned = false;  // Its receiver has ended.
    bool is_sender_closed = false;
    bool must_end_cleanly = false;
  };
  struct Program {
    std::map<int, Channel*> to;
    std::map<int, Channel*> from;  // A peer has an entry between its PeerUp and its PeerDown.
    std::map<int, int> overtaken;  // The events of others since a peer's message was confirmed.
  };

  Queues& queues(int machine) { return world_.at(machine)->queues; }
  void settle(int machine);
  void check(int machine, const Message& message);
  void check(int machine, const PeerDown& down);
  void check_turn(int machine, int served);

  World& world_;
  const Options options_;
  std::map<int, Program> programs_;  // The key is a machine.
  std::deque<Channel> channels_;
  std::map<std::pair<std::uint64_t, int>, Channel*> channel_of_;  // By serial and receiver's id.
  std::multimap<int, Channel*> toward_;                           // By receiver's id.
  std::uint64_t serial_ = 0;
};

}  // namespace ovid::mesh
