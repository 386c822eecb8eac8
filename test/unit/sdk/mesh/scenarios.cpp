#include "scenarios.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "programs.hpp"

namespace ovid::mesh {
namespace {

using namespace std::chrono_literals;

class Run {
 protected:
  Run(int machines, const Options& options, std::uint64_t seed)
      : machines_(machines), world_(machines, seed), programs_(world_, options), dice_(~seed) {}

  int below(int count) { return static_cast<int>(dice_.below(static_cast<std::uint64_t>(count))); }
  bool one_in(int count) { return below(count) == 0; }
  void cut(int a, int b) {
    world_.network().cut({static_cast<std::uint16_t>(a)}, {static_cast<std::uint16_t>(b)});
  }
  Counts finish() {
    for (int round = 0; round < 40; ++round) {
      world_.pass(250ms);
      for (int machine = 0; machine < machines_; ++machine)
        if (world_.at(machine) != nullptr) programs_.receive(machine);
    }
    programs_.require_nothing_lost();
    return {programs_.downs, programs_.clean_exits, programs_.blocked_sends};
  }

  const int machines_;
  World world_;
  Programs programs_;
  sim::SeededRandom dice_;
};

class FixedRun : Run {
 public:
  explicit FixedRun(std::uint64_t seed)
      : Run(kNodes,
            {.nodes = kNodes,
             .outbox_bytes_max = kOutbox,
             .inbox_bytes_max = kInbox,
             .message_bytes_max = kLongest},
            seed),
        has_long_messages_(seed % 4 == 0) {}

  Counts run(bool ends_sessions) {
    for (int id = 0; id < kNodes; ++id) programs_.start(id, id);
    for (int step = 0; step < 1500; ++step) {
      const int id = below(kNodes);
      const int other = (id + 1 + below(kNodes - 1)) % kNodes;
      act(id, other);
      if (one_in(100)) cut(id, other);
      if (ends_sessions && one_in(60)) end_session(id, other);
      if (one_in(100)) quiesce();
      world_.pass(std::chrono::milliseconds(below(20)));
    }
    return finish();
  }

 private:
  static constexpr int kNodes = 3;
  static constexpr std::size_t kOutbox = 40'000;
  static constexpr std::size_t kInbox = 150'000;
  static constexpr int kShort = 5000;
  static constexpr int kLongest = 3 << 20;
  enum class Ending : std::uint8_t {
    Partition,
    Disconnect,
    CalmClose,
    CloseAfterSend,
    CloseAfterReset,
    Kill
  };
  struct Behavior {
    bool reads = true;
    bool is_busy = true;
  };

  void act(int id, int other) {
    Behavior& behavior = behaviors_.at(static_cast<std::size_t>(id));
    for (int count = behavior.is_busy ? below(12) : static_cast<int>(one_in(20)); count > 0;
         --count) {
      const std::array<std::vector<int>, 5> destinations{
          {{other}, {other}, {kAllPeers}, {kAllPeers}, {std::min(id, other), std::max(id, other)}}};
      const int bytes = has_long_messages_ && one_in(200) ? below(kLongest) : below(kShort);
      programs_.send(id, destinations.at(static_cast<std::size_t>(below(5))),
                     static_cast<std::size_t>(bytes));
    }
    if (behavior.reads) programs_.receive(id, static_cast<std::uint64_t>(below(20)));
    if (one_in(40)) behavior.reads = !behavior.reads;
    if (one_in(40)) behavior.is_busy = !behavior.is_busy;
    if (below(200) > 0) return;
    // Each sender has the reserve and two outboxes, and may exceed each of these by a message.
    const std::size_t longest = cost_of(has_long_messages_ ? kLongest : kShort);
    require(
        programs_.receive(id) <= kInbox + kNodes * (Inbox::kReserve + 2 * kOutbox + 3 * longest),
        "the inbox exceeds its bound");
  }

  void quiesce() {
    world_.pass(5s);
    programs_.require_quiet_peers_confirmed();
  }

  void end_session(int id, int other) {
    switch (static_cast<Ending>(below(static_cast<int>(Ending::Kill) + 1))) {
      case Ending::Partition:
        world_.separate(id, other, true);
        world_.pass(2s);
        return world_.separate(id, other, false);
      case Ending::Disconnect:
        return disconnect(id, other);
      case Ending::CalmClose:
        quiesce();
        programs_.close(id, true);
        break;
      case Ending::CloseAfterSend:
        programs_.send(id, {other}, has_long_messages_ ? kLongest : kShort);
        programs_.close(id, false);
        break;
      case Ending::CloseAfterReset:
        cut(id, other);
        programs_.close(id, false);
        break;
      case Ending::Kill:
        programs_.kill(id);
    }
    programs_.start(id, id);
  }

  void disconnect(int id, int other) {
    const auto are_up = [&](bool up) {
      return world_.at(id)->queues.status(other).up == up &&
             world_.at(other)->queues.status(id).up == up;
    };
    world_.at(id)->queues.disconnect(other, 4s);
    world_.pass(3900ms);
    require(are_up(false), "a session outlasts its disconnection, or begins during the pause");
    world_.pass(3s);
    require(are_up(true), "no session begins after the pause");
  }

  const bool has_long_messages_;
  std::array<Behavior, kNodes> behaviors_;
};

class OpenRun : Run {
 public:
  explicit OpenRun(std::uint64_t seed)
      : Run(kMachines, {.nodes = kMachines, .seeds = {World::address_of(0), World::address_of(1)}},
            seed) {}

  Counts run() {
    programs_.start(0, fresh_id());
    world_.pass(std::chrono::milliseconds(below(2) * 500));
    for (int machine = 2; machine < 6; ++machine) programs_.start(machine, fresh_id());
    world_.pass(2s);
    require_connected("nodes that join at once miss each other");
    for (int step = 0; step < 12; ++step) {
      for (int changes = 1 + below(3); changes > 0; --changes) {
        change();
        exchange_for(std::chrono::milliseconds(below(700)));
      }
      if (one_in(2)) partition(one_in(2) ? 3s : 120s);
      if (world_.at(0) == nullptr && world_.at(1) == nullptr) programs_.start(below(2), fresh_id());
      exchange_for(15s);
      require_connected("the mesh does not heal through a live seed");
      if (one_in(4)) leave();
      if (one_in(6)) part_two_members_without_a_seed();
      if (one_in(4)) claim_a_taken_id();
      if (one_in(6)) admit_an_id_in_both_halves();
    }
    world_.pass(70s);
    for (const int machine : running())
      require(world_.at(machine)->addresses.size() == running().size(),
              "a node that is down is still dialed");
    return finish();
  }

 private:
  static constexpr int kMachines = 9;

  int fresh_id() {
    int id = below(base::kNodesMax);
    while (!ids_.insert(id).second) id = below(base::kNodesMax);
    return id;
  }
  std::vector<int> machines_that(bool run) {
    std::vector<int> found;
    for (int machine = 0; machine < kMachines; ++machine)
      if ((world_.at(machine) != nullptr) == run) found.push_back(machine);
    return found;
  }
  std::vector<int> running() { return machines_that(true); }
  int any_of(const std::vector<int>& machines) {
    return machines.at(static_cast<std::size_t>(below(static_cast<int>(machines.size()))));
  }
  /// The seeds' machines come first, so the last running one is not the only seed.
  int any_but_a_seed() { return running().back(); }

  void exchange_for(base::Duration duration) {
    for (int round = 0; round < 5; ++round) {
      for (const int machine : running()) {
        programs_.receive(machine);
        programs_.send(machine, {kAllPeers}, 100);
      }
      world_.pass(duration / 5);
    }
  }

  void require_connected(const std::string& broken) {
    const std::vector<int> machines = running();
    for (const int machine : machines) {
      const World::Process& process = *world_.at(machine);
      require(process.failure.empty(), "a node fails without a rival: " + process.failure);
      require(process.queues.alive().size() == machines.size() - 1, broken);
      for (const int other : machines)
        require(process.queues.status(world_.at(other)->id).address == World::address_of(other),
                "a member has a wrong address");
    }
  }

  void change() {
    const int machine = any_of(running());
    const int id = world_.at(machine)->id;
    if (running().size() < 5) return programs_.start(any_of(machines_that(false)), fresh_id());
    one_in(2) ? programs_.kill(machine) : programs_.close(machine, false);
    if (below(3) > 0) programs_.start(one_in(2) ? machine : any_of(machines_that(false)), id);
  }

  void separate(const std::set<int>& side, bool separates) {
    for (const int a : side)
      for (int b = 0; b < kMachines; ++b)
        if (!side.contains(b)) world_.separate(a, b, separates);
  }

  void partition(base::Duration duration) {
    std::set<int> side;
    for (int machine = 0; machine < kMachines; ++machine)
      if (one_in(2)) side.insert(machine);
    separate(side, true);
    exchange_for(duration / 2);
    change();
    exchange_for(duration / 2);
    separate(side, false);
  }

  void leave() {
    if (running().size() < 4) return;
    const int id = world_.at(any_but_a_seed())->id;
    programs_.close(any_but_a_seed(), true);
    world_.pass(2s);
    for (const int machine : running())
      require(!world_.at(machine)->addresses.contains(id), "a member that has closed is dialed");
  }

  void part_two_members_without_a_seed() {
    const std::vector<int> members = running();
    if (members.size() < 5) return;
    for (const int seed : {0, 1})
      if (world_.at(seed) != nullptr) programs_.close(seed, true);
    const std::vector<int> rest = running();
    world_.separate(rest.at(0), rest.at(1), true);
    exchange_for(150s);
    world_.separate(rest.at(0), rest.at(1), false);
    exchange_for(15s);
    require_connected("two members do not meet again through a common peer");
    programs_.start(0, fresh_id());
    exchange_for(10s);
  }

  void claim_a_taken_id() {
    const int machine = any_of(machines_that(false));
    const int downs = programs_.downs;
    programs_.start(machine, world_.at(any_of(running()))->id);
    world_.pass(3s);
    require(!world_.at(machine)->failure.empty(), "a newcomer with a taken id does not fail");
    require(programs_.downs == downs, "a newcomer with a taken id disturbs the mesh");
    programs_.kill(machine);
    require_connected("a newcomer with a taken id disturbs the mesh");
  }

  /// The two rivals send nothing, because the programs tell senders apart by their ids.
  void admit_an_id_in_both_halves() {
    if (running().size() > kMachines - 4) return;
    for (const int seed : {0, 1})
      if (world_.at(seed) == nullptr) programs_.start(seed, fresh_id());
    std::vector<int> spare = machines_that(false);
    std::swap(spare.front(), spare.at(static_cast<std::size_t>(below(2))));
    const std::set<int> side{0, spare.at(0)};
    const int id = fresh_id();
    separate(side, true);
    for (const int machine : {spare.at(0), spare.at(1)}) programs_.start(machine, id);
    world_.pass(10s);
    separate(side, false);
    world_.pass(15s);
    const int loser = std::max(spare.at(0), spare.at(1));
    require(!world_.at(loser)->failure.empty(), "the rival at the higher address stays");
    programs_.kill(loser);
    world_.pass(15s);
    require_connected("the rival at the lower address does not take over");
  }

  std::set<int> ids_;
};

}  // namespace

Counts run_fixed_mesh(std::uint64_t seed, bool ends_sessions) {
  return FixedRun(seed).run(ends_sessions);
}

Counts run_open_mesh(std::uint64_t seed) {
  return OpenRun(seed).run();
}

}  // namespace ovid::mesh
