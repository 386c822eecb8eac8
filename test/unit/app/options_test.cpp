#include "app/options.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "command_line.hpp"
#include <gtest/gtest.h>

namespace ovid::app {
namespace {

TEST(Options, MissingAndSurplusArgumentsAreNamedAndRefused) {
  expect_refused("", "");
  expect_refused("node", "id");
  expect_refused("node 0 3", "master-port");
  expect_refused("node 0 3 10000 surplus", "surplus");
  expect_refused("node 0 3 10000 --what", "--what");
  expect_refused("nod 0 3 10000", "nod");
  expect_refused("node 0 3 10000 --log-level loud", "loud");
}

TEST(Options, TheCommandDataHasOneTaskAtATime) {
  EXPECT_EQ(accepted<DataOptions>("data x").task, DataOptions::Task::List);
  EXPECT_EQ(accepted<DataOptions>("data x --compact").task, DataOptions::Task::Compact);
  EXPECT_EQ(accepted<DataOptions>("data x --dump").folder, "x");
  expect_refused("data", "dir");
  expect_refused("data x --dump --verify", "only one of --verify, --dump, --compact");
}

TEST(Options, TheCommandDrawWritesOneFormAtATime) {
  using Form = DrawOptions::Form;
  const auto page = accepted<DrawOptions>("draw 0.ovr 1.ovr");
  EXPECT_EQ(page.files, (std::vector<std::string>{"0.ovr", "1.ovr"}));
  EXPECT_EQ(page.form, Form::Page);
  EXPECT_EQ(page.output, "run.html");
  EXPECT_EQ(accepted<DrawOptions>("draw x --svg").output, "run.svg");
  EXPECT_EQ(accepted<DrawOptions>("draw x --chrome -o y").output, "y");
  expect_refused("draw", "files");
  expect_refused("draw x --svg --shiviz", "are mutually exclusive");
}

TEST(Options, TheCommandsForConfigurationsTakeAFile) {
  const auto check = accepted<CheckOptions>("check x.json --master-ports 10000,10001");
  EXPECT_EQ(check.file, "x.json");
  EXPECT_EQ(check.master_ports, (std::vector<int>{10000, 10001}));
  EXPECT_EQ(accepted<PlanOptions>("plan x.json").output, "plan.svg");
  EXPECT_EQ(accepted<PlanOptions>("plan x.json -o y").output, "y");
  expect_refused("check", "file");
  expect_refused("plan", "file");
  expect_refused("check x.json --master-ports 0", "--master-ports 0");
}

TEST(Options, AWindowHasABeginAndAnEndAndEitherMayBeLeftOut) {
  using namespace std::chrono_literals;
  const auto window = [](const std::string& text) {
    return accepted<DrawOptions>("draw x --window " + text).window;
  };
  EXPECT_EQ(window("1.5..2").from, 1500ms);
  EXPECT_EQ(window("1.5..2").to, 2s);
  EXPECT_EQ(window("1..").to, base::Duration::max());
  EXPECT_EQ(window("..1").from, 0s);
  for (const char* wrong : {"1", "2..1", "a..b", "-1..2", "1...2"})
    expect_refused(std::string("draw x --window=") + wrong, wrong);
}

TEST(Options, TheCommandWatchListensToOneGrid) {
  const auto some = accepted<WatchOptions>("watch 0 2 --kind session --kind late --for 500ms");
  EXPECT_EQ(some.feeds.endpoints(),
            (std::map<base::NodeId, std::string>{{{0}, "tcp://127.0.0.1:4000"},
                                                 {{2}, "tcp://127.0.0.1:4002"}}));
  EXPECT_EQ(some.kinds, (std::vector<std::string>{"session", "late"}));
  EXPECT_EQ(some.longest, std::chrono::milliseconds(500));
  const auto result = parsed("watch --nodes 2", with({{"OVID_BASE_PORT", "3100"}}));
  EXPECT_EQ(std::get<WatchOptions>(result).feeds.endpoints().at({1}), "tcp://127.0.0.1:4101");
  EXPECT_TRUE(accepted<TopOptions>("top --once").once);
  EXPECT_EQ(accepted<MetricsOptions>("metrics 0 --port 9000").port, 9000);
  EXPECT_EQ(accepted<MetricsOptions>("metrics --listen ::").host, "::");
  EXPECT_EQ(accepted<MetricsOptions>("metrics --listen [::1]:9000").host, "::1");
  EXPECT_EQ(accepted<MetricsOptions>("metrics --listen 0.0.0.0:9000").port, 9000);
  expect_refused("metrics --listen host:0", "--listen host:0 has no port");
  expect_refused("metrics --listen :9000", "--listen :9000 has no host");
  expect_refused("watch x", "id x is not a node id, 0..999");
  expect_refused("watch --kind news", "--kind news is not a prefix of any of agent_note, ");
  expect_refused("watch --for ever", "--for ever is not a duration such as 10s or 500ms");
}

TEST(Options, WatchAndRecordAcceptBothSpellingsOfADuration) {
  EXPECT_EQ(accepted<WatchOptions>("watch --seconds 1.5").longest, std::chrono::milliseconds(1500));
  EXPECT_EQ(accepted<RecordOptions>("record --seconds 1.5").seconds, 1.5);
  EXPECT_EQ(accepted<RecordOptions>("record --for 500ms").seconds, 0.5);
  expect_refused("watch --seconds ever", "--seconds ever is not a duration");
  expect_refused("record --for ever", "--for ever is not a duration");
  expect_refused("watch --for 1s --seconds 2", "excludes");
  expect_refused("record --for 1s --seconds 2", "excludes");
}

TEST(Options, TheCommandBenchPassesItsArgumentsOn) {
  EXPECT_EQ(std::get<BenchOptions>(parsed("bench one --nodes 3")).arguments,
            (std::vector<std::string>{"one", "--nodes", "3"}));
}

TEST(Options, AnErrorIsOneLineWhateverTheArgumentsContain) {
  expect_refused("node 0 3 10000 --host 127\n0\r0\x1b", "127 0 0");
  expect_refused("node a\nb 3 10000", "");
}

TEST(Options, AChatIsANodeWhoseMasterPortMayBeLeftOut) {
  const NodeOptions chat = options_of("chat 2 3 --base-port 4000");
  EXPECT_TRUE(chat.chat);
  EXPECT_EQ(chat.door.port, 10002);
  EXPECT_EQ(chat.mesh.base_port, 4000);
  EXPECT_EQ(options_of("chat 2 3 12345").door.port, 12345);
  EXPECT_FALSE(options_of("node 2 3 12345").chat);
  expect_refused("chat 3 3", "id 3 is not in 0..2");
  expect_refused("chat 2 3 10002 --agent echo", "--agent");
}

TEST(Options, HelpAndVersionAreAnsweredWithSuccess) {
  for (const char* line : {"--help", "node --help", "node -h"}) {
    const Answer help = answer_to(line);
    EXPECT_EQ(help.exit_code, 0) << line;
    EXPECT_GT(help.text.size(), 100u) << line;
  }
  for (const char* line : {"--version", "node --version"}) {
    const Answer version = answer_to(line);
    EXPECT_EQ(version.exit_code, 0) << line;
    EXPECT_TRUE(version.text.starts_with("ovid ")) << version.text;
    EXPECT_EQ(std::count(version.text.begin(), version.text.end(), '.'), 2) << version.text;
    EXPECT_TRUE(version.text.ends_with('\n')) << version.text;
  }
}

}  // namespace
}  // namespace ovid::app
