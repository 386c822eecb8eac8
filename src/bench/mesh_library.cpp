#include "bench/mesh_library.hpp"

#include <algorithm>
#include <memory>
#include <string>

#include "bench/team.hpp"
#include "ovid/mesh.hpp"

namespace ovid::bench {
namespace {

template <typename Expected>
void expect_events(mesh::Node& node, std::int64_t count) {
  for (; count > 0; --count)
    if (!std::holds_alternative<Expected>(node.receive()))
      throw BenchError("a session of the mesh has ended");
}

class LibraryMember final : public Member {
 public:
  explicit LibraryMember(const Part& part)
      : part_(part),
        text_(static_cast<std::size_t>(part.load.bytes), 'x'),
        node_({.id = part.self,
               .nodes = part.load.nodes,
               .base_port = part.port,
               .message_bytes_max = std::max(text_.size(), mesh::kMessageBytesMax)}) {}

  void meet() override { expect_events<mesh::PeerUp>(node_, part_.load.nodes - 1); }
  void work() override {
    for (std::int64_t left = part_.load.sent_by(part_.self); left > 0; --left)
      node_.broadcast(text_);
    expect_events<mesh::Message>(node_, part_.load.received_by(part_.self));
  }

 private:
  const Part part_;
  const std::string text_;
  mesh::Node node_;
};

void library_side(const Channel& parent, int self, int port, int bytes) {
  mesh::Node node({.id = self, .nodes = 2, .base_port = port});
  expect_events<mesh::PeerUp>(node, 1);
  const std::string text(static_cast<std::size_t>(bytes), 'x');
  if (self == 1) expect_events<mesh::Message>(node, 1);
  RoundTrips trips;
  do {
    trips.begin();
    node.send(1 - self, text);
    expect_events<mesh::Message>(node, 1);
  } while (self == 1 || !trips.end());
  trips.tell(parent);
  parent.hear();
}

}  // namespace

Rate library_rate(const Load& load, Sessions sessions) {
  return team_rate(load, sessions,
                   [](const Part& part) { return std::make_unique<LibraryMember>(part); });
}

Latency library_latency(int bytes, Sessions sessions) {
  return latency(library_side, bytes, sessions);
}

}  // namespace ovid::bench
