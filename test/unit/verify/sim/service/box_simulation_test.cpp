// The simulator finds stores that break their word, and none in the one that comes with Ovid.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "agents/legacy_json/config/reader.hpp"
#include "agents/legacy_json/kvs/numbered_store.hpp"
#include "core/base/words.hpp"
#include "replication/config/registry.hpp"
#include "verify/sim/faults/schedule.hpp"
#include "verify/sim/service/campaign.hpp"

namespace ovid::app {
namespace {

using MadeAgent = std::unique_ptr<agent::Agent>;
using Done = std::vector<agent::Effect>;

/// A store, whose events and effects somebody tampers with.
class Tampered : public agent::Agent {
 public:
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    Collected collected;
    give(event, collected);
    for (agent::Effect& each : changed(std::move(collected.all)))
      agent::perform(std::move(each), effects);
  }

 protected:
  virtual void give(const agent::Event& event, agent::Effects& effects) {
    store_.step(event, effects);
  }
  virtual Done changed(Done done) = 0;

 private:
  class Collected final : public agent::AsValues {
   public:
    Done all;

   private:
    void done(agent::Effect effect) override { all.push_back(std::move(effect)); }
  };

  agents::NumberedStore store_;
};

bool keeps(const agent::Effect& effect) {
  return std::holds_alternative<agent::Append>(effect) ||
         std::holds_alternative<agent::Checkpoint>(effect);
}

/// Makes nothing durable.
class Forgetful final : public Tampered {
  Done changed(Done done) override {
    std::erase_if(done, keeps);
    return done;
  }
};

/// Answers before it makes anything durable.
class Hasty final : public Tampered {
  Done changed(Done done) override {
    std::stable_partition(done.begin(), done.end(),
                          [](const agent::Effect& each) { return !keeps(each); });
    return done;
  }
};

/// Takes every request for a new one, also one that is repeated.
class Repeating final : public Tampered {
  void give(const agent::Event& event, agent::Effects& effects) override {
    const auto* delivery = std::get_if<agent::Delivery>(&event);
    if (!delivery) return Tampered::give(event, effects);
    const auto [client, rest] = base::first_word(delivery->contents);
    const auto [number, request] = base::first_word(rest);
    asked_ = number;
    if (number == "0") return Tampered::give(event, effects);
    const std::string anew = fmt::format("{} {} {}", client, ++count_, request);
    Tampered::give(agent::Delivery{delivery->port, anew}, effects);
  }
  Done changed(Done done) override {
    for (agent::Effect& each : done)
      if (auto* answer = std::get_if<agent::Send>(&each))
        answer->contents = fmt::format("{} {}", asked_, base::first_word(answer->contents).second);
    return done;
  }

  std::string asked_;
  static inline std::uint64_t count_ = std::uint64_t{1} << 40;  // also rises across restarts
};

/// Three clients, each with somebody at a terminal, and a store, in four boxes.
config::Configuration grid_of(const AgentKinds& kinds) {
  std::string text = R"({"300": {"type": "kvs", "box": "127.0.0.1:5000", "routes": {)"
                     R"("1": {"1": 2}, "2": {"2": 2}, "3": {"3": 2}}})";
  for (int i = 1; i <= 3; ++i)
    text += fmt::format(
        R"(, "{0}": {{"type": "client", "box": "127.0.0.1:{1}", "attrs": {{"myid": {0}}}, )"
        R"("routes": {{"1": {{"10{0}": 1}}, "2": {{"300": 1}}}}}}, )"
        R"("10{0}": {{"type": "tty", "box": "127.0.0.1:{1}", "routes": {{"1": {{"{0}": 1}}}}}})",
        i, 5000 + i);
  const auto same = [](const std::string& host) { return std::optional(host); };
  return std::get<config::Configuration>(config::read(text + "}", types_of(kinds), same));
}

/// The first promise that breaks in so many runs with all faults, if `changed` takes the place of
/// the kind with its name.
std::optional<std::string> first_broken(const AgentKind& changed, std::uint64_t seeds) {
  const auto kinds = std::make_shared<AgentKinds>(kinds_of_ovid());
  for (AgentKind& each : *kinds)
    if (each.type.name == changed.type.name) each = changed;
  const auto grid = std::make_shared<const config::Configuration>(grid_of(*kinds));
  sim::CampaignOptions campaign;
  campaign.mode = sim::JsonMode();
  campaign.faults = std::get<sim::Faults>(sim::parse_faults("all,disk"));
  campaign.links = link::Config::for_grid({}, 4, 4);
  campaign.draw = true;
  campaign.broadcasts = false;
  harness::simulate({*grid}, *kinds, campaign);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    if (auto verdict = sim::run_seed(campaign, seed); verdict.violation)
      return fmt::format("seed {}: {}", seed, *verdict.violation);
  return std::nullopt;
}

template <typename Store>
AgentKind store() {
  AgentKind kind = kind_of_ovid("kvs");
  kind.make = [](const config::Attributes&) -> MadeAgent { return std::make_unique<Store>(); };
  return kind;
}

constexpr const char* kVerdict = "the client history is not linearizable";

TEST(BoxSimulation, TheStoreIsLinearizableUnderAllFaults) {
  EXPECT_EQ(first_broken(store<agents::NumberedStore>(), 300), std::nullopt);
}

TEST(BoxSimulation, FindsAStoreThatForgets) {
  EXPECT_NE(first_broken(store<Forgetful>(), 300).value_or("").find(kVerdict), std::string::npos);
}

TEST(BoxSimulation, FindsAStoreThatAnswersBeforeItIsDurable) {
  EXPECT_NE(first_broken(store<Hasty>(), 300).value_or("").find(kVerdict), std::string::npos);
}

TEST(BoxSimulation, FindsAStoreThatCarriesOutARequestTwice) {
  EXPECT_NE(first_broken(store<Repeating>(), 300).value_or("").find(kVerdict), std::string::npos);
}

/// Is broken when the third terminal has started.
class TwoStart final : public agent::Promises {
  void event(const agent::Event& event) override {
    if (std::holds_alternative<agent::Start>(event) && ++started_ == 3)
      broken("three have started");
  }
  void effect(const agent::Effect&) override {}
  void stepped() override {}

  int started_ = 0;
};

TEST(BoxSimulation, JudgesAllAgentsOfAKindTogether) {
  AgentKind terminal = kind_of_ovid("tty");
  terminal.promises = [](const config::Configuration&) { return std::make_unique<TwoStart>(); };
  EXPECT_NE(first_broken(terminal, 1).value_or("").find("three have started"), std::string::npos);
}

TEST(BoxSimulation, FindsReplicasThatNeverCommit) {
  AgentKinds kinds = kinds_of_ovid();
  for (AgentKind& each : kinds) each.type.check_wiring = nullptr;
  const char* const wrong_port = R"({
    "1": {"type": "paxos_replica", "box": "127.0.0.1:5001",
          "attrs": {"myid": 1, "replicas": [1], "clients": [7]},
          "routes": {"1": {"1": 5}, "7": {"7": 1}}},
    "7": {"type": "paxos_client", "box": "127.0.0.1:5007",
          "attrs": {"myid": 7, "replicas": [1], "mode": "script"}, "routes": {"1": {"1": 2}}}})";
  const auto same = [](const std::string& host) { return std::optional(host); };
  sim::CampaignOptions campaign;
  campaign.mode = sim::JsonMode();
  harness::simulate(
      {std::get<config::Configuration>(config::read(wrong_port, types_of(kinds), same))}, kinds,
      campaign);
  EXPECT_EQ(sim::run_seed(campaign, 1).violation, "request 0 of client 7 was never answered");
}

TEST(KindOfOvid, IsFoundByAnyOfItsNames) {
  EXPECT_EQ(kind_of_ovid("tty").type.name, "kvs_tty");
  EXPECT_THROW(kind_of_ovid("nobody"), std::invalid_argument);
}

}  // namespace
}  // namespace ovid::app
