// The public class hides a BlockingNode, so that the header needs nothing else of Ovid.

#include "ovid/mesh.hpp"

#include <tuple>
#include <utility>

#include "platform/zeromq/curve.hpp"
#include "sdk/mesh/blocking_node.hpp"

namespace ovid::mesh {

class [[gnu::visibility("hidden")]] Node::Impl : public BlockingNode {
 public:
  using BlockingNode::BlockingNode;
};

KeyPair generate_key_pair() {
  const net::KeyPair pair = net::generate_key_pair();
  return {pair.public_key, pair.secret_key};
}

Node::Node(const Options& options) : impl_(std::make_unique<Impl>(options)) {}

Node::~Node() {
  if (impl_ && impl_->is_inherited()) std::ignore = impl_.release();
}

Node::Node(Node&& other) noexcept = default;

Node& Node::operator=(Node&& other) noexcept {
  Node previous(std::move(other));
  std::swap(impl_, previous.impl_);
  return *this;
}

Sent Node::send(int peer, std::string_view bytes) {
  return impl_->send(peer, bytes, std::nullopt);
}

Sent Node::send(int peer, std::string_view bytes, Timeout timeout) {
  return impl_->send(peer, bytes, timeout);
}

Sent Node::broadcast(std::string_view bytes) {
  return impl_->broadcast(bytes, std::nullopt);
}

Sent Node::broadcast(std::string_view bytes, Timeout timeout) {
  return impl_->broadcast(bytes, timeout);
}

Sent Node::multicast(const std::vector<int>& peers, std::string_view bytes) {
  return impl_->multicast(peers, bytes, std::nullopt);
}

Sent Node::multicast(const std::vector<int>& peers, std::string_view bytes, Timeout timeout) {
  return impl_->multicast(peers, bytes, timeout);
}

Event Node::receive() {
  return impl_->receive(std::nullopt).value();
}

std::optional<Event> Node::receive(Timeout timeout) {
  return impl_->receive(timeout);
}

bool Node::flush(Timeout timeout) {
  return impl_->flush(timeout);
}

std::vector<int> Node::alive() const {
  return impl_->alive();
}

bool Node::wait_for_peers(std::size_t count, Timeout timeout) {
  return impl_->wait_for_peers(count, timeout);
}

PeerStatus Node::status(int peer) const {
  return impl_->status(peer);
}

void Node::disconnect(int peer, Timeout pause) {
  impl_->disconnect(peer, pause);
}

void Node::close() {
  impl_->close();
}

int Node::descriptor() const {
  return impl_->descriptor();
}

}  // namespace ovid::mesh
