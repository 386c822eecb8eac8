#pragma once
// Publishes a node's events: whoever subscribes to them with any ZeroMQ library gets two frames for
// each, its topic (feed/topics.hpp) and one JSON object (feed/json.hpp). Events that nobody has
// subscribed to are not even made.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/observe/budget.hpp"
#include "core/observe/chronicle.hpp"
#include "ovid/base/ids.hpp"
#include "platform/zeromq/socket_teller.hpp"
#include "platform/zeromq/zmq.hpp"

namespace ovid::net {

/// Used on the loop's thread. Context and chronicle are borrowed.
///
/// Events are left out if telling them would take too much time (observe::Budget), or if a listener
/// does not read them: their numbers (`seq`) show it. While there is no time, frequent events are
/// counted at most.
class Feed final : private observe::Sink {
 public:
  /// Binds the endpoint, or throws CannotStart. Listeners are not authenticated, so it must be one
  /// of this machine. If it is empty, only poll() delivers events. A `listener` is a socket that
  /// listens at the endpoint already.
  Feed(zmq::context_t& context, base::NodeId self, const std::string& endpoint,
       observe::Chronicle& chronicle, disk::Descriptor listener = {});
  ~Feed();
  Feed(const Feed&) = delete;
  Feed& operator=(const Feed&) = delete;

  /// For the poll set.
  int descriptor() { return socket_.get(zmq::sockopt::fd); }
  /// Disconnects the listeners that the limit does not admit. Poll monitor_descriptor() as well.
  void enforce(ClientLimit limit) {
    if (!endpoint_.empty() && !endpoint_.starts_with("inproc:")) watch_.enforce(limit);
  }
  int monitor_descriptor() { return watch_.descriptor(); }
  /// Whether there may be something to read that the descriptor does not report again.
  bool has_more() const { return unread_; }
  /// Once a turn, which began at `now`: publishes its events and finds out what listeners want.
  /// `ready`: whether the descriptor was readable.
  void turn(base::Time now, bool ready) {
    // Usually nobody listens, and that has to cost nothing.
    if (ready || published_ || unread_ || !listeners_.empty() || !pollers_.empty() ||
        watch_.listens())
      serve(now, ready);
  }

  /// For a subscriber on the mesh port: its events since its last poll, one on each line.
  /// `subscriptions` has one on each line. A subscriber that stops polling is forgotten.
  /// Only `with_texts` does it get the contents of records, requests and replies.
  std::string poll(const std::string& connection, std::string_view subscriptions, bool with_texts);

 private:
  void take(const observe::Stamp& stamp, const observe::Event& event) override;
  void serve(base::Time now, bool ready);
  void publish();
  void update_wanted();
  void pause();
  void go_on();
  bool read_subscriptions();
  void subscribe(zmq::message_t& message);
  void refuse_the_greediest();
  bool is_connected(int descriptor) const;
  bool forget_who_left(base::Time now);

  const base::NodeId self_;
  const std::string endpoint_;
  observe::Chronicle& chronicle_;
  zmq::socket_t socket_;  // an XPUB
  SocketWatch watch_;
  struct Listener {
    std::uint64_t cookie = 0;  // tells it from others with the same descriptor
    std::set<std::string> topics{};
    std::uint64_t useless = 0;  // messages that changed nothing, unknown topics among them
    bool is_refused = false;
  };
  struct Poller {
    observe::Kinds kinds{};
    std::string events{};
    base::Time expires{};
  };
  std::map<std::string, Poller> pollers_;
  std::map<int, Listener> listeners_;  // by descriptor
  base::Time next_look_{};             // for those that have left
  observe::Kinds wanted_;              // by listeners
  observe::Budget budget_;
  struct Waiting {
    std::string_view kind;
    std::size_t end;  // of its object
  };
  std::string objects_;           // of the present turn, one behind the other
  std::vector<Waiting> waiting_;  // to be published when the turn ends
  bool pauses_ = false;           // frequent events are left out
  bool unread_ = false;           // more subscriptions than were read in a turn
  bool published_ = true;  // since the last turn; then the descriptor may have missed something
};

}  // namespace ovid::net
