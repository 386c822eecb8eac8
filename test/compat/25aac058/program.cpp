// A user's program for release 25aac058. It must build and work unchanged with every later release.
// It uses what that release added to 04cb7be6, and initializes aggregates by position.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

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

/// Named counters that roll a die at each increment. The requests are "add NAME", "get NAME", and
/// "rolls NAME", which lists the values. The log holds inputs, so a replay must repeat each choice.
class Counters final : public agent::PeerAgent, public agent::Snapshotting {
 public:
  using PeerAgent::PeerAgent;
  bool needs_store() const override { return true; }

  base::Rope snapshot() const override {
    std::string lines = "\n";
    for (const auto& [name, values] : rolls_)
      lines.append(name).append(" ").append(values).append("\n");
    return base::Rope{base::Bytes::of(lines)};
  }
  std::size_t state_bytes() const override { return 16 * rolls_.size(); }

 private:
  void on_start(const agent::Recovered& saved) override {
    std::istringstream words{std::string(saved.checkpoint.value_or(""))};
    for (std::string name; words >> name;) words >> rolls_[name];
  }
  void on_message(const agent::Peer& sender, std::string_view contents) override {
    std::string verb;
    std::string name;
    std::istringstream(std::string(contents)) >> verb >> name;
    if (verb == "add") rolls_[name] += std::to_string(1 + effects().choose(6));
    const std::string values = rolls_.contains(name) ? rolls_.at(name) : "";
    send(sender, verb == "rolls" ? values : std::to_string(values.size()));
  }

  std::map<std::string, std::string> rolls_;
};

/// The first member asks the second for permission, and waits for it. With the bug "livelock", the
/// second may refuse any number of times. With "deadlock", the first keeps waiting for a peer that
/// has crashed. With "rival", both ask.
class Member final : public agent::PeerAgent, public agent::Comparable {
 public:
  explicit Member(const config::Attributes& attributes)
      : PeerAgent(attributes), bug_(attributes.text("bug")) {}

  bool is_waiting() const { return state_ == "waiting"; }
  bool may_wait_forever() const { return bug_ == "deadlock"; }
  std::string comparable_state() const override { return state_; }

 private:
  void on_start(const agent::Recovered& /*saved*/) override {
    if (id() == 1 || bug_ == "rival")
      effects().timer({}, std::chrono::seconds(1), std::chrono::seconds(1));
  }
  void on_timer(agent::TimerId /*timer*/) override {
    if (state_ != "idle") return;
    state_ = "waiting";
    send(peers(), "ask");
  }
  void on_reach(const agent::Peer& /*peer*/, bool is_reachable) override {
    if (!is_reachable && !may_wait_forever()) state_ = "done";
  }
  void on_message(const agent::Peer& sender, std::string_view contents) override {
    if (sender.is_call())
      send(sender, state_);
    else if (contents == "ask")
      send(sender, bug_ == "livelock" && effects().choose(2) == 1 ? "no" : "yes");
    else if (contents == "no")
      send(sender, "ask");
    else
      state_ = "done";
  }

  std::string bug_;
  std::string state_ = "idle";
};

class Checks final : public agent::Inspector,
                     public agent::Liveness,
                     public agent::Comparable,
                     public agent::SearchConditions {
 public:
  void check() override {
    for (const auto& [name, member] : agents<Member>())
      if (name != "member1" && member->is_waiting()) broken("the second member has asked");
  }

  std::optional<std::string> eventually() override {
    for (const auto& [name, member] : agents<Member>())
      if (member->is_waiting() && !member->may_wait_forever()) return name + " still waits";
    return std::nullopt;
  }
  std::string liveness_names() const override { return "proceeds"; }
  std::optional<bool> allows_further_calls() const override { return false; }

  std::map<std::string, agent::LeadsTo> leads_to() const override {
    bool waits = false;
    for (const auto& [name, member] : agents<Member>()) waits = waits || member->is_waiting();
    return {{"waits leads to rests", {waits, !waits}}};
  }
  void crashed_permanently(std::uint16_t /*agent*/) override { has_crashed_ = true; }
  std::map<std::string, bool> sometimes() const override { return {{"alone", has_crashed_}}; }
  std::string comparable_state() const override { return has_crashed_ ? "crashed" : ""; }

 private:
  bool has_crashed_ = false;
};

app::AgentKind counters_kind() {
  return {.type = {.name = "counters"},
          .make = [](const auto& attributes) { return std::make_unique<Counters>(attributes); },
          .traits = {.volatile_state = false},
          .version = 2};
}

app::AgentKind member_kind() {
  const auto calls = [](const app::WorkloadContext& /*context*/) {
    return app::TerminalWorkload{[] { return "get"; }, {"get"}, false, std::chrono::seconds(1)};
  };
  return {.type = {.name = "member", .attributes = {{"bug", config::AttributeKind::Text}}},
          .make = [](const auto& attributes) { return std::make_unique<Member>(attributes); },
          .promises = [](const auto&) { return std::make_unique<Checks>(); },
          .calls = calls};
}

/// What a user's unit tests rely on.
bool values_work() {
  agent::Recorder recorder;
  const config::Gateway gateway{"redis", "resp", "kv",  {},    {},   "password", "",
                                false,   false,  "crt", "key", "ca", {}};
  std::string files;
  for (const auto& [key, path] : config::kGatewayFiles) files += gateway.*path + ' ';
  const config::AgentPlan plan{"counters", 0, {}, {}, 0, "", "counters", {0}, 1, 1, 2};
  return recorder.choose(6) == 0 && files.starts_with("password crt key ca ") &&
         gateway.announce.empty() && plan.max_version == 2 &&
         agent::LeadsTo{true, false} != agent::LeadsTo{} &&
         Counters(config::Attributes{}).held_messages().empty();
}

}  // namespace

int main(int argc, char** argv) {
  return values_work() ? app::program(argc, argv, {counters_kind(), member_kind()}) : 70;
}
