// Runs `ovid backup` and `ovid restore` against the operator servers of a scripted grid.

#include "runtime/operator/restore.hpp"

#include "probe.hpp"
#include <gtest/gtest.h>

#include "runtime/operator/backup.hpp"
#include "runtime/operator/operator_server.hpp"

namespace ovid::app {
namespace {

/// Four boxes hold a store. Its backup has the value "saved" in each key, and the store "current".
class RestoredGrid final : public Transport {
 public:
  static constexpr std::string_view kBoxes = "abcd";
  static constexpr int kKeys = 16;

  explicit RestoredGrid(std::uint16_t shards = 4, std::uint16_t replicas = 1,
                        cluster::Levels levels = cluster::kLevels) {
    grid.place(kBoxes, replicas, shards);
    for (const char box : kBoxes) {
      grid.levels[box] = levels;
      start(box);
    }
    grid.run(1500);
    fill("saved");
    ImageAssembler file;
    const std::string error = run([&](OperatorSession& session, bool& has_ended) {
      back_up(session, "x",
              {[&](const auto&) { file = {}; },
               [&](std::string_view chunk) { EXPECT_TRUE(file.add(chunk)); },
               [&](const auto&) { has_ended = true; }});
    });
    EXPECT_EQ(error, "");
    source = {"x", test::kStore, file.images()};
    fill("current");
  }

  /// Returns the error of the command, if any.
  std::string restore() {
    return run([&](OperatorSession& session, bool& has_ended) {
      app::restore(session, {{source}, true}, [&](bool) { has_ended = true; });
    });
  }
  void restart(char box) {
    grid.kill({&box, 1});
    servers_.erase(box);
    start(box);
  }
  /// Returns the value that all keys have, or "mixed".
  std::string contents() {
    std::set<std::string> values;
    for (int key = 0; key < kKeys; ++key)
      values.insert(grid.call('a', "get key" + std::to_string(key)));
    return values.size() == 1 ? *values.begin() : "mixed";
  }
  /// Returns the boxes that have freed a transfer within this time.
  std::string wait(int seconds) {
    std::set<char> boxes;
    for (; seconds > 0; --seconds, grid.run(1000))
      for (auto& [box, server] : servers_)
        if (server.tick()) boxes.insert(box);
    return {boxes.begin(), boxes.end()};
  }

  test::ProbeGrid grid{test::kStore, false, ""};
  RestoredAgent source;
  char hidden = 0;  // The command cannot reach this box.
  std::function<void(const rpc::Command&)> before_request = [](const auto&) {};
  std::function<void()> after_round = [] {};
  std::multiset<char> uploads;  // has the box of each chunk; an image fits into one
  std::set<base::Time> captured_at;

 private:
  void start(char box) {
    grid.start({&box, 1});
    servers_.try_emplace(box, *grid[box].supervisor,
                         OperatorServer::Host{"s",
                                              {box},
                                              [this] { return now(); },
                                              [] { return OperatorServer::Condition(); },
                                              nullptr});
  }
  void fill(const std::string& value) {
    for (int key = 0; key < kKeys; ++key)
      EXPECT_EQ(grid.call('a', "put key" + std::to_string(key) + " " + value), "ok");
  }
  std::string run(const std::function<void(OperatorSession&, bool&)>& command) try {
    OperatorSession session(*this);
    bool has_ended = false;
    command(session, has_ended);
    // NOLINTNEXTLINE(bugprone-infinite-loop): A callback of the command sets has_ended.
    while (!has_ended) {
      test::require(now() < base::Time(std::chrono::minutes(5)), "the command does not end");
      grid.run(10);
      for (const rpc::Delivery& each : std::exchange(arrived_, {})) session.receive(each);
      session.tick();
      after_round();
    }
    return {};
  } catch (const base::CannotStart& error) {
    return error.what();
  }

  std::uint64_t send(const std::string& box, rpc::Command command, base::Duration) override {
    if (box[0] == hidden) {
      arrived_.push_back({.id = next(), .box = box, .error = "connection refused"});
      return arrived_.back().id;
    }
    before_request(command);
    if (std::holds_alternative<rpc::Upload>(command)) uploads.insert(box[0]);
    if (std::holds_alternative<rpc::BeginBackup>(command)) captured_at.insert(now());
    const std::uint64_t id = next();
    servers_.at(box[0]).handle(rpc::encode({"s", box, std::move(command)}),
                               {.respond = [this, id, box](const std::string& body) {
                                 arrived_.push_back({id, box, body});
                               }});
    return id;
  }
  std::uint64_t next() override { return last_id_ += 2; }
  base::Time now() const override { return grid.now(); }
  std::vector<std::string> box_names() const override { return {"a", "b", "c", "d"}; }
  std::vector<std::string> discover(const cluster::Layout&) override { return {}; }
  void show(const std::string&) override {}

  std::map<char, OperatorServer> servers_;
  std::vector<rpc::Delivery> arrived_;
  std::uint64_t last_id_ = 0;
};

std::string uploads_of(const RestoredGrid& service) {
  return {service.uploads.begin(), service.uploads.end()};
}

/// Runs the action just before the first request of this type.
template <typename Sent>
void before_first(RestoredGrid& service, std::function<void()> action) {
  service.before_request = [action = std::move(action)](const rpc::Command& command) mutable {
    if (action && std::holds_alternative<Sent>(command)) std::exchange(action, nullptr)();
  };
}

TEST(Backup, CapturesAllShardsAtOnce) {
  EXPECT_EQ(RestoredGrid(16).captured_at.size(), 1U);
}

TEST(Restore, EachBoxGetsOnlyItsOwnShards) {
  RestoredGrid service;
  EXPECT_EQ(service.restore(), "");
  EXPECT_EQ(uploads_of(service), "abcd");
  EXPECT_EQ(service.contents(), "saved");
}

TEST(Restore, SurplusShardsAreSpreadOverTheBoxesThatGetTheirSlots) {
  RestoredGrid service;
  service.source = RestoredGrid(12).source;
  EXPECT_EQ(service.restore(), "");
  EXPECT_EQ(uploads_of(service), "aaabbbcccddd");
  EXPECT_EQ(service.contents(), "saved");
}

TEST(Restore, BelowItsLevelOneBoxFoundsAllShards) {
  RestoredGrid service(4, 1, {2, agent::kSpreadRestoreLevel - 1});
  before_first<rpc::Stage>(service, [] { FAIL() << "an older box would reject this request"; });
  EXPECT_EQ(service.restore(), "");
  EXPECT_EQ(uploads_of(service), std::string(4, *service.uploads.begin()));
  EXPECT_EQ(service.contents(), "saved");
}

TEST(Restore, OtherBoxesFoundTheShardsOfOneThatTheCommandCannotReach) {
  for (const std::uint16_t replicas : {std::uint16_t{1}, std::uint16_t{3}}) {
    RestoredGrid service(4, replicas);
    service.hidden = 'd';
    EXPECT_EQ(service.restore(), "");
    EXPECT_EQ(service.contents(), "saved");
  }
}

TEST(Restore, OnlyAFounderThatHasRestartedGetsItsImagesAgain) {
  RestoredGrid service;
  before_first<rpc::Stage>(service, [&] { service.restart('d'); });
  EXPECT_EQ(service.restore(), "");
  EXPECT_EQ(uploads_of(service), "abcdd");
  EXPECT_EQ(service.contents(), "saved");
}

TEST(Restore, ARestartOfAnyBoxAtAnyMomentLeavesAllOldOrAllNewData) {
  std::set<std::string> outcomes;
  for (const std::uint16_t replicas : {std::uint16_t{1}, std::uint16_t{3}})
    for (const char box : {'a', 'd'})
      for (int moment = 0; moment < 36; moment += 3) {
        SCOPED_TRACE(testing::Message() << replicas << " replicas, " << box << " at " << moment);
        RestoredGrid service(4, replicas);
        int round = 0;
        service.after_round = [&] {
          if (round++ == moment) service.restart(box);
        };
        const std::string error = service.restore();
        service.grid.settle();
        EXPECT_EQ(service.contents(), error.empty() ? "saved" : "current") << error;
        outcomes.insert(error.empty()                   ? "restored"
                        : service.grid.layout().aborted ? "aborted"
                                                        : "refused");
      }
  EXPECT_TRUE(outcomes.contains("restored") && outcomes.contains("aborted"));
}

TEST(Restore, ASourceThatFailsHalfwayFreesTheUploadsAtOnce) {
  RestoredGrid service;
  service.wait(3);
  service.source.load = [&](const cluster::Image& image, const auto&) {
    if (service.uploads.size() == 2) throw std::runtime_error("the file is damaged");
    return image;
  };
  EXPECT_EQ(service.restore(), "the file is damaged");
  EXPECT_EQ(service.wait(3), "ab");
  EXPECT_EQ(service.contents(), "current");
}

TEST(Restore, TheStagedImagesOfADeadCommandExpire) {
  RestoredGrid service;
  service.wait(3);
  rpc::Restore late;
  service.before_request = [&](const rpc::Command& command) {
    if (!std::holds_alternative<rpc::Restore>(command)) return;
    late = std::get<rpc::Restore>(command);
    throw base::CannotStart("killed");
  };
  EXPECT_EQ(service.restore(), "killed");
  EXPECT_EQ(service.contents(), "current");
  EXPECT_EQ(service.wait(33), "abcd");
  for (const char box : RestoredGrid::kBoxes)
    service.grid[box].supervisor->restore_staged(late.shards, true, late.transfer.command);
  service.grid.until([&] { return service.grid.layout().aborted; });
  service.grid.settle();
  EXPECT_EQ(service.contents(), "current");
}

TEST(Restore, UploadsOutlastASlowSourceEvenAfterAFailedAttempt) {
  RestoredGrid service;
  before_first<rpc::Upload>(service, [&] { service.hidden = 'b'; });
  service.after_round = [&, rounds = 0]() mutable {
    if (++rounds == 30) service.hidden = 0;
  };
  service.source.load = [&](const cluster::Image& image, const auto& on_progress) {
    for (int second = 0; service.uploads.size() == 3 && second < 70; ++second) {
      service.wait(1);
      on_progress();
    }
    return image;
  };
  EXPECT_EQ(service.restore(), "");
  EXPECT_EQ(uploads_of(service), "abcd");
}

}  // namespace
}  // namespace ovid::app
