#pragma once

// The connections on which a box asks others for the members of their grid
// (runtime/operator/discovery.hpp), or for their keys (key_endorsements.hpp).

#include <functional>
#include <optional>
#include <string>

#include "core/base/cannot_start.hpp"
#include "platform/zeromq/loop.hpp"
#include "platform/zeromq/operator_client.hpp"
#include "runtime/operator/requests.hpp"

namespace ovid::app {

/// Registers itself with the loop, which it borrows.
class MemberDiscovery final : private net::Source {
 public:
  using OnReply = std::function<void(const rpc::Delivery&)>;

  MemberDiscovery(net::Loop& loop, zmq::context_t& context, std::optional<net::KeyPair> key,
                  OnReply on_reply);
  ~MemberDiscovery() override;

  /// Exactly one reply follows. If no descriptor is left for the connection, it is an error.
  void ask(const net::Member& box, std::string request, net::Topic topic = net::Topic::Command);
  void close_idle_connections() { client_.close_idle_connections(); }
  /// Logs why a box cannot be asked. The constructor throws such an error, too.
  static void warn(net::Loop& loop, const base::CannotStart& error);

 private:
  Wait wait(bool) override { return {client_.descriptor(), client_.deadline()}; }
  void read(const Turn& turn) override;
  std::optional<net::Response> receive();

  net::Loop& loop_;
  net::OperatorClient client_;
  const OnReply on_reply_;
};

}  // namespace ovid::app
