#pragma once

// Scenarios for what moves with a key, and for what a move may cost.

#include "probe.hpp"
#include "scenario.hpp"

#include "agents/kvs/keyspace.hpp"
#include "agents/kvs/salvage.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/controller.hpp"

namespace ovid::test {

/// Requests are "SLOT VERB [TEXT]". Each slot has a list of values, and at most one waiting call.
class Keyed final : public agent::Agent, public agent::Shardable {
 public:
  static std::uint16_t slot_of(std::string_view request) {
    return static_cast<std::uint16_t>(base::FieldReader(request).number());
  }
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event))
      if (const auto saved = start->recovered->checkpoint)
        waiting_ = cluster::decode_stored<decltype(waiting_)>(*saved);
    const auto* call = std::get_if<agent::Delivery>(&event);
    if (!call) return;
    base::FieldReader words(call->contents);
    const auto slot = static_cast<std::uint16_t>(words.number());
    const std::string_view verb = words.word();
    const std::string text(words.word());
    if (verb == "send") effects.send(agent::Route{{1}}, text + std::string(100'000, ' '));
    if (verb == "pass") effects.send(agent::Route{{1}}, text + " add");
    if (verb == "add") values_[slot].push_back(std::string(10'000, 'v'));
    if (verb == "save") effects.checkpoint(std::string(600'000, 's'));
    if (verb == "post") effects.send(agent::Route{{waiting_.at(slot)}}, text);
    if (verb != "wait")
      return effects.send(agent::Route{{call->port.value}}, std::to_string(values_[slot].size()));
    waiting_[slot] = call->port.value;
    effects.checkpoint(cluster::encode(waiting_));
  }
  base::Rope export_slots(agent::SlotRange slots) const override {
    base::Rope pieces;
    const auto add = [&](const Piece& piece) {
      if (slots.contains(piece.slot)) pieces.push_back(base::Bytes::of(cluster::encode(piece)));
    };
    for (const auto& [slot, port] : waiting_) add({slot, port});
    for (const auto& [slot, values] : values_)
      for (const std::string& value : values) add({slot, 0, value});
    return pieces;
  }
  void import_piece(std::string_view bytes, agent::Effects& /*effects*/) override {
    const auto piece = cluster::decode_stored<Piece>(bytes);
    if (piece.port != 0)
      waiting_[piece.slot] = piece.port;
    else
      values_[piece.slot].push_back(piece.value);
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& /*effects*/) override {
    const auto is_dropped = [&](const auto& each) { return slots.contains(each.first); };
    std::erase_if(waiting_, is_dropped);
    std::erase_if(values_, is_dropped);
  }

 private:
  struct Piece {
    std::uint16_t slot = 0;
    std::uint16_t port = 0;
    std::string value{};
    static auto fields(auto& self) { return std::tie(self.slot, self.port, self.value); }
  };

  std::map<std::uint16_t, std::uint16_t> waiting_;
  std::map<std::uint16_t, std::vector<std::string>> values_;
};

/// "x" is on boxes a to c, and sends to the probe "y" on box d. With two shards, slot 0 is in the
/// first and slot 8192 in the second.
struct KeyedGrid : ProbeGrid {
  explicit KeyedGrid(std::uint16_t shards, cluster::Logging logging = cluster::Logging::Effects)
      : ProbeGrid("probe", false, "") {
    const auto scope = [](std::string_view request) {
      const std::uint16_t slot = Keyed::slot_of(request);
      return agent::Scope{{slot, static_cast<std::uint16_t>(slot + 1)}};
    };
    kinds = app::kind_finder(
        {{.type = {"keyed"},
          .make = [](const auto&) { return std::make_unique<Keyed>(); },
          .traits = {.scope = scope}},
         {{"probe"}, [this](const auto&) { return std::make_unique<Probe>(stepping); }}});
    tuning = {.chunk_bytes = 64 << 10};
    place("abc", 3, shards);
    spec.boxes["d"] = 3;
    spec.agents["x"].type = "keyed";
    spec.agents["x"].routes[1] = {{"y", 1}};
    spec.agents["x"].logging = logging;
    if (logging == cluster::Logging::None) spec.agents["x"].replicas = 1;
    spec.agents["y"] = {.type = "probe", .boxes = {"d"}};
    start("abcd");
    run(3000);
  }

  void reshard(std::uint16_t shards) {
    spec.agents["x"].shards = shards;
    apply();
  }
  /// Makes "x" send more than its flow control lets out within several seconds.
  std::string build_backlog() {
    (*this)['d'].delay = std::chrono::milliseconds(300);
    std::string sent;
    for (int i = 0; i < 80; ++i) {
      begin('a', "8192 send " + std::to_string(i));
      sent += std::to_string(i) + ';';
    }
    run(300);
    return sent;
  }
  std::string received() {
    (*this)['d'].disk_hangs = false;
    settle();
    run(3000);
    std::string seen = call('d', "seen", "y");
    std::erase(seen, ' ');
    return seen;
  }
  cluster::GroupId owner(std::uint16_t slot) {
    return layout().owner("x", {slot, static_cast<std::uint16_t>(slot + 1)}).group;
  }
  cluster::Image backup(std::uint16_t slot) {
    std::optional<cluster::Image> image;
    (*this)[leader(owner(slot))].supervisor->backup(
        owner(slot), [&](auto taken) { image = taken->image.listed(); });
    until([&] { return image.has_value(); });
    return *image;
  }
  char leader(cluster::GroupId group) {
    return static_cast<char>('a' + leader_of((*this)['a'].supervisor->reports(), group).value());
  }
};

namespace scenarios {

OVID_SCENARIO(a_retired_shard_delivers_its_messages) {
  KeyedGrid grid(2);
  const std::string sent = grid.build_backlog();
  grid.reshard(1);
  grid.run(3000);
  contains(progress_of(grid.layout(), grid['a'].supervisor->reports()), "deliver its messages");
  same(grid.received(), sent);
}

OVID_SCENARIO(an_abort_keeps_the_messages_of_an_emptied_shard) {
  KeyedGrid grid(2);
  grid.reshard(1);
  grid.until([&] { return grid.owner(14000) == grid.owner(0); });  // the last move but one
  grid['d'].disk_hangs = true;
  for (int i = 0; i < 10; ++i) grid.begin('a', "16383 send m");
  grid.until([&] { return grid.owner(16383) == grid.owner(0); });
  grid['a'].supervisor->abort();
  grid.run(2000);
  same(grid.received(), "m;m;m;m;m;m;m;m;m;m;");
  require(grid.layout().spec.agents.at("x").shards == 1, "the emptied shard is left");
}

OVID_SCENARIO(a_removed_agent_delivers_its_messages) {
  KeyedGrid grid(1);
  const std::string sent = grid.build_backlog();
  grid.spec.agents.erase("x");
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.apply(grid.spec, box.layout().version, true, token, false);
  });
  grid.run(2000);
  same(grid.received(), sent);
}

OVID_SCENARIO(an_agent_without_a_log_delivers_before_it_moves) {
  KeyedGrid grid(1, cluster::Logging::None);
  const std::string sent = grid.build_backlog();
  grid.spec.agents["x"].boxes = {"b"};
  grid.apply();
  same(grid.received(), sent);
}

OVID_SCENARIO(a_slow_sender_loses_nothing_to_a_retired_shard) {
  KeyedGrid grid(2);
  grid.spec.agents["x"].routes.clear();
  grid.spec.agents["z"] = {.type = "keyed", .routes = {{1, {{"x", 1}}}}, .boxes = {"d"}};
  grid.apply();
  grid.settle();
  grid.reshard(1);
  grid.until([&] { return grid.owner(12000) == grid.owner(0); });
  for (int i = 0; i < 150; ++i) grid.begin('d', "0 save", "z");
  grid.begin('d', "0 pass 16383", "z");
  grid.settle();
  grid.run(2000);
  same(grid.call('a', "16383 size"), "1");
}

OVID_SCENARIO(a_split_keeps_the_order_of_a_keys_messages) {
  KeyedGrid grid(1);
  const std::string sent = grid.build_backlog();
  grid.reshard(2);
  grid.until([&] { return grid.owner(8192) != grid.owner(0); });
  same(grid.call('a', "8192 send z"), "0");  // a slow receiver makes no key unavailable
  grid.run(500);
  same(grid.received(), sent + "z;");
}

OVID_SCENARIO(a_new_shard_gets_slots_once_its_routes_are_up) {
  KeyedGrid grid(1);
  grid['d'].disk_hangs = true;
  grid.reshard(2);
  grid.run(2500);
  same(grid.call('a', "8192 send m"), "0");
  same(grid.received(), "m;");
}

OVID_SCENARIO(each_restore_lends_other_ports) {
  KeyedGrid grid(1);
  const cluster::Image image = grid.backup(1);
  const auto port_after_restore = [&] {
    grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore("x", {image}, true, token);
    });
    grid.settle();
    grid.begin('a', "1 wait");
    grid.run(200);
    return grid.backup(1).ports;
  };
  const std::set<std::uint16_t> first = port_after_restore();
  require(port_after_restore() != first, "another agent may still hold that port");
}

OVID_SCENARIO(a_port_moves_with_its_key) {
  KeyedGrid grid(2);
  grid.begin('a', "8192 wait");
  grid.run(200);
  const std::set<std::uint16_t> ports = grid.backup(8192).ports;
  require(ports.size() == 1 && grid.backup(0).ports.empty(), "the call has no port");
  grid.reshard(1);
  grid.settle();
  require(grid.backup(0).ports == ports, "the port can be lent to another caller");
  grid.call('a', "8192 post letter");
  require(grid.backup(0).ports.empty(), "the answer has not freed the port");
}

OVID_SCENARIO(a_restore_keeps_the_ports_of_open_calls) {
  KeyedGrid grid(1);
  grid.begin('a', "1 wait");
  grid.run(200);
  const cluster::Image image = grid.backup(1);
  grid.operate([&](cluster::Supervisor& box, std::uint64_t token) {
    return box.restore("x", {image}, true, token);
  });
  grid.settle();
  require(image.ports.size() == 1 && grid.backup(1).ports == image.ports,
          "the port can be lent to another caller");
  const TestGrid::Pending other = grid.begin('a', "2 wait");
  grid.call('a', "1 post first");
  grid.call('a', "2 post second");
  same(grid.await(other), "second");
}

OVID_SCENARIO(a_large_slot_moves_in_pieces_across_a_failover) {
  KeyedGrid grid(1);
  for (int i = 0; i < 200; ++i) grid.begin('a', "8192 add");
  same(grid.call('a', "8192 size"), "200");
  grid.reshard(2);
  grid.until([&] { return grid.layout().move.has_value(); });
  const cluster::GroupId to = grid.layout().move->to;
  const auto status = [&] { return most_advanced(grid['d'].supervisor->reports(), to); };
  grid.until([&] { return status()->deliveries > 0; });
  require(status()->imported == 0, "the slot was imported in one entry");
  const char leader = grid.leader(to);
  grid.kill({&leader, 1});
  grid.settle();
  same(grid.call('d', "8192 size"), "200");
}

OVID_SCENARIO(a_cut_link_does_not_stop_a_move) {
  KeyedGrid grid(3);
  grid.call('a', "16383 add");
  require(grid.leader(grid.owner(8192)) == 'b' && grid.leader(grid.owner(16383)) == 'c',
          "the leaders are not where the link is cut");
  grid.cut('b', 'c');
  grid.reshard(2);
  grid.settle();
  same(grid.call('a', "16383 size"), "1");
}

OVID_SCENARIO(large_effects_are_spread_over_batches) {
  KeyedGrid grid(1);
  const char leader = grid.leader(grid.owner(0));
  std::vector<TestGrid::Pending> calls;
  for (int i = 0; i < 16; ++i) calls.push_back(grid.begin(leader, "0 save"));
  grid.until([&] { return calls.front()->has_value(); });
  require(!calls.back()->has_value(), "all calls were in one batch");
  for (const TestGrid::Pending& call : calls) same(grid.await(call), "0");
}

OVID_SCENARIO(a_resharding_leaves_other_groups_alone) {
  KeyedGrid grid(1);
  grid.spec.agents["z"] = {.type = "probe", .boxes = {"d"}};
  grid.apply();
  grid.settle();
  const auto applied = [&] {
    return most_advanced(grid['d'].supervisor->reports(), grid.layout().owner("z", {}).group)
        ->applied;
  };
  const std::uint64_t before = applied();
  grid.reshard(2);
  grid.settle();
  require(applied() == before, "an idle group has logged the steps of the change");
  same(grid.call('a', "count", "z"), "1");
}

OVID_SCENARIO(a_call_outlasts_a_slow_move) {
  ProbeGrid grid(kStore);
  const std::string value(40'000, 'v');
  for (int key = 0; key < 6; ++key)  // their slot moves
    same(grid.call('a', "put {a}" + std::to_string(key) + " " + value), "ok");
  for (const char box : {'a', 'b', 'c'}) grid[box].sync_rounds = 30;
  grid.spec.agents["x"].shards = 2;
  grid.apply();
  grid.until([&] {
    const auto& move = grid.layout('b').move;
    return move && move->slots.contains(agent::SlotRange::of_key("a").first);
  });
  const base::Time sent = grid.now();
  same(grid.call('b', "put a w"), "ok");
  require(grid.now() - sent > std::chrono::milliseconds(2600), "the move was not slow");
}

OVID_SCENARIO(a_redirected_call_waits_for_its_new_shard) {
  ProbeGrid grid(kStore, false, "");
  grid.place("abcde", 5);
  grid.spec.boxes["f"] = 5;
  grid.start("abcdef");
  grid.run(1500);
  same(grid.call('f', "put a v"), "ok");  // its slot moves
  // Box f reaches both leaders but no majority, so it does not take a silent shard for a slow one.
  for (const char follower : {'c', 'd', 'e'}) grid.cut('f', follower);
  // One round trip fits into kProgressTimeout, and two do not.
  grid['f'].delay = std::chrono::milliseconds(650);
  grid.spec.agents["x"].shards = 2;
  grid.apply();
  std::vector<TestGrid::Pending> calls;
  grid.until([&] {
    calls.push_back(grid.begin('f', "put a w"));
    return !grid.layout().change;
  });
  for (const TestGrid::Pending& call : calls) same(grid.await(call), "ok");
}

OVID_SCENARIO(a_far_box_is_served_during_a_resharding) {
  ProbeGrid grid(kStore, false, "");
  grid.tuning.move_bytes = 0;  // one slot at a time
  grid.spec.boxes["d"] = 3;
  grid.start("abcd");
  grid.run(1500);
  for (const std::string key : {"a", "b", "c"}) grid.call('a', "put " + key + " v");
  grid['d'].delay = std::chrono::milliseconds(100);
  grid.spec.agents["x"].shards = 2;
  grid.apply();
  grid.until([&] { return grid.layout('d').move.has_value(); });
  same(grid.call('d', "put b w"), "ok");  // slot 3300 stays
  same(grid.call('d', "get b"), "w");
  same(grid.call('a', "list"), "a b c");
  same(grid.call('d', "list"), "a b c");
  require(grid.layout().move.has_value(), "the calls have waited for the end of the change");
}

OVID_SCENARIO(a_gap_in_exported_slots_mixes_no_collections) {
  agents::Keyspace source;
  for (const std::string key : {"a", "b"}) {
    table::Sequence list;
    list.insert(0, {.value = std::string(2000, key[0])});
    source.table(0).assign(key, {.type = agents::ValueType::List, .sequence = &list});
  }
  // The gap has the only page of the first list, and the header of the second.
  const base::Rope pieces = source.share({}, {.is_packed = true});
  const std::vector<base::Rope> runs{{pieces.begin(), pieces.end() - 3}, {pieces.back()}};
  require(agents::mend_pieces(runs).dropped == 2, "a list has the elements of another");
}

}  // namespace scenarios
}  // namespace ovid::test
