#pragma once

// The ROUTER socket for REQ and DEALER clients (docs/reference/gateways.md). Each line is one
// message:
//
//   request  = [envelope] body
//   reply    = [envelope] body
//   error    = [envelope] "error" ("not-executed" / "unknown") reason
//   envelope = *frame empty-frame

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "drivers/net/curve.hpp"
#include "drivers/net/source.hpp"
#include "gateways/protocol/caller.hpp"
#include "ovid/config/configuration.hpp"

namespace ovid::gateways {

class ZmqGateway final : public net::Source {
 public:
  /// Borrows the context, `calls` and the authenticator, in which the caller allows the keys for
  /// the domain "gateway NAME". Throws CannotStart and zmq::error_t.
  ZmqGateway(zmq::context_t& context, const config::Gateway& gateway, const net::Address& address,
             cluster::Calls& calls, net::Authenticator& authenticator);

  Wait wait(bool accepts_input) override;
  void read(const Turn& turn) override;
  void flush(base::Time now) override;

 private:
  struct Request {
    std::vector<std::string> envelope{};
    std::string body{};
    std::optional<cluster::Result> result{};  // set on arrival if it is refused
    std::size_t bytes = 0;                    // its share of buffered_
  };
  /// A client with unanswered requests. Each of them passes through the three queues.
  struct Peer {
    explicit Peer(ZmqGateway& gateway);
    bool can_start() const { return !waiting.empty() && done.empty() && caller.has_room(); }
    void collect_results();

    base::Fifo<Request> waiting;
    base::Fifo<Request> started;
    base::Fifo<Request> done;
    std::size_t buffered = 0;
    bool gone = false;
    Caller caller;
  };

  bool receive_request();
  void admit(const std::string& id, Request request);
  void charge(Peer& peer, Request& request, std::size_t bytes);
  void send_replies(const std::string& id, Peer& peer);

  const std::string domain_;
  const std::string agent_;
  cluster::Calls& calls_;
  net::Authenticator& authenticator_;
  zmq::socket_t socket_;
  std::optional<net::Monitor> handshakes_;  // only with keys
  std::size_t buffered_ = 0;
  base::Time retry_at_ = base::kNever;  // of replies that found no room
  bool has_work_ = true;
  bool used_socket_ = false;  // in this turn, which may have consumed its edge-triggered signal
  std::map<std::string, Peer> peers_;  // by routing id
};

}  // namespace ovid::gateways
