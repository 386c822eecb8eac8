#include "entities/images.hpp"

#include <chrono>
#include <string>
#include <vector>

#include "test_shard.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

/// Box/a sends to Box/b. Their images can be taken at different moments.
class EntityImages : public testing::Test {
 protected:
  void send() {
    const std::string arguments = "[" + std::to_string(++sent_) + "]";
    shard.application->on_act([=](Outcome& outcome) {
      outcome.sends = {{{"Box", "b"}, "take", arguments}};
    });
    shard.request("Box/a/act");
  }
  void deliver_all() {
    const table::Table before = shard.stored;
    before.scan(prefix_of(Space::Outbox), {}, [&](table::Table::Entry entry) {
      EXPECT_EQ(shard.request(Deliver{partition_of("b"), {entry.value}}), "ok 1");
      shard.request(Acknowledge{partition_of("a"), {sequence_in(entry.key)}});
      return true;
    });
  }
  cluster::Image image_of(bool is_sender) const {
    const std::uint16_t slot = slot_of(partition_of("a"));
    const cluster::SlotSet sender{{slot, static_cast<std::uint16_t>(slot + 1)}};
    return {.slots = is_sender ? sender : cluster::without(cluster::SlotSet(1), sender),
            .values = shard.stored.pages(),
            .time = {std::chrono::hours(1000) + shard.elapsed, shard.elapsed}};
  }
  static std::string objection(const std::vector<cluster::Image>& images) {
    LaneAudit audit;
    audit.add(images);
    return audit.objection();
  }
  /// Repairs the images and runs the shard on them. Returns the warnings.
  std::vector<std::string> salvage(std::vector<cluster::Image> images) {
    std::vector<std::string> warnings = repair_images(images);
    EXPECT_EQ(objection(images), "");
    shard.stored = {};
    for (const cluster::Image& image : images)
      for (const agent::SlotRange slots : image.slots)
        for (const base::Bytes& page : table::Table(image.values).export_slots(slots))
          shard.stored.merge(page.view());
    shard.start();
    return warnings;
  }
  static std::vector<std::string> lane(const std::string& what) {
    return {fmt::format("from partition {} to {}: {}", partition_of("a"), partition_of("b"), what)};
  }

  TestShard shard;

 private:
  int sent_ = 0;
};

TEST_F(EntityImages, FitTogetherWhileTheSenderHasAllThatIsNotReceived) {
  const cluster::Image receiver = image_of(false);
  send();
  const cluster::Image sender = image_of(true);
  EXPECT_EQ(objection({sender, receiver}), "");
  deliver_all();
  EXPECT_EQ(objection({sender, image_of(false)}), "");
}

TEST_F(EntityImages, ASalvageReportsTheSendsThatAnEarlierReceiverLacks) {
  const cluster::Image receiver = image_of(false);
  send();
  deliver_all();
  send();
  EXPECT_EQ(objection({image_of(true), receiver}),
            "the shards do not fit together: 1 send would be lost, and 0 could be repeated");
  EXPECT_EQ(salvage({image_of(true), receiver}), lane("1 send lost"));
  deliver_all();
  EXPECT_EQ(shard.state("b"), "take[2];");
}

TEST_F(EntityImages, AnEarlierSenderContinuesAfterWhatWasReceived) {
  const cluster::Image sender = image_of(true);
  send();
  deliver_all();
  EXPECT_EQ(salvage({sender, image_of(false)}), lane("1 send possibly repeated"));
  send();
  deliver_all();
  EXPECT_EQ(shard.state("b"), "take[1];take[2];");
}

TEST_F(EntityImages, ASendThatIsMissingFromTheOutboxBlocksNoLaterOne) {
  for (int i = 0; i < 3; ++i) send();
  shard.stored.put(outbox_key(partition_of("a"), 2), std::nullopt);
  EXPECT_EQ(salvage({image_of(true), image_of(false)}), lane("1 send lost"));
  send();
  deliver_all();
  EXPECT_EQ(shard.state("b"), "take[1];take[3];take[4];");
}

TEST_F(EntityImages, ADryRunNamesTheMethodsThatPendingWorkNeeds) {
  send();
  EXPECT_EQ(decoding_objection({image_of(true)}, *shard.application), "");
  shard.application->on_act([](Outcome& outcome) {
    outcome.timers = {{"ring", "[]", std::chrono::seconds(1)}};
    outcome.sends = {{{"Box", "b"}, "gone", "[]"}};
    outcome.tasks = {{"gone", "[]"}, {"work", "[]", {}, Continuation{"gone", "[]"}}};
  });
  shard.request("Box/a/act");
  EXPECT_EQ(decoding_objection({image_of(true)}, *shard.application),
            "this code cannot read 4 of the entities, timers, sends and tasks, such as Box/a: its "
            "pending work needs a method that is stored as ring");
}

TEST_F(EntityImages, ATimerSurvivesTheLossOfItsIndexAndItsClock) {
  using namespace std::chrono_literals;
  const std::string header = prefix_of(Space::Header, partition_of("a"));
  shard.stored.put(header, cluster::encode(PartitionHeader{.clock_offset = 500h}));
  shard.application->on_act([](Outcome& outcome) { outcome.timers = {{"ring", "[]", 10s}}; });
  shard.request("Box/a/act");
  shard.stored.put(header, std::nullopt);
  shard.stored.put(std::string(shard.stored.first(prefix_of(Space::TimerIndex))->key),
                   std::nullopt);
  EXPECT_TRUE(salvage({image_of(true), image_of(false)}).empty());
  shard.advance(9s);
  EXPECT_EQ(shard.state("a"), "act;");
  shard.advance(2s);
  EXPECT_EQ(shard.state("a"), "act;ring[];");
}

}  // namespace
}  // namespace ovid::entities
