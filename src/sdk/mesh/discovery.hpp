#pragma once

// Drives the membership of an open mesh on a real loop: it carries requests and replies as
// requests to the mesh port, and tells the loop whom to dial.

#include <string>

#include "platform/zeromq/loop.hpp"
#include "platform/zeromq/operator_client.hpp"
#include "platform/zeromq/source.hpp"
#include "sdk/mesh/bridge/bridge.hpp"
#include "sdk/mesh/membership/membership.hpp"
#include "sdk/mesh/settings.hpp"

namespace ovid::mesh {

/// The node's thread owns it, and each turn of the loop uses it. The context is borrowed.
class Discovery final : private net::Source {
 public:
  Discovery(zmq::context_t& context, const Settings& settings);

  /// The bridge may use the result once attach() has been called.
  OpenMesh open_mesh();
  /// The loop is borrowed, and must not have begun to run.
  void attach(net::Loop& loop);

 private:
  Wait wait(bool accepts_input) override;
  void read(const Turn& turn) override;
  void carry_out(const Membership::Turn& turn);
  std::optional<net::Member> member_at(const std::string& address, std::string name) const;

  const std::vector<std::string> keys_;  // The public key that all members share, if they have one.
  Membership membership_;
  net::OperatorClient client_;
  net::Loop* loop_ = nullptr;
};

}  // namespace ovid::mesh
