#include "server/service/member_discovery.hpp"

#include <chrono>
#include <utility>

namespace ovid::app {

MemberDiscovery::MemberDiscovery(net::Loop& loop, zmq::context_t& context,
                                 std::optional<net::KeyPair> key, OnReply on_reply)
    : loop_(loop), client_(context, std::move(key)), on_reply_(std::move(on_reply)) {
  loop_.add(*this);
}

MemberDiscovery::~MemberDiscovery() {
  loop_.remove(*this);
}

void MemberDiscovery::ask(const std::string& service, const std::vector<net::Member>& boxes) {
  if (round_.pending > 0) return;
  round_ = {boxes.size()};
  for (const net::Member& box : boxes)
    client_.send(box, rpc::encode({service, box.name, rpc::Join{}}), std::chrono::seconds(5));
}

void MemberDiscovery::read(const Turn& turn) {
  if (!turn.readable && turn.now < client_.deadline()) return;
  while (const auto response = client_.receive({})) {
    --round_.pending;
    if (response->error == net::RequestError::KeyRejected) round_.rejected_by = response->box;
    if (auto members = rpc::decode<rpc::Join>(*response).reply) {
      if (members->grid == 0)
        ++round_.unfounded;
      else if (members->version >= round_.newest.version)
        round_.newest = *std::move(members);
    }
    on_reply_(round_);
  }
}

}  // namespace ovid::app
