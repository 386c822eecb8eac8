// What the harness does with the hooks of a user's kind in a service file.

#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include <gtest/gtest.h>
#include <unistd.h>

#include "app/commands/sim/sim_command.hpp"
#include "app/commands/sim/sim_setting.hpp"

namespace ovid::app {
namespace {

class Mirror final : public agent::Agent {
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* call = std::get_if<agent::Delivery>(&event))
      effects.send(agent::Route{{call->port.value}}, call->contents);
  }
};

class FailsAtTheEnd final : public agent::Promises {
  void event(const agent::Event&) override {}
  void effect(const agent::Effect&) override {}
  void stepped() override {}
  void finish() override { broken("the final check ran"); }
};

class ServiceRunTest : public testing::Test {
 protected:
  ServiceRunTest() {
    std::ofstream(file_) << "name = 'x'\nboxes.a = '127.0.0.1:5101'\nagents.m.type = 'mirror'\n";
    kind_.make = [this](const config::Attributes& attributes) {
      names_.insert(attributes.text("ovid.agent"));
      if (attributes.has("limit")) limits_.insert(attributes.number("limit"));
      return std::make_unique<Mirror>();
    };
  }
  ~ServiceRunTest() override { std::filesystem::remove(file_); }

  SimOptions options(bool draw = true) const {
    RawSim raw;
    raw.file = file_;
    raw.kinds = {kind_};
    raw.seconds = 4;
    raw.faults = "none";
    raw.draw = draw;
    return std::get<SimOptions>(sim_options_of(raw));
  }

  std::optional<std::string> run_scenario(const std::string& text) const {
    const SimOptions chosen = options();
    const auto setting = std::get<sim::Setting>(setting_of(chosen, text));
    sim::World world(setting.world, setting.actions);
    world.run(chosen.campaign.length);
    world.check_convergence();
    return world.violation();
  }

  const std::string file_ = testing::TempDir() + "mirror-" + std::to_string(getpid()) + ".toml";
  AgentKind kind_{.type = {.name = "mirror"}};
  std::set<std::string> names_;
  std::set<std::int64_t> limits_;
};

TEST_F(ServiceRunTest, EachSeedRandomizesTheFileUnlessNothingIsDrawn) {
  kind_.randomize = [](config::Configuration& grid, config::PhysicalId id,
                       const RandomBelow& random) {
    grid.agents.at(id).attributes.set("limit", static_cast<std::int64_t>(random(1'000'000)));
  };
  EXPECT_EQ(sim::run_seed(options(false).campaign, 1).violation, std::nullopt);
  EXPECT_TRUE(limits_.empty());
  for (const std::uint64_t seed : {1U, 2U, 3U, 3U})
    EXPECT_EQ(sim::run_seed(options().campaign, seed).violation, std::nullopt);
  EXPECT_EQ(limits_.size(), 3U);
}

TEST_F(ServiceRunTest, RunsTheAgentsThatRandomizeAdds) {
  kind_.randomize = [](config::Configuration& grid, config::PhysicalId id, const RandomBelow&) {
    grid.agents[{40}] = grid.agents.at(id);
    grid.agents[{41}].type = "mirror";
  };
  EXPECT_EQ(sim::run_seed(options().campaign, 1).violation, std::nullopt);
  EXPECT_EQ(names_, (std::set<std::string>{"m", "mirror-40", "mirror-41"}));
}

TEST_F(ServiceRunTest, AScenarioRunsTheFinalChecks) {
  kind_.promises = [](const config::Configuration&) { return std::make_unique<FailsAtTheEnd>(); };
  EXPECT_EQ(run_scenario("t=1 crash a for_ms=100"), "the final check ran");
  EXPECT_EQ(run_scenario("t=1 crash a"), "the final check ran");
}

TEST_F(ServiceRunTest, AScenarioRequiresRepliesOnlyIfItsFaultsEnd) {
  kind_.calls = [](const WorkloadContext& context) {
    return TerminalWorkload{context.unique, {"last"}, true};
  };
  EXPECT_EQ(run_scenario("t=3.9 crash a for_ms=500"), std::nullopt);
  kind_.make = kind_of_ovid("dummy").make;
  EXPECT_EQ(run_scenario("t=1 pause a"), std::nullopt);
  EXPECT_EQ(run_scenario("t=3.9 crash a for_ms=500"),
            "m does not answer \"last\" at box a, long after the faults had stopped");
}

}  // namespace
}  // namespace ovid::app
