// Records that grow, logs that span several levels, and ports that outlive their group.

#include "probe.hpp"
#include <gtest/gtest.h>

#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/replica/applier.hpp"

namespace ovid::test {
namespace {

using cluster::decode;
using cluster::encode;

struct OldInner {
  int number = 0;
  static auto fields(auto& self) { return std::tie(self.number); }
  bool operator==(const OldInner&) const = default;
};
struct NewInner {
  int number = 0;
  std::string text = "default";
  std::vector<OldInner> more{{5}};
  static auto fields(auto& self) { return std::tie(self.number); }
  static auto added(auto& self) { return std::tie(self.text, self.more); }
  bool operator==(const NewInner&) const = default;
};
template <typename Inner>
struct Outer {
  std::vector<Inner> inner{};
  std::string last{};
  static auto fields(auto& self) { return std::tie(self.inner, self.last); }
  bool operator==(const Outer&) const = default;
};

TEST(Codec, AnOlderReaderSkipsAddedFields) {
  const Outer<NewInner> written{{{1, "} { 3:a }", {{2}, {3}}}, {4, "", {}}}, "end"};
  EXPECT_EQ(decode<Outer<NewInner>>(encode(written)), written);
  EXPECT_EQ(decode<Outer<OldInner>>(encode(written)), (Outer<OldInner>{{{1}, {4}}, "end"}));
}

TEST(Codec, FieldsThatTheWriterLackedKeepTheirDefaults) {
  const Outer<NewInner> expected{{{1}, {4}}, "end"};
  EXPECT_EQ(decode<Outer<NewInner>>("{ 2 { 1 } { 4 } 3:end }"), expected);
  EXPECT_EQ(decode<Outer<NewInner>>("2 1 4 3:end"), expected);  // level 1
  EXPECT_EQ(decode<NewInner>("{ 1 1:x }"), (NewInner{1, "x"}));
}

TEST(Codec, ATruncatedRecordIsMalformed) {
  const std::string text = encode(Outer<NewInner>{{{1, "x y", {{2}}}}, "end"});
  for (std::size_t size = 0; size < text.size(); ++size)
    EXPECT_FALSE(decode<Outer<OldInner>>(text.substr(0, size))) << size;
  EXPECT_FALSE(decode<OldInner>("{ }"));
  EXPECT_FALSE(decode<OldInner>("{ 1 } }"));
}

TEST(Codec, ARecordWithoutACauseGetsItFromItsText) {
  using cluster::Cause;
  const std::map<std::string, Cause> causes{
      {"", Cause::None},
      {"is held back on box a, which has died", Cause::HeldBack},
      {"cannot start: is held back on box a", Cause::CannotStart},
      {"is switching to version 2", Cause::Switching},
      {"threw: cannot start: no", Cause::Other}};
  for (const auto& [text, cause] : causes) {
    const std::string step = "{ 0 3 " + encode(text) + " }";
    EXPECT_EQ(decode<cluster::Step>(step).value().cause, cause) << text;
    const std::string status = encode(cluster::ReplicaStatus{.problem = text});
    EXPECT_EQ(decode<cluster::ReplicaStatus>(status).value().cause, cause) << text;
    const std::string state = encode(cluster::MachineState{.problem = text});
    EXPECT_EQ(decode<cluster::MachineState>(state).value().cause, cause) << text;
  }
}

TEST(Codec, AWrittenCauseDoesNotDependOnItsText) {
  using cluster::Cause;
  const std::string step = encode(cluster::Step::failed(Cause::HeldBack, "reworded"));
  EXPECT_EQ(decode<cluster::Step>(step).value().cause, Cause::HeldBack);
  const cluster::ReplicaStatus status{.problem = "cannot start: no", .cause = Cause::Other};
  EXPECT_EQ(decode<cluster::ReplicaStatus>(encode(status)), status);
  const cluster::MachineState state{.problem = "reworded", .cause = Cause::CannotStart};
  EXPECT_EQ(decode<cluster::MachineState>(encode(state)).value().cause, Cause::CannotStart);
}

/// Records the level at which it got each call.
class LevelProbe final : public agent::Agent, public agent::Snapshotting, public agent::Leveled {
 public:
  bool needs_store() const override { return true; }
  void set_level(agent::Level level) override { level_ = level; }
  void step(const agent::Event& event, agent::Effects& /*effects*/) override {
    if (const auto* start = std::get_if<agent::Start>(&event))
      levels_ = start->recovered->checkpoint.value_or("");
    if (std::holds_alternative<agent::Delivery>(event)) levels_ += std::to_string(level_);
  }
  base::Rope snapshot() const override { return {base::Bytes::of(std::string(levels_))}; }
  std::size_t state_bytes() const override { return levels_.size(); }

 private:
  agent::Level level_ = 0;
  std::string levels_;
};

class LogOfTwoLevels : public testing::Test, protected cluster::Context {
 protected:
  static constexpr cluster::GroupId kGroup = 2;

  LogOfTwoLevels() : Context({"a", {}, [this](const std::string&) { return &kind_; }}) {
    platform = &disk_;
    latest_ = cluster::initial_layout(
        {"s",
         {{"a", 0}},
         {{"x", {.type = "x", .boxes = {"a"}, .logging = cluster::Logging::Inputs}}}});
    load(first_snapshot(latest, kGroup, {}, {}, 1));
    apply("restart 7");
    apply("calls 2 0 9 0 1 0 0 0 0");  // opens session 1
  }

  void load(base::Rope snapshot) {
    applier_.emplace(static_cast<Context&>(*this), kGroup, std::move(snapshot));
  }
  void apply(std::string_view entry) {
    const std::string batch = base::FieldWriter().string(entry).string("").take();
    const std::uint64_t parent = applier_->position().part;
    applier_->apply(encode(cluster::Part{parent, parent + 1, true, true, batch}), nullptr, true);
  }
  /// As level 1 encoded it.
  void call() { apply("calls 2 0 9 1 1 0 0 0 1 " + std::to_string(++calls_) + " 1 1:c"); }
  std::string levels() const { return base::flatten(applier_->image().values); }

  std::optional<cluster::Applier> applier_;

 private:
  void post(cluster::BoxNumber /*to*/, std::string /*message*/) override {}
  void post_durably(cluster::BoxNumber /*to*/, std::string /*message*/) override {}
  void perform(agent::Effect /*effect*/) override {}
  void count_state(std::string_view /*name*/) override {}

  cluster::Kind kind_{[](const auto&, const auto&) { return std::make_unique<LevelProbe>(); }};
  TestBox disk_;
  int calls_ = 0;
};

TEST_F(LogOfTwoLevels, AnInputRunsAtTheLevelThatPrecedesIt) {
  call();
  load(applier_->snapshot().take_all());
  call();
  apply(cluster::tagged(cluster::RaiseLevel{2}));
  call();
  load(applier_->snapshot().take_all());
  call();
  EXPECT_EQ(levels(), "1122");
  EXPECT_EQ(applier_->image().level, 2);
}

TEST_F(LogOfTwoLevels, AnUnknownLevelStopsTheBox) {
  EXPECT_EQ(error_of([&] { apply(cluster::tagged(cluster::RaiseLevel{9})); }),
            "the log of x is at level 9, but this program supports at most level 8; upgrade Ovid");
}

TEST(CallTable, AnInheritedPortThatIsInUseTakesBothAnswers) {
  cluster::CallTable table;
  std::map<std::uint64_t, cluster::Results> out;
  table.accept({.incarnation = 1}, &out);
  table.admit(0, 1, &out);
  const std::uint16_t port = table.borrow(0, {1}, {}).value();
  table.inherit_ports({port}, {}, &out);
  EXPECT_TRUE(table.answer(port, "one", &out));
  EXPECT_EQ(table.borrowed_ports(), std::set{port});
  EXPECT_TRUE(table.answer(port, "other", &out));
  EXPECT_TRUE(table.borrowed_ports().empty());
  ASSERT_EQ(out.at(1).results.size(), 1U);
  EXPECT_EQ(out.at(1).results[0].second.outcome, cluster::Outcome::Unknown);
}

TEST(CallTable, TheLengthOfAShortResultDoesNotDecideWhichCallsAreAdmitted) {
  const auto admits_after = [](std::size_t error_bytes, std::size_t counted_bytes_min) {
    cluster::CallTable table;
    table.accept({.incarnation = 1}, nullptr);
    std::uint64_t number = 0;
    for (const std::size_t bytes : {(std::size_t{8} << 20) - 50, error_bytes}) {
      table.admit(0, ++number, nullptr, counted_bytes_min);
      table.finish(0, number, {cluster::Outcome::Replied, std::string(bytes, 'x')}, nullptr);
    }
    return table.admit(0, ++number, nullptr, counted_bytes_min);
  };
  EXPECT_TRUE(admits_after(40, 512));
  EXPECT_TRUE(admits_after(60, 512));
  EXPECT_FALSE(admits_after(512, 512));
  EXPECT_FALSE(admits_after(60, 0));
}

TEST(Levels, ALeaderRaisesTheLevelBeforeItServes) {
  ProbeGrid grid(kStore);
  std::optional<cluster::Image> image;
  grid['a'].supervisor->backup(grid.group('a'), [&](auto taken) { image = taken->image; });
  grid.until([&] { return image.has_value(); });
  EXPECT_EQ(image->level, cluster::kLevels.max);
}

TEST(Levels, AnApplicationAndItsAttributesAreRefusedBelowTheirLevels) {
  const cluster::Spec empty{.name = "s", .boxes = {{"a", 0}}};
  const std::map<std::string, int> levels{{"capacity", 4},
                                          {"handler_seconds", 5},
                                          {"drain_seconds", 5},
                                          {"capacity_margin", 7},
                                          {"history_capacity", 7}};
  for (const auto& [attribute, needed] : levels) {
    cluster::Spec target = empty;
    cluster::AgentSpec& added = target.agents["it"];
    added = {.type = "bank", .boxes = {"a"}, .logging = cluster::Logging::Keyed};
    added.attributes.set(attribute, std::int64_t{1});
    const auto refusals_at = [&](int level) {
      cluster::Layout layout = cluster::initial_layout(empty);
      layout.level = static_cast<cluster::Level>(level);
      return std::ranges::count_if(
          cluster::objections(layout, cluster::plan_change(layout, target), {}, false),
          [](const std::string& each) { return each.ends_with("`ovid upgrade` first"); });
    };
    EXPECT_EQ(refusals_at(needed - 1), 1) << attribute;
    EXPECT_EQ(refusals_at(needed), 0) << attribute;
    added.logging = cluster::Logging::Effects;  // The attribute is now its author's own.
    EXPECT_EQ(refusals_at(2), 0) << attribute;
  }
}

TEST(Levels, ABoxOfLevelOneIsIgnoredWithAReason) {
  ProbeGrid grid(kStore);
  grid.kill("c");
  const std::string id = std::to_string(grid.layout().grid);
  cluster::Layout later = grid.layout();
  ++later.version;
  grid['a'].step(agent::PeerUp{{2}});
  grid['a'].step(agent::Message{{{2}}, "report 1:c " + id + " 1 1 0 0 0 0 0 0 0:"});
  grid['a'].step(agent::Message{{{2}}, cluster::tagged(cluster::Configure{later})});
  EXPECT_FALSE(grid['a'].supervisor->reports().contains(2));
  EXPECT_LT(grid.layout().version, later.version);
  EXPECT_NO_THROW(contains(grid['a'].log, "ignoring box c: it runs an older version of Ovid"));
}

}  // namespace
}  // namespace ovid::test
