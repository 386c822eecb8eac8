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

void MemberDiscovery::ask(const net::Member& box, std::string request, net::Topic topic) try {
  client_.send(box, std::move(request), Discovery::kTimeout, topic);
} catch (const base::CannotStart& error) {
  warn(loop_, error);  // The client keeps the request, which times out.
}

void MemberDiscovery::warn(net::Loop& loop, const base::CannotStart& error) {
  loop.authenticator().warn(std::string("cannot ask other boxes for the members: ") + error.what());
}

std::optional<net::Response> MemberDiscovery::receive() try {
  return client_.receive({});
} catch (const base::CannotStart& error) {
  warn(loop_, error);
  return std::nullopt;
}

void MemberDiscovery::read(const Turn& turn) {
  if (!turn.readable && turn.now < client_.deadline()) return;
  while (auto response = receive()) on_reply_(delivery_of(*std::move(response)));
}

}  // namespace ovid::app
