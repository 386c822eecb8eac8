// A user's program for release 04cb7be6. It must build and work unchanged with every later release.
// It uses what that release added to 4413bac, and initializes aggregates by position.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <ovid/agent/describe.hpp>
#include <ovid/agent/explore.hpp>
#include <ovid/agent/liveness.hpp>
#include <ovid/agent/peers.hpp>
#include <ovid/agent/recorder.hpp>
#include <ovid/app/program.hpp>

namespace {

namespace agent = ovid::agent;
namespace app = ovid::app;
namespace base = ovid::base;
namespace config = ovid::config;

/// Named counters that store the time of each increment. The requests are "add NAME", "get NAME"
/// and "when NAME", which returns the Unix time of the last increment in seconds.
class Counters final : public agent::PeerAgent, public agent::Shardable {
 public:
  using PeerAgent::PeerAgent;
  bool needs_store() const override { return true; }

  base::Rope export_slots(agent::SlotRange slots) const override {
    return base::Rope{base::Bytes::of(text(slots))};
  }
  void import_piece(std::string_view piece, agent::Effects& out) override {
    import_shifted(piece, {}, out);
  }
  void import_shifted(std::string_view piece, base::Duration shift, agent::Effects& out) override {
    load(piece, shift);
    out.checkpoint(text({}));
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& out) override {
    std::erase_if(times_,
                  [&](const auto& each) { return slots.contains(agent::hash_slot(each.first)); });
    out.checkpoint(text({}));
  }

 private:
  void on_start(const agent::Recovered& saved) override { load(saved.checkpoint.value_or(""), {}); }
  void on_message(const agent::Peer& sender, std::string_view contents) override {
    std::string verb;
    std::string name;
    std::istringstream(std::string(contents)) >> verb >> name;
    if (verb == "add") {
      times_[name].push_back(effects().step_time());
      effects().checkpoint(text({}));
    }
    const auto found = times_.find(name);
    if (found == times_.end()) return send(sender, "0");
    send(sender, verb == "when"
                     ? std::to_string(found->second.back().unix_time / std::chrono::seconds(1))
                     : std::to_string(found->second.size()));
  }
  std::string text(agent::SlotRange slots) const {
    std::ostringstream lines;
    lines << '\n';
    for (const auto& [name, times] : times_)
      for (const agent::StepTime& each : times)
        if (slots.contains(agent::hash_slot(name)))
          lines << name << ' ' << each.unix_time.count() << ' ' << each.elapsed.count() << '\n';
    return lines.str();
  }
  void load(std::string_view piece, base::Duration shift) {
    std::istringstream words{std::string(piece)};
    std::string name;
    for (std::int64_t unix_time = 0, elapsed = 0; words >> name >> unix_time >> elapsed;)
      times_[name].push_back({base::Duration(unix_time), base::Duration(elapsed) + shift});
  }

  std::map<std::string, std::vector<agent::StepTime>> times_;
};

/// A grow-only counter. The call "add" increments it, and every call returns the known total.
/// With `bug`, a late message can overwrite a newer count.
class Member final : public agent::PeerAgent, public agent::Describing, public agent::Comparable {
 public:
  explicit Member(const config::Attributes& attributes)
      : PeerAgent(attributes),
        has_bug_(attributes.flag("bug")),
        period_(std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(
            std::stod(attributes.text("period")) * std::stod(attributes.texts("scales").at(0))))),
        counts_(instances().size()) {}
  bool needs_store() const override { return true; }

  std::string describe_message(std::string_view contents) const override {
    return "<" + std::string(contents) + ">";
  }
  std::string describe_timer(agent::TimerId /*timer*/) const override { return "gossip"; }
  Fields describe_fields() const override { return {{"counts", text()}}; }
  /// Messages are held for a peer that was never reached, so that is part of the state.
  std::string comparable_state() const override {
    std::string state = text();
    for (const agent::Peer& peer : reached_) state += ' ' + peer.name();
    return state;
  }

 private:
  void on_start(const agent::Recovered& saved) override {
    std::istringstream words{std::string(saved.checkpoint.value_or(""))};
    std::string saved_total;
    words >> saved_total;
    for (int& count : counts_) words >> count;
    effects().timer({}, period_, period_);
  }
  void on_timer(agent::TimerId timer) override {
    send(peers(), std::to_string(count_of(instance(id()))));
    effects().timer(timer, period_, period_);
  }
  void on_reach(const agent::Peer& peer, bool is_reachable) override {
    if (is_reachable) reached_.insert(peer);
  }
  void on_message(const agent::Peer& sender, std::string_view contents) override {
    const std::string before = text();
    if (sender.is_call()) {
      if (contents == "add") broadcast(std::to_string(++count_of(instance(id()))));
      send(sender, std::to_string(total()));
    } else if (sender.id != id()) {
      const int count = std::stoi(std::string(contents));
      count_of(sender) = has_bug_ ? count : std::max(count, count_of(sender));
    }
    if (text() != before) effects().checkpoint(text());
  }
  /// The total, and then the count of each instance.
  std::string text() const {
    std::string words = std::to_string(total());
    for (const int count : counts_) words += ' ' + std::to_string(count);
    return words;
  }
  int& count_of(const agent::Peer& peer) {
    return counts_.at(static_cast<std::size_t>(peer.id - 1));
  }
  int total() const {
    int sum = 0;
    for (const int count : counts_) sum += count;
    return sum;
  }

  bool has_bug_;
  base::Duration period_;
  std::vector<int> counts_;
  std::set<agent::Peer> reached_;
};

class Totals final : public agent::Promises,
                     public agent::Liveness,
                     public agent::Comparable,
                     public agent::SearchConditions {
 public:
  void turn_of(std::uint16_t member) override { member_ = member; }
  void event(const agent::Event& event) override {
    const auto* start = std::get_if<agent::Start>(&event);
    if (start == nullptr) return;
    totals_[member_] = std::stoi(std::string(start->recovered->checkpoint.value_or("0")));
  }
  void effect(const agent::Effect& effect) override {
    const auto* saved = std::get_if<agent::Checkpoint>(&effect);
    if (saved == nullptr) return;
    if (std::stoi(saved->value) < totals_[member_]) broken("a total has decreased");
    totals_[member_] = std::stoi(saved->value);
  }
  void stepped() override {}

  std::optional<std::string> eventually() override {
    for (const auto& [member, total] : totals_)
      if (total != highest()) return "the totals differ";
    return std::nullopt;
  }
  std::string liveness_names() const override { return "totals_converge"; }
  std::string comparable_state() const override {
    std::string state;
    for (const auto& [member, total] : totals_) state += std::to_string(total) + ' ';
    return state;
  }
  bool in_bounds() const override { return highest() <= 2; }
  std::map<std::string, bool> sometimes() const override { return {{"counts", highest() > 0}}; }

 private:
  int highest() const {
    int found = 0;
    for (const auto& [member, total] : totals_) found = std::max(found, total);
    return found;
  }

  std::uint16_t member_ = 0;
  std::map<std::uint16_t, int> totals_;
};

app::AgentKind counters_kind() {
  const auto scope = [](std::string_view message) {
    return agent::Scope{agent::SlotRange::of_key(message.substr(message.find(' ') + 1)),
                        agent::Split::Never, !message.starts_with("add ")};
  };
  return {
      config::AgentType{"counters", {}, {}, {}, true, "", {}, {}, {}},
      [](const config::Attributes& attributes) { return std::make_unique<Counters>(attributes); },
      false,
      {},
      "",
      false,
      false,
      {},
      {},
      {},
      agent::Traits{false, scope, {}, {}},
      {},
      nullptr,
      2,
      0};
}

app::AgentKind member_kind() {
  return {.type = {.name = "member",
                   .attributes = {{"bug", config::AttributeKind::Flag},
                                  {"period", config::AttributeKind::Real},
                                  {"scales", config::AttributeKind::Reals}}},
          .make = [](const auto& attributes) { return std::make_unique<Member>(attributes); },
          .promises = [](const auto&) { return std::make_unique<Totals>(); },
          .restless = true,
          .calls = [](const auto&) { return app::TerminalWorkload{[] { return "add"; }}; }};
}

/// What a user's unit tests rely on.
bool values_work() {
  const agent::StepTime time{std::chrono::seconds(2), std::chrono::seconds(1)};
  agent::Recorder recorder;
  recorder.set_time(time);
  const agent::Peer peer{"member", 2, {agent::kFirstPeerRoute}};
  const config::Gateway gateway{"api", "zmq", "kv", {}, {}, "", "", true, false};
  return recorder.step_time() == time && peer.name() == "member2" && !peer.is_call() &&
         agent::peers_in({}).empty() && agent::kHeldMessagesMax >= 16 && gateway.requires_keys() &&
         !gateway.splits_commands && config::Configuration{}.observer_keys.empty();
}

}  // namespace

int main(int argc, char** argv) {
  return values_work() ? app::program(argc, argv, {counters_kind(), member_kind()}) : 70;
}
