#pragma once
// Processes of Lab 1 whose messages are on their way until a test delivers them, so that a test
// fixes every order that it is about. Each has one master.

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "labs/three_phase_commit/process.hpp"
#include "ovid/agent/recorder.hpp"

namespace ovid::test {

class Grid {
 public:
  /// They are not started yet.
  explicit Grid(int nodes) : nodes_(nodes) {}

  /// Starts the process, with what its store has. It looks for others until look() or until all are
  /// there. Its master connects at once.
  void start(int id) {
    Node& node = at(id);
    ++node.life;
    node.up.clear();
    node.process = std::make_unique<three_phase_commit::Process>();
    const std::vector<std::string_view> appended(node.appended.begin(), node.appended.end());
    const agent::Recovered recovered{node.checkpoint, appended};
    step(id, agent::Start{agent::Address(node_id(id)), nodes_, recovered});
    step(id, agent::ClientCame{kMaster});
    for (const int peer : running()) {
      if (peer == id) continue;
      on_way_[{id, peer}].emplace_back(Up{node.life});
      on_way_[{peer, id}].emplace_back(Up{at(peer).life});
    }
  }
  /// Nobody else was found.
  void look(int id) { step(id, agent::Timer{{0}}); }
  /// What it has sent arrives; what is on its way to it does not.
  void kill(int id) {
    at(id).process.reset();
    for (int peer = 0; peer < nodes_; ++peer) {
      on_way_[{peer, id}].clear();
      if (at(peer).process) on_way_[{id, peer}].emplace_back(Down{});
    }
  }
  /// It dies before its last record is durable. So what it has said since then has never left.
  void kill_unsynced(int id) {
    for (int peer = 0; peer < nodes_; ++peer) on_way_[{id, peer}].clear();
    at(id).appended.pop_back();
    kill(id);
  }
  void kill_all() {
    for (const int id : running()) at(id).process.reset();
    on_way_.clear();
  }

  /// A line of its master.
  void say(int id, std::string_view line) { step(id, agent::Line{kMaster, line}); }
  /// What the masters have heard since the last call: `0: ack commit, 1: coordinator 1`.
  std::string heard() { return std::exchange(heard_, {}); }
  /// The answer to a get.
  std::string get(int id, const std::string& song) {
    const std::string before = heard();
    say(id, "get " + song);
    return std::exchange(heard_, before);
  }

  bool waits(int from, int to) { return !on_way_[{from, to}].empty(); }
  /// The next message, or the news that the sender is up or down. Returns it as a text.
  std::string deliver(int from, int to) {
    auto& way = on_way_[{from, to}];
    if (way.empty()) throw std::logic_error("nothing is on its way");
    const News news = std::move(way.front());
    way.pop_front();
    if (const auto* text = std::get_if<std::string>(&news)) {
      step(to, agent::Message{agent::Address(node_id(from)), *text});
      return *text;
    }
    if (const auto* up = std::get_if<Up>(&news)) {
      at(to).up[from] = up->life;
      step(to, agent::PeerUp{node_id(from)});
      return "up";
    }
    at(to).up.erase(from);
    step(to, agent::PeerDown{node_id(from), at(from).process ? base::EndCause::NewIncarnation
                                                             : base::EndCause::Refused});
    return "down";
  }
  /// Everything that is on its way between these, up to and including the first message that begins
  /// so.
  void deliver_until(std::string_view beginning, int from, int to) {
    while (!deliver(from, to).starts_with(beginning)) continue;
  }
  /// Everything, until nothing is on its way; but nothing between these two.
  void settle(std::set<int> apart = {}) {
    for (bool more = true; more;) {
      more = false;
      for (const int from : all())
        for (const int to : all())
          if (at(to).process && !on_way_[{from, to}].empty() &&
              (from == to || !apart.contains(from) || !apart.contains(to))) {
            deliver(from, to);
            more = true;
          }
    }
  }
  /// All start at the same time.
  void start_all() {
    for (const int id : all()) start(id);
    settle();
  }

  std::set<int> running() {
    std::set<int> ids;
    for (const int id : all())
      if (at(id).process) ids.insert(id);
    return ids;
  }
  /// What it has written since its last checkpoint.
  const std::vector<std::string>& log(int id) { return at(id).appended; }

 private:
  static constexpr base::ClientId kMaster{1};
  struct Up {
    int life;
  };
  struct Down {};
  using News = std::variant<std::string, Up, Down>;
  struct Node {
    std::unique_ptr<three_phase_commit::Process> process;
    int life = 0;
    std::map<int, int> up;  // the lives of the others, as it knows
    std::optional<std::string> checkpoint;
    std::vector<std::string> appended;
  };

  static base::NodeId node_id(int id) { return {static_cast<std::uint16_t>(id)}; }
  Node& at(int id) { return all_[id]; }
  std::vector<int> all() const {
    std::vector<int> ids;
    for (int id = 0; id < nodes_; ++id) ids.push_back(id);
    return ids;
  }

  void step(int id, const agent::Event& event) {
    if (!at(id).process) return;
    agent::Recorder done;
    at(id).process->step(event, done);
    std::vector<agent::Effect> effects = done.take();
    std::size_t to_itself = 0;
    for (const agent::Effect& each : effects) {
      const auto* send = std::get_if<agent::Send>(&each);
      if (send && send->to == agent::Destination(agent::Address(node_id(id))))
        to_itself += send->contents.size();
      const auto* checkpoint = std::get_if<agent::Checkpoint>(&each);
      if (to_itself > agent::kLocalBytesMax ||
          (checkpoint && checkpoint->value.size() > agent::kValueBytesMax))
        throw std::length_error("the process exceeds a limit of its node");
    }
    for (const agent::Effect& each : effects)
      if (const auto* crash = std::get_if<agent::CrashNode>(&each)) {
        if (crash->how == agent::Crash::AtOnce) return kill(id);
        break;
      }
    for (const agent::Effect& each : effects) {
      if (std::holds_alternative<agent::CrashNode>(each)) return kill(id);
      perform(id, each);
    }
  }

  /// A message for an earlier life is lost.
  void put_on_way(int from, int to, const std::string& contents) {
    const auto known = at(from).up.find(to);
    if (from == to || (known != at(from).up.end() && known->second == at(to).life))
      on_way_[{from, to}].emplace_back(contents);
  }

  void perform(int id, const agent::Effect& effect) {
    if (const auto* send = std::get_if<agent::Send>(&effect)) {
      if (const auto* to = std::get_if<agent::Address>(&send->to)) {
        put_on_way(id, to->node.value, send->contents);
      } else {
        for (const auto& [peer, life] : at(id).up) put_on_way(id, peer, send->contents);
      }
    } else if (const auto* reply = std::get_if<agent::Reply>(&effect)) {
      heard_ += (heard_.empty() ? "" : ", ") + std::to_string(id) + ": " +
                reply->text.substr(0, reply->text.size() - 1);
    } else if (const auto* append = std::get_if<agent::Append>(&effect)) {
      at(id).appended.push_back(append->value);
    } else if (const auto* checkpoint = std::get_if<agent::Checkpoint>(&effect)) {
      at(id).checkpoint = checkpoint->value;
      at(id).appended.clear();
    }
  }

  const int nodes_;
  std::map<int, Node> all_;
  std::map<std::pair<int, int>, std::deque<News>> on_way_;
  std::string heard_;
};

}  // namespace ovid::test
