#include "runtime/server/service/member_discovery.hpp"

#include <utility>

#include "runtime/operator/discovery.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {

MemberDiscovery::MemberDiscovery(net::Loop& loop, zmq::context_t& context,
                                 std::optional<net::KeyPair> key, OnReply on_reply)
    : loop_(loop), client_(context, std::move(key)), on_reply_(std::move(on_reply)) {
  loop_.add(*this);
}

MemberDiscovery::~MemberDiscovery() {
  loop_.remove(*this);
}

void MemberDiscovery::ask(const std::string& service, const net::Member& box) {
  client_.send(box, rpc::encode({service, box.name, rpc::Join{}}), Discovery::kTimeout);
}

void MemberDiscovery::read(const Turn& turn) {
  if (!turn.readable && turn.now < client_.deadline()) return;
  while (auto response = client_.receive({})) on_reply_(delivery_of(*std::move(response)));
}

}  // namespace ovid::app
