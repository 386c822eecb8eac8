// Each planted bug (planted.txt) must break a promise within 200 seeds, and without bugs none
// breaks one. Each seed has two runs of the lab's nodes: a random one without a clock, in which any
// message, disk or timer may be next, and one of 10 s in the simulator.

#include "../../support/planted/planted.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "app/commands/sim/lab_simulation.hpp"
#include "labs/paxos/chat_history.hpp"
#include "labs/paxos/lab_node.hpp"
#include "ovid/agent/recorder.hpp"
#include "verify/sim/faults/schedule.hpp"

namespace ovid::paxos {

namespace {

constexpr int kSteps = 6000;
constexpr int kStepsUntilQuiet = 100'000;
constexpr base::ClientId kMaster{1};

class Random {
 public:
  explicit Random(std::uint64_t seed) : state_(seed * 0x9e3779b97f4a7c15) {}
  std::size_t below(std::size_t end) {  // splitmix64
    std::uint64_t z = state_ += 0x9e3779b97f4a7c15;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return static_cast<std::size_t>((z ^ (z >> 31)) % end);
  }
  bool chance(std::size_t one_in) { return below(one_in) == 0; }

 private:
  std::uint64_t state_;
};

/// A message, or news about the peer that sends.
struct Up {};
struct Down {};
using Parcel = std::variant<Up, Down, std::string>;

struct Process {
  std::unique_ptr<LabNode> node;
  std::unique_ptr<ChatPromises> promises;
  std::deque<agent::Effect> held;  // the first one is an Append
  std::map<std::uint32_t, bool> timers;
};

class Run {
 public:
  explicit Run(std::uint64_t seed)
      : random_(seed),
        say_one_in_(std::size_t{10} << random_.below(3)),
        fire_one_in_(std::size_t{4} << random_.below(4)),
        crash_one_in_(std::size_t{10} << random_.below(5)),
        slow_disks_(random_.chance(2)),
        processes_(3 + random_.below(3)),
        disks_(processes_.size()) {
    for (std::size_t i = 0; i < processes_.size(); ++i) start(i);
  }

  /// What was broken.
  std::optional<std::string> operator()() {
    for (int i = 0; i < kSteps && !broken_; ++i) act();
    for (std::size_t i = 0; i < processes_.size(); ++i)
      if (!processes_[i].node) start(i);
    int steps = 0;
    while (!broken_ && proceed(true)) {
      if (++steps > kStepsUntilQuiet) return "never ends";
    }
    for (std::size_t i = 0; i < processes_.size(); ++i) give(i, agent::Line{kMaster, "get"});
    return broken_ ? broken_ : history_->judge();
  }

 private:
  void act() {
    const std::size_t i = random_.below(processes_.size());
    if (random_.chance(100)) slow_ = {random_.below(processes_.size()), i};
    if (random_.chance(say_one_in_)) {
      const std::size_t mid = random_.chance(4) ? random_.below(said_ + 1) : ++said_;
      if (processes_[i].node) give(i, agent::Line{kMaster, fmt::format("msg {} t{}", mid, mid)});
    } else if (random_.chance(30)) {
      give(i, agent::Line{kMaster, "get"});
    } else if (random_.chance(crash_one_in_)) {
      if (processes_[i].node) kill(i, random_.below(3));
      if (random_.chance(2)) start(i);
    } else if (random_.chance(fire_one_in_)) {
      fire(i);
    } else {
      proceed(false);
    }
  }

  /// Delivers a message or finishes a sync; timers fire only if there is none and `patient`.
  bool proceed(bool patient) {
    std::vector<std::pair<std::size_t, std::size_t>> ready;  // (from, to); the same: a disk
    for (const auto& [pair, parcels] : links_)
      if (!parcels.empty()) ready.push_back(pair);
    for (std::size_t i = 0; i < processes_.size(); ++i)
      if (!processes_[i].held.empty()) ready.emplace_back(i, kDisk);
    if (!ready.empty()) {
      const auto [from, to] = ready[random_.below(ready.size())];
      const bool is_slow = to == kDisk ? slow_disks_ : std::pair(from, to) == slow_;
      if (is_slow && !random_.chance(30)) return true;
      to == kDisk ? sync(from) : deliver(from, to);
      return true;
    }
    if (!patient) return false;
    for (std::size_t i = 0; i < processes_.size(); ++i)
      if (fire(i)) return true;
    return false;
  }

  bool fire(std::size_t i) {
    auto& timers = processes_[i].timers;
    if (timers.empty()) return false;
    auto timer = timers.begin();
    std::advance(timer, random_.below(timers.size()));
    const std::uint32_t id = timer->first;
    timers.erase(timer);
    give(i, agent::Timer{{id}});
    return true;
  }

  void deliver(std::size_t from, std::size_t to) {
    auto& parcels = links_[{from, to}];
    const Parcel parcel = std::move(parcels.front());
    parcels.pop_front();
    const base::NodeId peer{static_cast<std::uint16_t>(from)};
    if (std::holds_alternative<Up>(parcel)) give(to, agent::PeerUp{peer});
    if (std::holds_alternative<Down>(parcel)) give(to, agent::PeerDown{peer});
    if (const auto* text = std::get_if<std::string>(&parcel)) give(to, agent::Message{peer, *text});
  }

  void give(std::size_t i, const agent::Event& event) {
    Process& process = processes_[i];
    if (!process.node) return;
    process.promises->event(event);
    agent::Recorder recorder;
    process.node->step(event, recorder);
    for (agent::Effect& effect : recorder.take()) {
      process.promises->effect(effect);
      if (process.promises->violation()) broken_ = process.promises->violation();
      if (const auto* crash = std::get_if<agent::CrashNode>(&effect))
        return crash->how == agent::Crash::WhenSent ? sync(i), kill(i, 0) : kill(i, 9);
      if (const auto* timer = std::get_if<agent::SetTimer>(&effect))
        process.timers[timer->id.value] = true;
      else if (const auto* cancel = std::get_if<agent::CancelTimer>(&effect))
        process.timers.erase(cancel->id.value);
      else if (!process.held.empty() || std::holds_alternative<agent::Append>(effect))
        process.held.push_back(std::move(effect));
      else
        leave(i, effect);
    }
  }

  void leave(std::size_t i, const agent::Effect& effect) {
    if (const auto* append = std::get_if<agent::Append>(&effect))
      disks_[i].push_back(append->value);
    const auto* send = std::get_if<agent::Send>(&effect);
    if (!send) return;
    const std::size_t to = std::get<agent::Address>(send->to).node.value;
    if (processes_[to].node) links_[{i, to}].emplace_back(send->contents);
  }

  void sync(std::size_t i) {
    for (const agent::Effect& each : std::exchange(processes_[i].held, {})) leave(i, each);
  }

  /// Up to `lost` of its last messages to each peer never arrive.
  void kill(std::size_t i, std::size_t lost) {
    auto& held = processes_[i].held;
    // Of what was not durable yet, the first values may be.
    for (std::size_t kept = random_.below(held.size() + 1); kept > 0; --kept, held.pop_front())
      if (const auto* append = std::get_if<agent::Append>(&held.front()))
        disks_[i].push_back(append->value);
    processes_[i] = {};
    links_[{i, i}].clear();
    for (std::size_t peer = 0; peer < processes_.size(); ++peer) {
      if (peer == i) continue;
      links_[{peer, i}].clear();
      if (!processes_[peer].node) continue;
      auto& parcels = links_[{i, peer}];
      for (std::size_t n = 0; n < lost && !parcels.empty(); ++n)
        if (std::holds_alternative<std::string>(parcels.back())) parcels.pop_back();
      parcels.emplace_back(Down());
    }
  }

  void start(std::size_t i) {
    processes_[i].node = std::make_unique<LabNode>();
    processes_[i].promises = std::make_unique<ChatPromises>(history_);
    const std::vector<std::string_view> kept(disks_[i].begin(), disks_[i].end());
    give(i, agent::Start{{base::NodeId{static_cast<std::uint16_t>(i)}},
                         static_cast<int>(processes_.size()),
                         agent::Recovered{{}, kept}});
    for (std::size_t peer = 0; peer < processes_.size(); ++peer) {
      if (peer == i || !processes_[peer].node) continue;
      links_[{i, peer}].emplace_back(Up());
      links_[{peer, i}].emplace_back(Up());
    }
  }

  static constexpr std::size_t kDisk = 999;

  Random random_;
  const std::size_t say_one_in_, fire_one_in_, crash_one_in_;  // steps
  const bool slow_disks_;
  std::pair<std::size_t, std::size_t> slow_;  // from, to: messages that are late
  std::vector<Process> processes_;
  std::vector<std::vector<std::string>> disks_;
  std::map<std::pair<std::size_t, std::size_t>, std::deque<Parcel>> links_;
  std::shared_ptr<ChatHistory> history_ = std::make_shared<ChatHistory>();
  std::size_t said_ = 0;
  std::optional<std::string> broken_;
};

sim::CampaignOptions options_of(std::uint64_t seed) {
  constexpr int kNodesMin = 3;
  sim::CampaignOptions options;
  options.nodes = kNodesMin + static_cast<int>(seed % 3);
  options.length = std::chrono::seconds(10);
  options.faults = std::get<sim::Faults>(sim::parse_faults("all,disk"));
  options.draw = true;
  options.links = link::Config::for_grid({}, options.nodes, options.nodes);
  options.mode = sim::LabMode();
  app::choose_lab(app::Lab::Paxos, options);
  return options;
}

}  // namespace
}  // namespace ovid::paxos

int main(int argc, char** argv) {
  using namespace ovid;
  const auto run = [](std::uint64_t seed) {
    const auto broken = paxos::Run(seed)();
    return broken ? broken : sim::run_seed(paxos::options_of(seed), seed).violation;
  };
  return test::search_planted(argc, argv, {.run = run, .simulated = paxos::options_of});
}
