#include "verify/sim/service/clients/scripted.hpp"

#include <chrono>
#include <string>
#include <vector>

#include "../../../agents/kinds/steps.hpp"
#include <gtest/gtest.h>

namespace ovid::box {
namespace {

using agents::after;
using agents::Done;

const agent::Event kPause = agent::Timer{Scripted::kTyping};

/// Answers lines that begin with "ask".
class Listener final : public agent::Agent {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    const auto* line = std::get_if<agent::Line>(&event);
    if (!line) return;
    effects.note(base::Severity::Info, line->text);
    if (line->text.starts_with("ask")) effects.reply(line->client, {base::Bytes::of("yes\n")});
  }
};

class ScriptedTest : public testing::Test, private sim::Control {
 protected:
  /// Somebody types these lines.
  Scripted typed(std::vector<std::string> lines, Scripted::NextLine after = {}) {
    const auto next = [lines, at = std::size_t{0}]() mutable -> std::optional<std::string> {
      if (at == lines.size()) return std::nullopt;
      return lines[at++];
    };
    return {std::make_unique<Listener>(), next, std::chrono::milliseconds(100), this,
            std::move(after)};
  }

  bool idle_ = false;

 private:
  base::Time now() const override { return {}; }
  bool idle() override { return idle_; }
  void inject(sim::Action) override {}
};

TEST_F(ScriptedTest, TypesLineByLineWithPauses) {
  Scripted agent = typed({"ask a", "ask b"});
  const std::string pause = "timer 2147483647: 0..100 ms";
  EXPECT_EQ(after(agent, agent::Start{}), Done{pause});
  EXPECT_EQ(after(agent, kPause), (Done{"note info: ask a", "reply 0: yes ", pause}));
  EXPECT_EQ(after(agent, kPause), (Done{"note info: ask b", "reply 0: yes ", pause}));
  EXPECT_EQ(after(agent, kPause), Done{});
}

TEST_F(ScriptedTest, WaitsForAnAnswerButNotForEver) {
  Scripted agent = typed({"say a", "say b"});
  EXPECT_EQ(after(agent, kPause).front(), "note info: say a");
  for (int i = 0; i < Scripted::kPausesMax; ++i) EXPECT_EQ(after(agent, kPause).size(), 1U);
  EXPECT_EQ(after(agent, kPause).front(), "note info: say b");
}

TEST_F(ScriptedTest, StopsWhenTheWorkloadEnds) {
  Scripted agent = typed({"say a"});
  idle_ = true;
  EXPECT_EQ(after(agent, kPause), Done{});
}

TEST_F(ScriptedTest, TypesTheFinalLinesEvenIfTheOthersRanOutEarlier) {
  Scripted agent = typed({}, [] { return "ask last"; });
  EXPECT_EQ(after(agent, kPause), Done{"timer 2147483647: 0..100 ms"});
  idle_ = true;
  EXPECT_EQ(after(agent, kPause).front(), "note info: ask last");
}

}  // namespace
}  // namespace ovid::box
