#include "agents/entities/images.hpp"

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
  /// Decodes both images with code that cannot read these arguments.
  DecodingReport decode_rejecting(StoredArguments::Use use, const std::string& json) const {
    ScriptedApplication code;
    code.check_arguments = [&](const StoredArguments& given) {
      return given.name.empty() || (given.use == use && given.json == json) ? "no\nway" : "";
    };
    return decode_images({image_of(true), image_of(false)}, code);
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
  EXPECT_EQ(decode_images({image_of(true)}, *shard.application).objection, "");
  shard.application->on_act([](Outcome& outcome) {
    outcome.timers = {{"ring", "[]", std::chrono::seconds(1)}};
    outcome.sends = {{{"Box", "b"}, "gone", "[]"}};
    outcome.tasks = {{"gone", "[]"}, {"work", "[]", {}, Continuation{"gone", "[]"}}};
  });
  shard.request("Box/a/act");
  EXPECT_EQ(
      decode_images({image_of(true)}, *shard.application).objection,
      "this code cannot read 4 of the entities, timers, sends and tasks, such as Box/a: its "
      "pending work needs a method that is stored as ring; and Box/b: its pending work needs "
      "a method that is stored as gone; and Box/a: it waits for a task that is stored as gone");
}

TEST_F(EntityImages, ADryRunDecodesTheArgumentsOfEachKindOfPendingWork) {
  shard.application->on_act([](Outcome& outcome) {
    outcome.timers = {{"take", "[1]", std::chrono::seconds(1)}};
    outcome.sends = {{{"Box", "b"}, "take", "[2]"}};
    outcome.tasks = {{"work", "[3]", Continuation{"take", "[4]"}, Continuation{"act", "[5]"}}};
  });
  shard.request("Box/a/act");
  const auto error_if = [&](StoredArguments::Use use, const std::string& json) {
    const DecodingReport report = decode_rejecting(use, json);
    EXPECT_TRUE(report.warnings.empty());
    return report.objection;
  };
  const auto one = [](const std::string& entity, const std::string& what) {
    return fmt::format(
        "this code cannot read 1 of the entities, timers, sends and tasks, such as {}: the stored "
        "arguments of its {} do not fit: no\\nway",
        entity, what);
  };
  using Use = StoredArguments::Use;
  EXPECT_EQ(error_if(Use::Method, "[4]"), "");
  EXPECT_EQ(error_if(Use::Method, "[1]"), one("Box/a", "method take"));
  EXPECT_EQ(error_if(Use::Method, "[2]"), one("Box/b", "method take"));
  EXPECT_EQ(error_if(Use::Task, "[3]"), one("Box/a", "task work"));
  EXPECT_EQ(error_if(Use::Continuation, "[4]"), one("Box/a", "method take"));
  EXPECT_EQ(error_if(Use::Continuation, "[5]"), one("Box/a", "method act"));

  shard.application->on_act([](Outcome& outcome) { outcome.deletes = true; });
  shard.request("Box/a/act");
  EXPECT_EQ(error_if(Use::Continuation, "[4]"), "") << "a deleted entity gets no result";
  EXPECT_EQ(error_if(Use::Task, "[3]"), one("Box/a", "task work"));
}

TEST_F(EntityImages, ADryRunWarnsOfAParkedEventAndObjectsToASendBehindIt) {
  shard.application->throws_in("take");
  send();
  send();
  deliver_all();
  const DecodingReport parked = decode_rejecting(StoredArguments::Use::Method, "[1]");
  EXPECT_EQ(parked.objection, "");
  EXPECT_EQ(parked.warnings, std::vector<std::string>{
                                 "this code cannot read 1 of the parked events, such as Box/b: "
                                 "the stored arguments of its method take do not fit: no\\nway"});
  EXPECT_NE(decode_rejecting(StoredArguments::Use::Method, "[2]").objection, "");
}

TEST_F(EntityImages, ADryRunSaysThatTheCodeCannotCheckArguments) {
  EXPECT_TRUE(decode_images({image_of(true)}, *shard.application).warnings.empty());
  send();
  const DecodingReport report = decode_images({image_of(true)}, *shard.application);
  EXPECT_EQ(report.objection, "");
  ASSERT_EQ(report.warnings.size(), 1U);
  EXPECT_NE(report.warnings[0].find("were not checked"), std::string::npos);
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
