#pragma once

// libovid-mesh: reliable, ordered messages among up to 1000 nodes, over ZeroMQ. It needs C++17.
//
// A session with a peer lasts from its PeerUp to its PeerDown. Within a session, messages arrive
// once and in order, also across TCP resets. docs/reference/mesh.md is the manual.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace ovid::mesh {

/// The default of Options::message_bytes_max.
inline constexpr std::size_t kMessageBytesMax = std::size_t{1} << 20;
/// The PeerDown::reason of a clean exit, and of nothing else.
inline constexpr const char* kClosed = "closed";

/// Every std::chrono duration converts to this. Zero or less means that the call does not wait.
using Timeout = std::chrono::duration<double>;

struct Message {
  int from = 0;
  std::string bytes{};
};

struct PeerUp {
  int peer = 0;
};

struct PeerDown {
  int peer = 0;
  std::string reason{};  ///< kClosed, or a text for people, such as "refused" after a crash.
  /// So many of the last messages that were queued for the peer may or may not have arrived. All
  /// earlier ones have reached its node.
  std::uint64_t unconfirmed = 0;
  /// After those messages, so many broadcasts and multicasts skipped the peer until this event was
  /// received.
  std::uint64_t skipped = 0;

  /// Returns whether the peer has closed its node, and all that it had queued for this node in the
  /// session has arrived.
  bool clean() const { return reason == kClosed; }
};

using Event = std::variant<Message, PeerUp, PeerDown>;

enum class Sent : std::uint8_t {
  Queued,      ///< The message will be confirmed, or counted in PeerDown::unconfirmed.
  PeerDown,    ///< Nothing was queued, because the peer is down or its PeerDown is unread.
  WouldBlock,  ///< Nothing was queued, because there was no room within the timeout.
};

struct PeerStatus {
  bool up = false;
  std::string address{};  ///< "host:port", or empty for an id that an open mesh does not know.
  /// The messages that await the peer's confirmation, and the sum of their sizes. When a session
  /// ends, they move to its PeerDown. After close(), they stay here.
  std::uint64_t unconfirmed = 0;
  std::uint64_t unconfirmed_bytes = 0;
  std::uint64_t sent = 0;      ///< The messages that were queued for the peer, in all sessions.
  std::uint64_t received = 0;  ///< The messages that have arrived from it, whether read or not.
  Timeout round_trip{};        ///< The shortest one on this connection, or zero while it is down.
  std::string reason{};        ///< Why it is down, for people. It is empty while the peer is up.
};

/// Each CURVE key has 40 characters of Z85.
struct KeyPair {
  std::string public_key;
  std::string secret_key;
};
KeyPair generate_key_pair();

struct Options {
  int id = 0;     ///< The ids are 0 to nodes - 1, or 0 to 999 with `seeds`.
  int nodes = 1;  ///< All nodes need the same number, which is at most 1000.

  /// Node i is at host:base_port + i, unless `peers` has another address for it.
  std::string host = "127.0.0.1";
  int base_port = 3000;
  /// An address is "name:3001", "10.0.0.2:3001" or "[::1]:3001". The map may include this node.
  std::map<int, std::string> peers{};
  /// The node listens at this "host" or "host:port" instead of its address, such as "0.0.0.0".
  std::string bind{};
  /// Nodes with different grid names ignore each other. A name has up to 64 of A-Z a-z 0-9 . _ -
  std::string grid{};

  /// A peer is down after this much silence, 20 ms to 60 s. Zero selects 600 ms, or more for over
  /// 65 nodes on this machine. Two nodes use the longer of their values. A chatroom and a node of
  /// release 0.8.0 announce none, so if you set a value, give them the same.
  std::chrono::milliseconds silence{0};
  /// That timeout grows up to this on a slow or lossy network. Zero selects 3 s, and no growth if
  /// all nodes are on loopback without `peers`.
  std::chrono::milliseconds silence_max{0};
  /// close() and the destructor flush for at most this long.
  std::chrono::milliseconds linger{2000};

  /// A send waits while so much is unconfirmed for its peer. Each limit is 1 MiB to 64 GiB, and a
  /// message counts with about 100 bytes more than its size.
  std::size_t outbox_bytes_max = std::size_t{8} << 20;
  /// While so much is unread, the node confirms a peer's messages only as the program reads them,
  /// or while that peer has less than 64 KiB unread.
  std::size_t inbox_bytes_max = std::size_t{16} << 20;

  /// With this node's secret key and the public keys of all nodes by id, every connection is
  /// authenticated and encrypted. With `seeds`, all members share one secret key instead, and
  /// `public_keys` stays empty.
  std::string secret_key{};
  std::vector<std::string> public_keys{};

  /// The node publishes events for `ovid-labs watch` on 127.0.0.1, at its own port + 1000, if that
  /// is free. Every local user can read the messages there, so by default only a node without keys
  /// does.
  std::optional<bool> feed{};
  /// This function gets each line of the log, without a line feed. Calls never overlap, and most
  /// are on the node's thread, so it must not block or call the node. Its exceptions are ignored.
  std::function<void(std::string_view line)> log{};

  /// The longest message, up to 1 GiB. Nodes with different values do not connect.
  std::size_t message_bytes_max = kMessageBytesMax;
  /// With seeds, the mesh is open: this node asks these addresses for the members, and other nodes
  /// may join through it. The first node may be its own seed. `nodes` is ignored then, and so are
  /// the other nodes' entries in `peers`.
  std::vector<std::string> seeds{};
};

/// A send without a timeout throws this, and queues nothing, once it has waited for 10 s while its
/// own node's inbox was full and unread, and the peer confirmed nothing. The peer is probably
/// waiting for this node in turn. A send to oneself does so after 10 s without a read.
class Deadlock : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// The sends and receive() throw this once close() has been called.
class Closed : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// A node has a thread and a ZeroMQ context of its own. Any thread may call any member, but no call
/// may begin once the node is being destroyed or moved. A forked child may only close or destroy
/// it, which does not affect the parent.
///
/// To save wake-ups, a call may take a turn of the node's event loop in place of the node's thread.
/// A call that waits does so when a message arrives, and so does the first send after receive() has
/// returned the last unread message. This happens only while the node's thread sleeps and no timer
/// is due, and only on a thread with the same scheduling policy and priority as the node's creator.
/// Such a turn blocks signals, never waits, and leaves Options::log to the node's thread. Between
/// calls, that thread does all the work, so a program that is busy or blocked delays no heartbeat.
///
/// If the node fails, for example because a live member of an open mesh has its id, its members
/// throw a std::runtime_error that says why. Only close(), status() and descriptor() still work,
/// and receive() first returns the remaining events, with a PeerDown for each peer.
class Node {
 public:
  /// Binds the port, and connects in the background. Throws std::invalid_argument for a bad option,
  /// and std::runtime_error if the node cannot start, for example because its port is taken.
  explicit Node(const Options& options);
  /// Calls close(), and waits for the calls that this has ended.
  ~Node();
  /// A node that was moved from can only be destroyed or assigned to.
  Node(Node&& other) noexcept;
  Node& operator=(Node&& other) noexcept;

  /// Copies the message, after waiting for room in this peer's outbox. Throws std::invalid_argument
  /// for an id out of range, and for a message above Options::message_bytes_max. A message to this
  /// node's own id goes to its inbox without a PeerUp, and occupies an outbox until it is read.
  Sent send(int peer, std::string_view bytes);
  [[nodiscard]] Sent send(int peer, std::string_view bytes, Timeout timeout);
  /// Queues the message for all peers that are up, or for none. Skips a peer whose PeerDown is
  /// unread, and returns Sent::PeerDown if no peer is left. This node does not receive it.
  Sent broadcast(std::string_view bytes);
  [[nodiscard]] Sent broadcast(std::string_view bytes, Timeout timeout);
  /// Does the same for the listed peers, which share one copy. The list may include this node.
  Sent multicast(const std::vector<int>& peers, std::string_view bytes);
  [[nodiscard]] Sent multicast(const std::vector<int>& peers, std::string_view bytes,
                               Timeout timeout);

  /// Returns the next event. The messages of a peer lie between its PeerUp and its PeerDown. Peers
  /// with waiting events take turns.
  Event receive();
  std::optional<Event> receive(Timeout timeout);

  /// Waits until each message that was queued before the call is confirmed, or its session has
  /// ended. Returns false after the timeout, or if a session has ended with unconfirmed messages.
  /// After such a loss, it returns false at least once without timing out, and for as long as the
  /// PeerDown is unread. A flush during close() ends with the linger, and a later one does not
  /// wait.
  bool flush(Timeout timeout);

  /// Returns the peers that are up now, in ascending order. Their events may still be unread.
  std::vector<int> alive() const;
  /// Waits until at least `count` peers are up, and consumes no event. Returns false after the
  /// timeout, and once the node is closed.
  bool wait_for_peers(std::size_t count, Timeout timeout);
  /// Throws std::invalid_argument for an id out of range.
  PeerStatus status(int peer) const;

  /// Ends the session at once, with a PeerDown on both sides, and begins none with that peer during
  /// the pause. Throws std::invalid_argument if the id is not that of another node. It has no
  /// effect once close() has been called.
  void disconnect(int peer, Timeout pause = std::chrono::seconds(10));
  /// Ends every wait except that of flush(), confirms what has arrived, flushes for at most
  /// Options::linger, tells the peers, logs what remains and frees the port. Unread events are
  /// discarded. It may be called again, and from any thread but not from Options::log.
  void close();

  /// This descriptor is readable while an event waits. After Sent::WouldBlock it also becomes
  /// readable when there is room, until the next receive or the next send to that destination.
  /// It stays readable once the node is closed or has failed. Poll it, but neither read nor close
  /// it.
  int descriptor() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace ovid::mesh
