// What the simulator does with the hooks of a user's kind in a service file.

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
#include "ovid/agent/liveness.hpp"
#include "verify/sim/service/checkers/progress_checker.hpp"
#include "verify/sim/shrinker.hpp"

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

/// Its liveness property holds once it has been asked `polls` times.
class Settles final : public agent::Promises, public agent::Liveness {
 public:
  explicit Settles(int polls) : polls_(polls) {}

 private:
  void event(const agent::Event&) override {}
  void effect(const agent::Effect&) override {}
  void stepped() override {}
  std::optional<std::string> eventually() override {
    return --polls_ == 0 ? std::nullopt : std::optional("unsettled");
  }

  int polls_;
};

class AllowsTwoCalls final : public agent::Promises {
  void event(const agent::Event& event) override {
    calls_ += std::holds_alternative<agent::Delivery>(event) ? 1 : 0;
  }
  void effect(const agent::Effect&) override {}
  void stepped() override {}
  void finish() override {
    if (calls_ > 2) broken("too many calls");
  }

  int calls_ = 0;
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

TEST_F(ServiceRunTest, ALivenessPropertyHasToHoldOnceAndInTime) {
  kind_.promises = [](const config::Configuration&) { return std::make_unique<Settles>(20); };
  EXPECT_EQ(sim::run_seed(options().campaign, 1).violation, std::nullopt);
  kind_.promises = [](const config::Configuration&) { return std::make_unique<Settles>(50); };
  EXPECT_EQ(sim::run_seed(options().campaign, 1).violation,
            "unsettled, long after the faults had stopped");
  EXPECT_EQ(run_scenario("t=1 crash a"), std::nullopt);
}

TEST_F(ServiceRunTest, AFailureShrinksToTheCallsThatItNeedsAndItsCaseRepeatsIt) {
  kind_.promises = [](const config::Configuration&) { return std::make_unique<AllowsTwoCalls>(); };
  sim::CampaignOptions campaign = options().campaign;
  ASSERT_GT(sim::run_seed(campaign, 1).coverage.usage.calls.size(), 3U);
  const sim::Reduction reduction = sim::shrink_service(campaign, 1).reduction;
  campaign.reduction = sim::parse_reduction(text_of(reduction)).value();
  EXPECT_EQ(campaign.reduction, reduction);
  const sim::Verdict verdict = sim::run_seed(campaign, 1);
  EXPECT_EQ(verdict.violation, "too many calls");
  EXPECT_EQ(verdict.coverage.usage.calls.size(), 3U);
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

TEST(ProgressTest, SmallBatchesLeaveTheClientsAKibibyteOfLogInFlight) {
  for (const std::size_t slots : {1U, 2U, 8U})
    for (const bool may_move_slots : {false, true}) {
      cluster::Tuning tuning{.chunk_bytes = 256, .pipeline_slots = slots};
      service_sim::shrink_batches(tuning, may_move_slots);
      EXPECT_LT(tuning.batch_bytes, tuning.chunk_bytes);
      EXPECT_GE(slots * tuning.batch_bytes, may_move_slots ? 2048U : 1024U);
    }
}

}  // namespace
}  // namespace ovid::app
