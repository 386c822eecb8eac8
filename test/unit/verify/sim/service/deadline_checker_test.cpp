#include "verify/sim/service/checkers/deadline_checker.hpp"

#include <chrono>

#include <gtest/gtest.h>

#include "agents/entities/workflows/workflow_text.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::service_sim {
namespace {

using namespace std::chrono_literals;

/// A stale step at 10 s has started a task and a retention of 60 s. The test's step is at 11 s.
class DeadlineChecker : public testing::Test {
 protected:
  DeadlineChecker() {
    model.tasks[1].open.entity = entity;
    model.tasks[1].is_provisional = true;
    model.timers[forget].provisional_delay = 60s;
    step.elapsed = 11s;
  }

  /// Returns the model after a step that leaves these records.
  EntityPartition follow(base::Duration since, base::Duration deadline) {
    step.table.put(task_key(entity, 1), cluster::encode(entities::TaskProgress{.since = since}));
    step.table.put(timer_key(entity, forget.method, "[]"),
                   cluster::encode(entities::StoredTimer{deadline}));
    EntityPartition after = model;
    follow_provisional_deadlines(step, entities::partition_of(entity.key), after);
    return after;
  }

  const entities::EntityId entity{"Trip", "a"};
  const entities::Event forget{entities::Event::Cause::Timer, entity, entities::kForgetMethod,
                               "[]"};
  EntityPartition model;
  EntityModel::Step step;
};

TEST_F(DeadlineChecker, TakesTheDeadlinesOfAStamp) {
  const EntityPartition after = follow(11s, 71s);
  EXPECT_EQ(after.tasks.at(1).progress.since, 11s);
  EXPECT_EQ(after.timers.at(forget).deadline, 71s);
}

TEST_F(DeadlineChecker, FindsADeadlineThatWouldEndEarly) {
  EXPECT_THROW(follow(11s - 1ns, 71s), EntityViolation);
  EXPECT_THROW(follow(11s, 71s - 1ns), EntityViolation);
  step.has_fresh_time = false;
  EXPECT_THROW(follow(11s, 71s), EntityViolation);
}

TEST_F(DeadlineChecker, LetsMarkedDeadlinesWait) {
  step.table.put(prefix_of(entities::Space::Provisional, entity),
                 cluster::encode(entities::ProvisionalDeadlines{1, 60s}));
  const EntityPartition after = follow(10s, 70s);
  EXPECT_TRUE(after.tasks.at(1).is_provisional);
  EXPECT_TRUE(after.timers.at(forget).provisional_delay);
}

TEST_F(DeadlineChecker, FindsARaceThatAStaleTimestampDecides) {
  step.before.put(timer_key(entity, entities::kTimeoutMethod, "[]"),
                  cluster::encode(entities::StoredTimer{1h}));
  step.observations = {{.message = {{entities::Event::Cause::Call, entity, "approve", "[]"}}}};
  EXPECT_NO_THROW(check_timeout_races(step));
  step.has_fresh_time = false;
  EXPECT_THROW(check_timeout_races(step), EntityViolation);
}

}  // namespace
}  // namespace ovid::service_sim
