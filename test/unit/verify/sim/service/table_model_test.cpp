#include "verify/sim/service/checkers/table_model.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "agents/entities/table_messages.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "verify/sim/service/checkers/entity_model.hpp"

namespace ovid::service_sim {
namespace {

/// The test plays a host of Box/a, whose table `t` begins with the entry 1.
class ModelOfTables : public testing::Test {
 protected:
  ModelOfTables() {
    store(1, "0");
    EXPECT_EQ(violation_after({{"t", entities::stored_key(1), "0"}}, 1), "");
  }

  std::string key_of(int key) const {
    return prefix_of(entities::Space::Entry, box) +
           entities::entry_name("t", entities::stored_key(key));
  }
  void store(int key, const std::string& value, std::uint32_t version = 1) {
    table.put(written.emplace_back(key_of(key)),
              cluster::encode(entities::StoredEntry{version, value}));
  }
  /// The host stores this revision, or deletes the entity if it is 0.
  std::string violation_after(const std::vector<entities::TableChange>& changes,
                              std::uint64_t revision) try {
    const std::string key = prefix_of(entities::Space::Entity, box);
    table.put(key, cluster::encode(entities::StoredState{1, "{}", revision}));
    if (revision == 0) table.put(key, std::nullopt);
    const std::vector<std::string> keys = std::exchange(written, {});
    model.follow({.table = table,
                  .observations = {{.message = {{.entity = box}},
                                    .outcome = {.state = "{}",
                                                .deletes = revision == 0,
                                                .table_changes = changes}}},
                  .written = {keys.begin(), keys.end()},
                  .version = 1,
                  .inputs = inputs.empty() ? nullptr : &inputs});
    return {};
  } catch (const EntityModel::Violation& violation) {
    return violation.what();
  }
  void run_handler_on_table() {
    const entities::StoredState state{1, "{}"};
    inputs.insert(digest_of_input({.entity = box}, &state, sample_of(tables_of(table, box))));
  }

  const entities::EntityId box{"Box", "a"};
  table::Table table;
  std::vector<std::string> written;
  std::set<std::uint64_t> inputs;
  EntityModel model{{}, {}};
};

TEST_F(ModelOfTables, FindsAClearThatWasNotStored) {
  EXPECT_EQ(violation_after({{"t"}}, 2),
            "the entry t[1] of Box/a is 0 from version 1; expected: absent");
}

TEST_F(ModelOfTables, FindsTheEntriesOfADeletedEntity) {
  EXPECT_EQ(violation_after({}, 0),
            "the entry t[1] of Box/a is 0 from version 1; expected: absent");
}

TEST_F(ModelOfTables, FindsAWriteThatNoHandlerHasMade) {
  store(1, "0", 2);
  EXPECT_EQ(violation_after({}, 1),
            "the entry t[1] of Box/a is 0 from version 2; expected: 0 from version 1");
}

TEST_F(ModelOfTables, FindsALostEntry) {
  table.put(key_of(1), std::nullopt);
  EXPECT_TRUE(violation_after({}, 1).ends_with("have 0 entries; expected 1"));
}

TEST_F(ModelOfTables, FindsARevisionThatWasNotRaised) {
  store(1, "5");
  EXPECT_EQ(violation_after({{"t", entities::stored_key(1), "5"}}, 1),
            "the tables of Box/a have changed, but their revision has gone from 1 to 1");
}

TEST_F(ModelOfTables, FindsAHandlerThatWasShownEarlierEntries) {
  run_handler_on_table();
  store(1, "5");
  EXPECT_EQ(violation_after({{"t", entities::stored_key(1), "5"}}, 2), "");
  EXPECT_TRUE(violation_after({}, 2).ends_with("was shown a stale or wrong state or table"));
  run_handler_on_table();
  EXPECT_EQ(violation_after({}, 2), "");
}

}  // namespace
}  // namespace ovid::service_sim
