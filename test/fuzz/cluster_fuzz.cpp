// Fuzzes what boxes send to each other. An input is one message, as text
// (replication/cluster/layout/codec.hpp). It goes to each decoder of that format, and to the boxes
// of a running grid.
//
// The protocol trusts its members, so a well-formed message that claims a vote, a result or a
// layout arrives only from a box that is connected but has not been admitted. All others arrive
// from a member too.

#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "../unit/replication/cluster/test_grid.hpp"
#include "input.hpp"

#include "replication/cluster/machine/entry.hpp"
#include "replication/cluster/replica/message.hpp"
#include "replication/paxos/message.hpp"

namespace ovid::fuzz {
namespace {

/// Replies with the number of requests so far.
class RequestCounter final : public agent::Agent {
 public:
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event))
      count_ = start->recovered ? start->recovered->appended.size() : 0;
    if (const auto* call = std::get_if<agent::Delivery>(&event)) {
      effects.append("request");
      effects.send(agent::Route{{call->port.value}}, std::to_string(++count_));
    }
  }

 private:
  std::size_t count_ = 0;
};

template <typename Record>
void check_round_trip(std::string_view text) {
  const auto decoded = cluster::decode<Record>(text);
  if (!decoded) return;
  const std::string canonical = cluster::encode(*decoded);
  const auto again = cluster::decode<Record>(canonical);
  check(again && cluster::encode(*again) == canonical, "encoding preserves a decoded record");
}

bool claims_nothing(const cluster::Message& message) {
  using namespace cluster;
  const auto* const probe = std::get_if<ClockProbe>(&message);
  return (probe && !probe->reading) || std::holds_alternative<Fetch>(message) ||
         std::holds_alternative<Chunk>(message) || std::holds_alternative<Listen>(message) ||
         std::holds_alternative<Notices>(message) || std::holds_alternative<Pull>(message) ||
         std::holds_alternative<Piece>(message);
}

void deliver_to_grid(std::string_view text, bool from_member_too) {
  constexpr base::NodeId kStranger{3};
  const cluster::Kind kind{[](const std::string&, const config::Attributes&) {
    return std::make_unique<RequestCounter>();
  }};
  test::TestGrid grid;
  grid.kinds = [&kind](const std::string& type) { return type == "counter" ? &kind : nullptr; };
  grid.spec = {.name = "fuzz", .boxes = {{"a", 0}, {"b", 1}, {"c", 2}}};
  grid.spec.agents["x"] = {.type = "counter", .boxes = {"a", "b", "c"}, .replicas = 3};
  grid.start("abc");
  grid.run(500);
  check(grid.call('a', "count") == "1", "the grid starts");
  const test::TestGrid::Pending open_call = grid.begin('b', "count");
  for (const char name : {'a', 'b', 'c'}) {
    test::TestBox& box = grid[name];
    box.step(agent::PeerUp{kStranger});
    box.step(agent::Message{{kStranger}, text});
    const base::NodeId member{static_cast<std::uint16_t>((name - 'a' + 1) % 3)};
    if (from_member_too) box.step(agent::Message{{member}, text});
  }
  check(grid.await(open_call) == "2" && grid.call('c', "count") == "3", "calls are unaffected");
}

}  // namespace
}  // namespace ovid::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace ovid;
  const fuzz::Exact input(fuzz::Input(data, size).rest());
  const std::string_view text = input.view();
  fuzz::check_round_trip<cluster::Message>(text);
  fuzz::check_round_trip<cluster::Entry>(text);
  const auto message = cluster::decode<cluster::Message>(text);
  if (const auto* consensus = message ? std::get_if<cluster::Consensus>(&*message) : nullptr)
    if (const auto letter = paxos::decode(fuzz::Exact(consensus->letter).view()))
      fuzz::check(paxos::decode(paxos::encode(*letter)) == letter, "encoding preserves a letter");
  // A box treats all malformed messages alike, so a short one stands for the others.
  if (message || size < 2) fuzz::deliver_to_grid(text, !message || fuzz::claims_nothing(*message));
  return 0;
}
