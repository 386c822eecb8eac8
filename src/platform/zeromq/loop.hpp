#pragma once
// The driver of real nodes: one thread, one zmq_poll whose set does not grow with the grid.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/base/random.hpp"
#include "core/link/receiver.hpp"
#include "core/node/node.hpp"
#include "core/node/sources.hpp"
#include "platform/zeromq/feed.hpp"
#include "platform/zeromq/figures.hpp"
#include "platform/zeromq/master_door.hpp"
#include "platform/zeromq/mesh.hpp"
#include "platform/zeromq/reporting_store.hpp"
#include "platform/zeromq/source.hpp"
#include "platform/zeromq/terminal.hpp"

namespace ovid::net {

/// The operating system's random numbers (getrandom(2)).
class SystemRandom final : public base::RandomSource {
 public:
  std::uint64_t next() override;
};

/// Owns the node and its sockets. Everything happens on the thread that calls run(), unless the
/// loop is shared.
class Loop final : private node::Outside, private node::Sources {
 public:
  /// Binds both ports, or throws CannotStart. All arguments that are references or pointers are
  /// borrowed.
  Loop(zmq::context_t& context, const MeshConfig& mesh, const DoorConfig& door,
       const link::Config& links, std::vector<node::Hosted> agents, base::RandomSource& random,
       observe::Stream& stream, ReportingStore* store = nullptr, const node::Between& between = {});

  /// From now on, who listens to the feed is served too. It is borrowed.
  void serve(Feed& feed);
  /// The same for somebody at a terminal. An agent that crashes its node after the last of their
  /// lines only ends run().
  void serve(Terminal& terminal) { terminal_ = &terminal; }

  /// The source is borrowed until remove(). Both may be called at any time, also by a source.
  void add(Source& source) { sources_.push_back({&source}); }
  void remove(Source& source);
  Authenticator& authenticator() { return mesh_.listener().authenticator(); }
  /// Every source that accepts connections must obey it.
  ClientLimit client_limit() { return mesh_.listener().client_limit(); }
  Figures& figures() { return figures_; }

  /// The handler gets requests of the topic inside a turn, also under backpressure.
  void on_request(RequestHandler handler, Topic topic = Topic::Command) {
    mesh_.listener().on_request(topic, std::move(handler));
  }
  /// The listening socket of the mesh port, which libzmq owns.
  int port_descriptor() { return mesh_.inbound().get(zmq::sockopt::use_fd); }
  /// At most kOperatorBytesMax. The reply is dropped if its connection has closed.
  void respond(const ReplyTo& to, std::string_view body);

  /// Takes effect in the next turn. Requires `dynamic` in the configurations of mesh and links.
  void set_membership(Membership membership) { next_membership_ = std::move(membership); }

  /// Makes run() return after the current turn.
  void stop() { stopped_ = true; }
  /// Serves until `is_over` returns true, which is called whenever `call_descriptor` is readable,
  /// or until an agent has broken its contract. An agent that crashes its node ends the process.
  void run(
      int call_descriptor, const std::function<bool()>& is_over = [] { return true; });

  /// Becomes readable when messages arrive.
  int inbound_descriptor() const { return inbound_descriptor_; }
  /// Lets other threads take turns. run() must then be called with `turns` locked, and unlocks it
  /// while it sleeps. It polls `inbound` in place of inbound_descriptor(), and whenever it wakes
  /// up, it calls `is_over` and looks for messages. The descriptors of its sources must not change.
  void share(std::mutex& turns, int inbound) { shared_ = {&turns, inbound}; }
  /// Takes a turn on the caller's thread, with `turns` locked, if run() sleeps and no timer is due.
  /// Returns false if it took no turn or work is left; the caller must then wake run().
  [[nodiscard]] bool try_turn(bool may_have_messages);

  /// Whether run() has returned because an agent broke its contract; the log has the details.
  bool failed() const { return failed_; }

 private:
  // node::Outside
  void reply(base::ClientId client, base::Rope text) override;
  void send_replies() override;
  std::size_t reply_bytes_left() override;
  void crash() override { crashed_ = true; }
  void fail(const std::string&) override { failed_ = true; }

  // node::Sources
  bool give_stored(node::Node& to) override { return store_ && store_->give_stored(to); }
  void give_reports(link::Receiver& to) override;
  void give_messages(link::Receiver& to) override;
  void give_lines(node::Node& to) override;

  /// True if `call_descriptor` is readable.
  bool wait(int call_descriptor);
  base::Time next_turn(base::Time now);
  void turn(base::Time began);
  void apply_membership();
  NodeIdentity identity(const link::Config& links);
  bool ended() const;
  [[noreturn]] void end_as_if_killed();

  Mesh mesh_;
  MasterDoor door_;
  const int inbound_descriptor_;
  const int door_descriptor_;
  ReportingStore* const store_;  // null: no agent needs one
  node::Node node_;
  Figures figures_;
  const bool relays_feed_;  // to operators, on the mesh port
  struct Registered {
    Source* source = nullptr;  // null: removed
    bool readable = false;
    int descriptor = -1;
  };
  std::list<Registered> sources_;  // may grow while it is traversed
  std::vector<zmq_pollitem_t> poll_set_;
  std::optional<Membership> next_membership_;
  base::Time membership_retry_{};
  base::Time turn_began_{};
  struct Shared {
    std::mutex* turns = nullptr;
    int inbound = -1;
  };
  std::optional<Shared> shared_;
  base::Time sleeps_until_{};  // Zero unless run() sleeps and nobody is waking it.
  Feed* feed_ = nullptr;
  Terminal* terminal_ = nullptr;
  bool feed_ready_ = false;
  bool typed_ = false;  // the terminal has something to read or to hand over
  bool connections_changed_ = false;
  // Something may be left that the descriptors do not report again; true at first, to be safe.
  bool inbound_left_ = true;
  bool lines_left_ = true;
  bool one_by_one_ = false;    // messages of peers have lately arrived so
  bool replies_left_ = false;  // a client's connection was full, or a node waits: try again soon
  bool crashed_ = false;       // by its agent
  bool failed_ = false;
  bool stopped_ = false;
};

}  // namespace ovid::net
