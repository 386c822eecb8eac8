#include "verify/sim/service/checkers/explorer_model.hpp"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::service_sim {
namespace {

/// Returns the violation after a call with this outcome, if the host has stored only the state 1.
std::string disagreement_after(const entities::Outcome& outcome) {
  const entities::EntityId entity{"Box", "a"};
  EntityModel::Step step{.table = table::Table(), .version = 1};
  step.table.put(prefix_of(entities::Space::Entity, entity),
                 cluster::encode(entities::StoredState{1, "1"}));
  step.observations.push_back({.message = {{.entity = entity}}, .outcome = outcome});
  try {
    ExplorerModel().follow(step, EntityModel({}, {}));
  } catch (const EntityModel::Violation& violation) {
    return violation.what();
  }
  return {};
}

TEST(ExplorerModel, EachDisagreementWithTheHostIsAViolation) {
  const auto has = [](const std::string& explorer, const std::string& host) {
    return "the explorer disagrees with the host: it has " + explorer + ", where the host has " +
           host;
  };
  const std::string stored = "the state 1 of Box/a, from version 1";
  EXPECT_EQ(disagreement_after({.state = "1"}), "");
  EXPECT_EQ(disagreement_after({.state = "2"}),
            has("the state 2 of Box/a, from version 1", stored));
  EXPECT_EQ(disagreement_after({.deletes = true}), has("nothing more", stored));
  EXPECT_EQ(disagreement_after({.state = "1", .sends = {{{"Box", "b"}, "take", "[]"}}}),
            has("the send take[] from Box/a to Box/b", "nothing more"));
  EXPECT_EQ(disagreement_after({.state = "1", .timers = {{"ring", "[]", std::chrono::seconds(1)}}}),
            has("the timer ring[] of Box/a", "nothing more"));
  EXPECT_EQ(disagreement_after({.state = "1", .tasks = {{"work", "[]"}}}),
            has("the task work[] of Box/a", "nothing more"));
}

/// Box/a has set the timers `early` and `late`, of 1 s and 2 s. Returns the violation if `late`
/// then fires, while the host gives `early` this deadline.
std::string verdict_on_overtaking(std::chrono::seconds hosted_deadline) {
  using std::chrono::seconds;
  const entities::EntityId entity{"Box", "a"};
  EntityModel::Step step{.table = table::Table(), .version = 1};
  step.table.put(prefix_of(entities::Space::Entity, entity),
                 cluster::encode(entities::StoredState{1, "1"}));
  step.table.put(entities::timer_key(entity, "early", "[]"),
                 cluster::encode(entities::StoredTimer{hosted_deadline}));
  step.observations = {
      {.message = {{.entity = entity}},
       .outcome = {.state = "1",
                   .timers = {{"early", "[]", seconds(1)}, {"late", "[]", seconds(2)}}},
       .now = seconds(0)},
      {.message = {{entities::Event::Cause::Timer, entity, "late", "[]"}},
       .outcome = {.state = "1"},
       .now = seconds(2)}};
  try {
    ExplorerModel().follow(step, EntityModel({}, {}));
  } catch (const EntityModel::Violation& violation) {
    return violation.what();
  }
  return {};
}

TEST(ExplorerModel, OnlyATimerThatWaitsForCapacityMayBeOvertaken) {
  EXPECT_EQ(verdict_on_overtaking(std::chrono::seconds(1)),
            "the timer Box/a late() has fired before Box/a early(), which was due earlier");
  EXPECT_EQ(verdict_on_overtaking(std::chrono::seconds(3)), "");
}

TEST(ExplorerModel, AWorkflowIsKeptForItsRetention) {
  const auto forget_at = [](int second) {
    const entities::EntityId entity{"Flow", "a"};
    EntityModel::Step step{.table = table::Table(), .version = 1};
    step.observations = {
        {.message = {{.entity = entity}},
         .outcome = {.state = "1",
                     .timers = {{entities::kForgetMethod, "[]", std::chrono::seconds(5)}},
                     .awaited = ""},
         .now = std::chrono::seconds(0)},
        {.message = {{entities::Event::Cause::Timer, entity, entities::kForgetMethod, "[]"}},
         .outcome = {.deletes = true},
         .now = std::chrono::seconds(second)}};
    ExplorerModel().follow(step, EntityModel({}, {}));
  };
  EXPECT_THROW(forget_at(4), EntityModel::Violation);
  EXPECT_NO_THROW(forget_at(5));
}

}  // namespace
}  // namespace ovid::service_sim
