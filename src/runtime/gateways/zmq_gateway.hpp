#pragma once

// The ROUTER socket for REQ and DEALER clients (docs/reference/gateways.md).

#include <map>
#include <string>

#include "ovid/config/configuration.hpp"
#include "platform/zeromq/curve.hpp"
#include "platform/zeromq/descriptors.hpp"
#include "platform/zeromq/epoll.hpp"
#include "runtime/gateways/gateway.hpp"
#include "runtime/gateways/protocol/zmq_sessions.hpp"
#include "runtime/gateways/routing_ids.hpp"
#include "runtime/gateways/send_progress.hpp"

namespace ovid::gateways {

class ZmqGateway final : public Gateway {
 public:
  /// Borrows the context, `calls` and the authenticator, in which the caller allows the keys for
  /// the domain "gateway NAME". Throws CannotStart and zmq::error_t.
  ZmqGateway(zmq::context_t& context, const config::Gateway& gateway, const net::Address& address,
             cluster::Calls& calls, net::Authenticator& authenticator, net::ClientLimit limit);

  Wait wait(bool accepts_input) override;
  void read(const Turn& turn) override;
  void flush(base::Time now) override;
  void shut_down() override;
  bool has_requests() const override { return sessions_.has_requests(); }
  bool is_delivering(base::Time now) override;
  void stop_reading() override { reads_ = false; }

 private:
  void read_monitor(base::Time now);
  bool receive_request(base::Time now);
  ZmqSessions::Sent send_reply(const std::string& id, const ZmqSessions::Frames& frames,
                               base::Time now);

  const std::string domain_;
  const bool requires_keys_;
  net::Authenticator& authenticator_;
  const net::ClientLimit limit_;
  zmq::socket_t socket_;
  net::Monitor monitor_;
  net::Epoll epoll_;  // of these two
  RoutingIds routing_ids_;
  ZmqSessions sessions_;                     // by routing id
  base::Time retry_at_ = base::kNever;       // of replies that could not be sent yet
  std::map<int, SendProgress> connections_;  // by descriptor, which libzmq owns
  bool reads_ = true;
  bool has_work_ = true;
  bool used_socket_ = false;  // in this turn, which may have consumed its edge-triggered signal
};

}  // namespace ovid::gateways
