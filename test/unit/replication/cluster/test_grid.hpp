#pragma once

// Supervisors on a scripted network and disks, for situations that random faults do not produce.

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "ovid/agent/effect.hpp"
#include "replication/cluster/box/free_space.hpp"
#include "replication/cluster/machine/instance.hpp"
#include "replication/cluster/machine/quarantine.hpp"

namespace ovid::test {

inline void require(bool holds, const std::string& what, int line = __builtin_LINE()) {
  if (!holds) throw std::runtime_error("line " + std::to_string(line) + ": " + what);
}

inline void same(const std::string& got, const std::string& wanted, int line = __builtin_LINE()) {
  require(got == wanted, "got \"" + got + "\" instead of \"" + wanted + "\"", line);
}
inline void contains(const std::string& text, const std::string& part,
                     int line = __builtin_LINE()) {
  require(text.find(part) != std::string::npos, "\"" + text + "\" lacks \"" + part + "\"", line);
}
inline std::string error_of(const std::function<void()>& action) try {
  action();
  return "no error";
} catch (const std::exception& error) {
  return error.what();
}

struct TestBox final : agent::Platform, agent::AsValues {
  struct Stream {
    std::optional<std::string> checkpoint;
    std::deque<std::string> appended{};
  };
  using Disk = std::map<agent::StreamId, Stream>;

  base::Time now() const override { return time; }
  agent::Recovery recover(agent::StreamId id) override {
    return {disk[id].checkpoint, {disk[id].appended.begin(), disk[id].appended.end()}};
  }
  std::vector<std::string> read_back(agent::StreamId id, std::size_t part) override {
    if (part >= readable_parts) return {};
    return {disk[id].appended.at(part)};
  }
  void write(agent::StreamId id, std::string_view value) override {
    unsynced.emplace_back(id, false, value);
  }
  void replace(agent::StreamId id, std::string_view value) override {
    unsynced.emplace_back(id, true, value);
  }
  std::uint64_t written() const override { return syncs + (unsynced.empty() ? 0 : 1); }
  std::uint64_t durable() const override { return syncs; }
  void done(agent::Effect effect) override {
    if (auto* send = std::get_if<agent::Send>(&effect))
      sent_bytes += sent.emplace_back(std::move(*send)).contents.size();
    if (const auto* note = std::get_if<agent::Note>(&effect)) log += note->text + "\n";
  }

  void sync() {
    if (wanted_reserve) reserved_bytes = *std::exchange(wanted_reserve, std::nullopt);
    if (disk_hangs || (!unsynced.empty() && ++rounds_waited < sync_rounds)) return;
    rounds_waited = 0;
    syncs = written();
    for (auto& [id, replaces, value] : std::exchange(unsynced, {}))
      replaces ? void(disk[id] = {value}) : disk[id].appended.push_back(value);
  }
  std::vector<agent::Send> transmit() {
    if (bytes_per_round == 0) return std::exchange(sent, {});
    credit += bytes_per_round;
    auto end = sent.begin();
    for (; end != sent.end() && end->contents.size() <= credit; ++end)
      credit -= end->contents.size();
    std::vector<agent::Send> arrived(sent.begin(), end);
    sent.erase(sent.begin(), end);
    if (sent.empty()) credit = 0;
    return arrived;
  }
  void step(const agent::Event& event) { supervisor->step(event, *this); }
  std::size_t disk_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [id, stream] : disk)
      for (const std::string& value : stream.appended) bytes += value.size();
    return bytes;
  }

  std::unique_ptr<cluster::Supervisor> supervisor;
  Disk disk;
  std::vector<std::tuple<agent::StreamId, bool, std::string>> unsynced;
  std::uint64_t syncs = 0;
  std::uint64_t free_bytes = UINT64_MAX;
  std::uint64_t reserved_bytes = 0;
  std::optional<std::uint64_t> wanted_reserve;  // until the next round
  bool disk_hangs = false;
  std::size_t readable_parts = SIZE_MAX;  // Reading back any later part of a stream hangs.
  int sync_rounds = 1;
  int rounds_waited = 0;
  std::size_t bytes_per_round = 0;  // The bytes that it can send; 0: unlimited.
  std::size_t credit = 0;
  bool muted = false;      // its messages are lost in both directions, and it does not notice
  bool frozen = false;     // it takes no turns
  base::Duration delay{};  // of the messages from and to it
  base::Time time;
  std::vector<agent::Send> sent;
  std::size_t sent_bytes = 0;
  std::string log;
};

/// Boxes are named by single letters. A message and a sync each take one round of 10 ms.
class TestGrid {
 public:
  using Pending = std::shared_ptr<std::optional<cluster::Result>>;

  cluster::Spec spec;
  cluster::FindKind kinds;
  cluster::MakeRelay make_relay;
  cluster::Tuning tuning{.chunk_bytes = 4096, .snapshot_bytes = 4096, .retained_bytes = 2048};
  char stepping = 0;
  std::set<std::pair<char, char>> apart;  // boxes that do not connect when one of them starts
  std::map<char, std::shared_ptr<cluster::DeathRecord>> deaths;
  std::map<char, cluster::ClockValues> clock_errors;
  std::map<char, cluster::WorkerState> workers;
  std::map<char, cluster::Levels> levels;  // of the boxes that pretend to be another release
  std::function<void(char to, std::string& message)> edit;  // before it is under way
  std::function<agent::Platform&(char box)> open_store;     // in place of TestBox::disk
  std::function<void()> begin_round;
  static constexpr std::chrono::seconds kEpoch{1'700'000'000};

  base::Time now() const { return now_; }

  TestBox& operator[](char name) { return boxes_[name]; }
  const cluster::Layout& layout(char name = 'a') { return boxes_[name].supervisor->layout(); }

  void start(std::string_view names) {
    for (const char name : names) {
      TestBox& box = boxes_[stepping = name];
      box.supervisor = cluster::make_supervisor(
          {.box = {name},
           .spec = spec,
           .find_kind = kinds,
           .tuning = tuning,
           .open_death_record = [this, name] { return deaths[name]; },
           .read_clocks = [this, name] { return read_clocks(name); },
           .levels = levels.contains(name) ? levels.at(name) : cluster::kLevels,
           .make_relay = make_relay,
           .worker_state = [this, name](const auto&...) { return workers[name]; }},
          {[&box] {
             return cluster::DiskSpace::Reading{box.free_bytes, box.reserved_bytes};
           },
           [&box](std::uint64_t bytes) { box.wanted_reserve = bytes; }});
      box.supervisor->attach(open_store ? open_store(name) : box);
      box.step(agent::Start{id(name), 9, {}, {++starts_ << 32}});
      for (const char other : running_) {
        if (apart.contains(std::minmax(name, other))) continue;
        box.step(agent::PeerUp{id(other)});
        boxes_[other].step(agent::PeerUp{id(name)});
      }
      running_.insert(name);
    }
  }
  void mute(char name) {
    boxes_[name].muted = true;
    for (const char other : running_)
      if (other != name) boxes_[other].step(agent::PeerDown{id(name)});
  }
  /// A muted or frozen box takes a turn without its sessions, and then gets new ones.
  void reconnect(char name) {
    TestBox& box = boxes_[stepping = name];
    box.muted = box.frozen = false;
    for (const char other : running_)
      if (other != name) box.step(agent::PeerDown{id(other)});
    box.step(agent::Timer{agent::kTurnEnd});
    box.sent.clear();
    for (const char other : running_) {
      if (other == name || boxes_[other].muted) continue;
      box.step(agent::PeerUp{id(other)});
      boxes_[other].step(agent::PeerUp{id(name)});
    }
  }
  void cut(char one, char other) {
    cuts_.insert({{one, other}, {other, one}});
    boxes_[one].step(agent::PeerDown{id(other)});
    boxes_[other].step(agent::PeerDown{id(one)});
  }
  void kill(std::string_view names) {
    for (const char name : names) {
      mute(name);
      running_.erase(name);
      TestBox::Disk disk = std::move(boxes_[name].disk);
      boxes_.erase(name);
      boxes_[name].disk = std::move(disk);
    }
  }
  /// A planned exit.
  void stop(char name) {
    boxes_[name].supervisor->shut_down({});
    until([&] { return boxes_[name].supervisor->may_exit(); });
    kill({&name, 1});
  }
  void wipe(std::string_view names) {
    kill(names);
    for (const char name : names) boxes_.erase(name);
  }

  void run(int ms) {
    for (; ms > 0; ms -= 10) {
      if (begin_round) begin_round();
      for (const char name : running_) {
        TestBox& box = boxes_[stepping = name];
        box.time += std::chrono::milliseconds(10);
        box.sync();
        if (!box.frozen) box.step(agent::Timer{agent::kTurnEnd});
      }
      deliver();
    }
  }
  void until(const std::function<bool()>& holds, int line = __builtin_LINE()) {
    for (int rounds = 0; !holds(); ++rounds, run(10)) require(rounds < 3000, "no progress", line);
  }

  Pending begin(char at, const std::string& request, const std::string& agent = "x",
                base::Duration timeout = std::chrono::seconds(5)) {
    Pending result = std::make_shared<Pending::element_type>();
    cluster::Calls& calls = boxes_[at].supervisor->calls();
    calls.call(calls.connect(
                   agent, [result](cluster::Result done) { *result = std::move(done); }, timeout),
               request);
    return result;
  }
  /// The reply, or the outcome and the cause.
  std::string await(const Pending& pending) {
    until([&] { return pending->has_value(); });
    const auto& [outcome, text] = **pending;
    if (outcome == cluster::Outcome::Replied) return text;
    return (outcome == cluster::Outcome::Unknown ? "unknown: " : "not executed: ") + text;
  }
  std::string call(char at, const std::string& request, const std::string& agent = "x") {
    return await(begin(at, request, agent));
  }

  /// Repeats a request to the controller until it has taken effect.
  void operate(const std::function<cluster::Supervisor::Refusal(cluster::Supervisor&,
                                                                std::uint64_t token)>& request) {
    const std::uint64_t token = ++starts_;
    until([&] {
      for (const char name : running_)
        for (const std::string& why : request(*boxes_[name].supervisor, token))
          throw std::invalid_argument(why);
      return layout(*running_.begin()).token == token;
    });
  }
  void apply() {
    operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.apply(spec, box.layout().version, false, token, false);
    });
  }
  void settle() {
    until([&] { return !layout(*running_.begin()).change; });
    run(1000);
  }

 private:
  static base::NodeId id(char name) { return {static_cast<std::uint16_t>(name - 'a')}; }

  cluster::ClockValues read_clocks(char name) {
    const cluster::ClockValues error = clock_errors[name];
    return {boxes_[name].time.time_since_epoch() + error.monotonic,
            kEpoch + now_.time_since_epoch() + error.wall};
  }

  void deliver() {
    now_ += std::chrono::milliseconds(10);
    for (const char from : running_)
      for (agent::Send& send : boxes_[from].transmit()) {
        const auto to = static_cast<char>('a' + std::get<agent::Address>(send.to).node.value);
        if (!running_.contains(to)) continue;
        if (edit) edit(to, send.contents);
        in_flight_.emplace(now_ + boxes_[from].delay + boxes_[to].delay,
                           std::tuple(from, to, std::move(send.contents)));
      }
    while (!in_flight_.empty() && in_flight_.begin()->first <= now_) {
      const auto [from, to, text] = std::move(in_flight_.extract(in_flight_.begin()).mapped());
      if (running_.contains(from) && running_.contains(to) && !boxes_[from].muted &&
          !boxes_[to].muted && !cuts_.contains({from, to}))
        boxes_[stepping = to].step(agent::Message{id(from), text});
    }
  }

  std::map<char, TestBox> boxes_;
  std::set<std::pair<char, char>> cuts_;
  std::multimap<base::Time, std::tuple<char, char, std::string>> in_flight_;
  base::Time now_{};
  std::set<char> running_;
  std::uint64_t starts_ = 0;
};

}  // namespace ovid::test
