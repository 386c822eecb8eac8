#include "harness/checkers/explorer_model.hpp"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "cluster/layout/codec.hpp"

namespace ovid::harness {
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

}  // namespace
}  // namespace ovid::harness
