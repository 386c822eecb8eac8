#pragma once

// Asks other boxes for the members of their grid. A new or wiped box learns its node id this way,
// and one that was down during a change learns its new peers, or that it was removed.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "operator/requests.hpp"

#include "drivers/net/loop.hpp"

namespace ovid::app {

/// Registers itself with the loop, which it borrows.
class MemberDiscovery final : private net::Source {
 public:
  /// What the boxes that were asked together have replied so far.
  struct Round {
    std::size_t pending = 0;
    rpc::Members newest{};
    std::size_t unfounded = 0;
    std::string rejected_by{};  ///< a box that does not accept this box's key
  };
  using OnReply = std::function<void(const Round&)>;

  MemberDiscovery(net::Loop& loop, zmq::context_t& context, std::optional<net::KeyPair> key,
                  OnReply on_reply);
  ~MemberDiscovery() override;

  /// Does nothing while a round is in progress.
  void ask(const std::string& service, const std::vector<net::Member>& boxes);

 private:
  Wait wait(bool) override { return {client_.descriptor(), client_.deadline()}; }
  void read(const Turn& turn) override;

  net::Loop& loop_;
  net::OperatorClient client_;
  const OnReply on_reply_;
  Round round_;
};

}  // namespace ovid::app
