#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "two_phase.hpp"
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "ovid/agent/peers.hpp"
#include "runtime/server/options/configuration_file.hpp"
#include "verify/explore/deepening.hpp"
#include "verify/explore/search.hpp"
#include "verify/explore/shrink.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/campaign.hpp"

namespace ovid::explore {
namespace {

using namespace std::chrono_literals;

config::Configuration parsed(const std::string& text, const app::AgentKinds& kinds) {
  return std::get<config::Configuration>(app::parse_service(text, kinds));
}

Model commit_model(int managers, int quorum) {
  const app::AgentKinds kinds = two_phase::kinds();
  return {parsed(two_phase::service(managers, quorum), kinds), kinds, sim::Delivery::Unreliable, 1};
}

constexpr Bounds kNoFaults{.restarts = 0, .disconnects = 0};

TEST(Search, CountsThePublishedStatesOfTwoPhaseCommit) {
  for (const auto& [managers, states] : std::map<int, std::uint64_t>{{3, 288}, {5, 8832}}) {
    const Model model = commit_model(managers, managers);
    const SearchResult result = search(model, {kNoFaults});
    EXPECT_EQ(result.states, states);
    EXPECT_TRUE(result.omissions.empty());
    EXPECT_FALSE(result.counterexample);
    EXPECT_TRUE(model.coverage.sometimes.at("commits"));
  }
}

TEST(Search, FindsAShortestCounterexampleThatSurvivesItsFile) {
  const Model model = commit_model(3, 2);
  const Schedule found = search(model, {kNoFaults}).counterexample.value();
  // The start, two votes and their deliveries, an abort, the decision and its delivery.
  EXPECT_EQ(found.steps.size(), 8U);
  const auto read = std::get<Schedule>(parse_schedule(model, text_of(model, found)));
  EXPECT_TRUE(run_schedule(model, read).violation);
  EXPECT_FALSE(search(model, {kNoFaults, 7}).counterexample);
  EXPECT_FALSE(run_schedule(commit_model(3, 3), read).violation);
}

TEST(Search, SaysWhyItHasStopped) {
  const auto poll = [](const SearchResult&, std::size_t) { return "enough"; };
  const SearchResult result = search(commit_model(5, 5), {.bounds = kNoFaults, .poll = poll});
  EXPECT_EQ(result.omissions, (Reasons{{"enough", {}}}));
  EXPECT_LT(result.states, 8832U);
}

/// Tells the other what a coin shows, at its second timer. One in `odds` throws is heads.
class Gambler final : public agent::Agent {
 public:
  explicit Gambler(std::uint64_t odds) : odds_(odds) {}
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      coin_ = start->incarnation.value % odds_;
      effects.timer({1}, 1ms, 1ms);
    } else if (const auto* timer = std::get_if<agent::Timer>(&event)) {
      if (timer->id.value == 1) effects.timer({2}, 1ms, 1ms);
      if (timer->id.value == 2) effects.send(agent::Route{{1}}, coin_ == 0 ? "heads" : "tails");
    }
  }

 private:
  const std::uint64_t odds_;
  std::uint64_t coin_ = 0;
};

TEST(Search, IsNotCompleteIfAnAgentDrawsFromItsIncarnation) {
  for (const std::uint64_t odds : {1U, 2U, 10U}) {
    const app::AgentKinds kinds{
        {.type = {.name = "gambler"},
         .make = [odds](const config::Attributes&) { return std::make_unique<Gambler>(odds); }}};
    const Model model(parsed(R"(name = "coins"
boxes = { x = "127.0.0.1:5401" }
agents.a = { type = "gambler", routes = { 1 = "b:1" } }
agents.b = { type = "gambler", routes = { 1 = "a:1" } })",
                             kinds),
                      kinds, sim::Delivery::Ordered, 1);
    const Reasons sampled{{"the values of Start::incarnation were sampled", {"a", "b"}}};
    EXPECT_EQ(search(model, {{.calls = 0, .restarts = 0, .disconnects = 0}}).omissions,
              odds == 1 ? Reasons() : sampled);
  }
}

/// Each of its timers repeats for ever, and each order of them gives another state.
class TimerLog final : public agent::Agent, public agent::Comparable {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* timer = std::get_if<agent::Timer>(&event))
      fired_ += std::to_string(timer->id.value);
    for (const unsigned id : {1U, 2U, 3U, 4U, 5U}) effects.timer({id}, 1ms, 1ms);
  }
  std::string comparable_state() const override { return fired_; }

 private:
  std::string fired_;
};

TEST(Search, KeepsItsCountIfTheTimeEndsAfterItWasPostponed) {
  const app::AgentKinds kinds{{.type = {.name = "log"}, .make = [](const config::Attributes&) {
                                 return std::make_unique<TimerLog>();
                               }}};
  const Model model(parsed(R"(name = "timers"
boxes = { x = "127.0.0.1:5401" }
agents.a = { type = "log" })",
                           kinds),
                    kinds, sim::Delivery::Ordered, 1);
  SearchResult largest;
  const auto poll = [&](const SearchResult& so_far, std::size_t) -> std::string {
    if (so_far.work < largest.work) return "the time has ended";
    largest = so_far;
    return "";
  };
  const SearchResult result =
      search_deeper(model, {.bounds = {.calls = 2, .restarts = 0, .disconnects = 0}, .poll = poll},
                    {.raises_calls = true, .raises_timers = true, .work_max = 1'000'000});
  EXPECT_EQ(result.omissions, (Reasons{{"the time has ended", {}}}));
  EXPECT_GE(result.states, largest.states);
  EXPECT_GE(result.depth, largest.depth);
}

/// It has no state but that of its base class.
class Greeter final : public agent::PeerAgent, public agent::Comparable {
 public:
  using PeerAgent::PeerAgent;
  std::string comparable_state() const override { return {}; }

 private:
  void on_start(const agent::Recovered& /*saved*/) override { effects().timer({1}, 1ms, 1ms); }
  void on_timer(agent::TimerId /*timer*/) override { send(peers(), "hello"); }
  void on_message(const agent::Peer& /*sender*/, std::string_view /*contents*/) override {}
};

TEST(Search, SeesWhichPeersAPeerAgentHasReached) {
  const app::AgentKinds kinds{
      {.type = {.name = "greeter"}, .make = [](const config::Attributes& attributes) {
         return std::make_unique<Greeter>(attributes);
       }}};
  const Model model(parsed(R"(name = "greetings"
boxes = { x = "127.0.0.1:5401", y = "127.0.0.1:5402", z = "127.0.0.1:5403" }
agents.node = { type = "greeter", instances = 3 })",
                           kinds),
                    kinds, sim::Delivery::Ordered, 1);
  const SearchResult result = search(model, {{.calls = 0, .restarts = 0, .disconnects = 0}});
  EXPECT_EQ(result.states, 125U);  // each has its timer, or any subset of its messages in flight
  EXPECT_TRUE(result.omissions.empty());
}

/// Sends so many messages to each peer when it starts.
class EarlySender final : public agent::PeerAgent {
 public:
  EarlySender(const config::Attributes& attributes, std::size_t count)
      : PeerAgent(attributes), count_(count) {}

 private:
  void on_start(const agent::Recovered& /*saved*/) override {
    for (std::size_t i = 0; i < count_; ++i) send(peers(), "hello");
  }
  void on_message(const agent::Peer& /*sender*/, std::string_view /*contents*/) override {}

  const std::size_t count_;
};

TEST(Search, WarnsOfTheMessagesThatAPeerAgentCannotHold) {
  for (const std::size_t count : {agent::kHeldMessagesMax, agent::kHeldMessagesMax + 1}) {
    const app::AgentKinds kinds{
        {.type = {.name = "sender"}, .make = [count](const config::Attributes& attributes) {
           return std::make_unique<EarlySender>(attributes, count);
         }}};
    const Model model(parsed(R"(name = "early"
boxes = { x = "127.0.0.1:5401", y = "127.0.0.1:5402" }
agents.node = { type = "sender", instances = 2 })",
                             kinds),
                      kinds, sim::Delivery::Ordered, 1);
    EXPECT_FALSE(search(model, {{.calls = 0, .restarts = 0, .disconnects = 0}}).counterexample);
    EXPECT_EQ(
        std::ranges::count(model.coverage.warnings, "discarded-messages", &base::Finding::kind),
        count > agent::kHeldMessagesMax ? 2 : 0);
  }
}

/// Picks a number, and never tells it.
class Picker final : public agent::Agent, public agent::Comparable {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (std::holds_alternative<agent::Start>(event)) effects.timer({1}, 1ms, 1s);
    if (std::holds_alternative<agent::Timer>(event)) number = 1 + effects.choose(3);
  }
  std::string comparable_state() const override { return std::to_string(number); }

  std::uint32_t number = 0;
};

class SumBelow final : public agent::Inspector,
                       public agent::Comparable,
                       public agent::SearchConditions {
 public:
  explicit SumBelow(std::uint32_t limit) : limit_(limit) {}
  void check() override {
    if (sum() >= limit_) broken("the sum is too large");
  }
  std::map<std::string, bool> sometimes() const override { return {{"five", sum() == 5}}; }
  std::string comparable_state() const override { return {}; }

 private:
  std::uint32_t sum() const {
    std::uint32_t total = 0;
    for (const auto& [name, picker] : agents<Picker>()) total += picker->number;
    return total;
  }

  const std::uint32_t limit_;
};

TEST(Inspector, ReadsTheAgentsInSearchesWalksAndSimulations) {
  for (const std::uint32_t limit : {6U, 7U}) {
    const app::AgentKinds kinds{
        {.type = {.name = "picker"},
         .make = [](const config::Attributes&) { return std::make_unique<Picker>(); },
         .promises =
             [limit](const config::Configuration&) { return std::make_unique<SumBelow>(limit); }}};
    const auto service = parsed(R"(name = "picks"
boxes = { x = "127.0.0.1:5401", y = "127.0.0.1:5402", z = "127.0.0.1:5403" }
agents.a = { type = "picker", replicas = 3, routes = { 1 = "b:1" } }
agents.b = { type = "picker", routes = { 1 = "a:1" } })",
                                kinds);
    const Model model(service, kinds, sim::Delivery::Ordered, 1);
    const SearchResult result =
        search(model, {{.calls = 0, .restarts = 0, .disconnects = 0, .crashes = 1}});
    sim::CampaignOptions campaign{.mode = sim::ServiceMode(),
                                  .length = 10s,
                                  .faults = {},
                                  .links = link::Config::for_grid({}, 3, 3),
                                  .make_agents = {},
                                  .only_faults = {},
                                  .broadcasts = false};
    service_sim::simulate({service}, kinds, campaign);
    std::set<std::string> walked, simulated;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
      if (const auto why = walk(model, seed).violation) walked.insert(why->substr(3));
      if (const auto why = sim::run_seed(campaign, seed).violation)
        simulated.insert(why->substr(why->rfind(": ") + 2));
    }
    EXPECT_EQ(walked.size(), limit == 6 ? 1U : 0U);
    EXPECT_EQ(simulated, walked);
    if (limit == 6) {
      EXPECT_TRUE(run_schedule(model, result.counterexample.value()).violation);
    } else {
      EXPECT_EQ(result.states, 4U * 4 + 2 * 4 * 2);  // a survivor, before and after its disconnect
      EXPECT_TRUE(result.omissions.empty() && model.coverage.examples.contains("five"));
    }
  }
}

TEST(Walk, RepeatsWithItsSeedAndShrinksToTheShortest) {
  const Model model = commit_model(3, 2);
  std::uint64_t seed = 1;
  while (seed < 2000 && !walk(model, seed, kNoFaults).violation) ++seed;
  const Trial failure = walk(model, seed, kNoFaults);
  ASSERT_TRUE(failure.violation);
  EXPECT_EQ(run_schedule(model, failure.schedule).digest, failure.digest);
  EXPECT_EQ(shrink(model, failure, [] { return true; }).schedule.steps.size(), 8U);
}

TEST(Schedule, KeepsAnyBytesAndNamesTheLineOfAnError) {
  const Model model = commit_model(3, 3);
  const std::string bytes("a\\n\n\0\xff \xc3\xa4 ", 10);
  const Schedule schedule{7, {{}, {Action::Timer, 1, bytes}}, true};
  const auto read = std::get<Schedule>(parse_schedule(model, text_of(model, schedule)));
  EXPECT_EQ(read.steps.at(1).text, bytes);
  EXPECT_TRUE(read.settles);
  for (const char* line :
       {"jump", "timer nobody 1", "deliver rm1 tm", "deliver rm1 -> rm2 x", "call tm x", "seed x",
        "timer tm \\x1", "network lossy", "ordered-timers no", "cycle 2"})
    EXPECT_TRUE(std::get<std::string>(parse_schedule(model, std::string("start\n") + line))
                    .starts_with("line 2: "))
        << line;
  EXPECT_EQ(std::get<std::string>(parse_schedule(model, "start\rsettle\r")),
            "line 1: CR within the line; the file mixes line ends");
  EXPECT_EQ(std::get<std::string>(parse_schedule(model, std::string("start\ns\0e\0", 10))),
            "line 2: NUL byte; the file is binary or mixes encodings");
  EXPECT_TRUE(std::get<std::string>(parse_schedule(model, "\u00a0start\n"))
                  .ends_with("(the line has a no-break space)"));
}

/// Its messages have one type, recur, look like comments, and share their descriptions.
class Chatter final : public agent::Agent, public agent::Describing {
 public:
  void step(const agent::Event& event, agent::Effects& effects) override {
    const auto* delivery = std::get_if<agent::Delivery>(&event);
    if (delivery) sum_ = sum_ * 7 + static_cast<unsigned>(delivery->contents.back());
    effects.cancel({2 + sum_ % 1000});  // shows the order of the deliveries in the digest
    effects.timer({1}, 1ms, 9ms);
    if (delivery && delivery->port.value < agent::kFirstCallPort) return;
    effects.send(agent::Route{{1}}, fmt::format(" say # {}", ++sum_ % 4));
    if (delivery) effects.send(agent::Route{{delivery->port.value}}, "ok");
  }
  std::string describe_message(std::string_view contents) const override {
    return fmt::format(" say # {}", contents.back() % 2);
  }

 private:
  unsigned sum_ = 0;
};

Model chatter_model(sim::Delivery network) {
  const app::AgentKinds kinds{
      {.type = {.name = "chatter"},
       .make = [](const config::Attributes&) { return std::make_unique<Chatter>(); },
       .calls =
           [](const app::WorkloadContext&) {
             return app::TerminalWorkload{[] { return std::string("ask # 1"); }};
           }}};
  return {parsed(R"(name = "chat"
boxes = { x = "127.0.0.1:5401" }
agents.a = { type = "chatter", routes = { 1 = "b:1" } }
agents.b = { type = "chatter", routes = { 1 = "a:1" } })",
                 kinds),
          kinds, network, 1};
}

/// Expects each step to be taken as it stands. Returns the steps as they are described.
Schedule replay_file(const Model& model, const std::string& file, std::uint64_t digest) {
  const auto read = std::get<Schedule>(parse_schedule(model, file));
  Execution execution(model, read.seed, true);
  for (const Step& step : read.steps) EXPECT_TRUE(execution.take(step)) << text_of(model, step);
  EXPECT_EQ(execution.substitutions(), 0U);
  EXPECT_EQ(run_schedule(model, read).digest, digest) << file;
  return {read.seed, execution.schedule().steps, read.settles};
}

TEST(Schedule, OfAnyWalkReplaysExactly) {
  for (const sim::Delivery network : {sim::Delivery::Ordered, sim::Delivery::Unreliable})
    for (std::uint64_t seed = 1; seed <= 15; ++seed) {
      const Model model = chatter_model(network);
      const Trial trial =
          walk(model, seed, {.calls = 10, .timers = 20, .restarts = 3, .disconnects = 3});
      const Schedule described = replay_file(model, text_of(model, trial.schedule), trial.digest);
      replay_file(model, text_of(model, described), trial.digest);
    }
}

TEST(Schedule, OfAnyClicksTakesTheStepsThatWereOffered) {
  const Model model = chatter_model(sim::Delivery::Unreliable);
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    sim::SeededRandom random(seed);
    Execution execution(model, seed, true);
    for (int click = 0; click < 40; ++click) {
      std::vector<Step> offered = execution.enabled();
      for (const Step& each : execution.repeatable()) offered.push_back(each);
      const Step& step = offered[random.below(offered.size())];
      ASSERT_TRUE(execution.take(step));
      ASSERT_EQ(text_of(model, execution.schedule().steps.back()), text_of(model, step));
    }
    replay_file(model, text_of(model, execution.schedule()), execution.digest());
  }
}

TEST(Schedule, IgnoresBlanksAndCommentsButReadsUnescapedTexts) {
  const Model model = chatter_model(sim::Delivery::Unreliable);
  Execution execution(model, 7);
  execution.make({Action::Start});
  execution.make({Action::Timer, 0});
  execution.make({Action::Call, 0});
  execution.make({Action::Deliver, execution.state().messages.back()});
  const std::string text = execution.schedule().steps.back().text;
  for (const char* end : {"\n", " \t\r\n", " # why\n", "  #C:\\dir\n"}) {
    const std::string file = fmt::format(
        " network  unreliable{0}seed\t7{0}start{0}{0}timer  a   1{0}call caller1  ->\ta ask # 1{0}"
        "deliver a  ->  b {1}{0}",
        end, text);
    EXPECT_EQ(network_of(file), sim::Delivery::Unreliable);
    replay_file(model, file, execution.digest());
  }
}

/// Sends the next number at every tick, whether or not it reaches its peer.
class Numberer final : public agent::Agent, public agent::Comparable {
 public:
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      sent_ = std::stoi(std::string(start->recovered->checkpoint.value_or("0")));
    } else if (std::holds_alternative<agent::Timer>(event)) {
      effects.checkpoint(std::to_string(++sent_));
      effects.send(agent::Route{{1}}, std::to_string(sent_));
    } else {
      return;
    }
    effects.timer({1}, 1ms, 400ms);
  }
  std::string comparable_state() const override { return std::to_string(sent_); }

 private:
  int sent_ = 0;
};

/// The events of two Numberers, as the steps of a schedule.
using Order = std::vector<std::string>;

/// The contract of an ordered network, as docs/concepts/agents.md states it.
class Contract final : public agent::Promises, public agent::Comparable {
 public:
  Contract(Order& order, bool ends_drained) : order_(order), ends_drained_(ends_drained) {
    order_.clear();
  }

  void turn_of(std::uint16_t id) override { turn_ = id - 1U; }
  void event(const agent::Event& event) override {
    Side& own = sides_.at(turn_);
    const char name = turn_ == 0 ? 'a' : 'b';
    const char peer = turn_ == 0 ? 'b' : 'a';
    if (const auto* reach = std::get_if<agent::Reach>(&event)) {
      order_.push_back(fmt::format("{}connect {} -> {}", reach->agents ? "" : "dis", name, peer));
      if (own.is_up == (reach->agents > 0)) broken("a Reach says nothing new");
      own.is_up = reach->agents > 0;
      own.session += own.is_up ? 0 : 1;
    } else if (const auto* delivery = std::get_if<agent::Delivery>(&event)) {
      order_.push_back(fmt::format("deliver {} -> {} {}", peer, name, delivery->contents));
      receive(own, sides_.at(1 - turn_), std::stoul(std::string(delivery->contents)));
    } else if (std::holds_alternative<agent::Timer>(event)) {
      order_.push_back(fmt::format("timer {} 1", name));
      own.sent_in.push_back(own.is_up ? own.session : 0);
    } else if (own.is_up = false; own.session++ > 0) {
      order_.push_back(fmt::format("restart {}", name));
    }
  }
  void effect(const agent::Effect& /*effect*/) override {}
  void stepped() override {}
  void finish() override {
    for (std::size_t i = 0; i < 2 && ends_drained_; ++i)
      if (const Side& own = sides_.at(i);
          own.sent_in.back() == own.session && sides_.at(1 - i).received + 1 != own.sent_in.size())
        broken("a message is lost without Reach 0");
  }
  std::string comparable_state() const override {
    std::string state;
    for (const Side& each : sides_)
      state += fmt::format("{} {} {} {} {};", each.is_up, each.session, each.sent_in, each.received,
                           each.received_in);
    return state;
  }

 private:
  struct Side {
    bool is_up = false;
    int session = 0;              // grows with each start and each Reach 0
    std::vector<int> sent_in{0};  // by number: the session, or 0 if it was down
    std::size_t received = 0;
    int received_in = 0;
  };

  void receive(Side& own, const Side& peer, std::size_t number) {
    if (number <= own.received) return broken("a message is repeated or overtaken");
    if (!own.is_up || peer.sent_in.at(number) == 0) return broken("a message without a session");
    if (peer.sent_in[number - 1] == peer.sent_in[number] &&
        (own.received != number - 1 || own.received_in != own.session))
      broken("a message follows a loss within a session");
    own.received = number;
    own.received_in = own.session;
  }

  Order& order_;
  const bool ends_drained_;
  std::array<Side, 2> sides_;
  std::size_t turn_ = 0;
};

app::AgentKinds numberers(Order& order, bool ends_drained) {
  return {{.type = {.name = "numberer"},
           .make = [](const config::Attributes&) { return std::make_unique<Numberer>(); },
           .promises =
               [&order, ends_drained](const config::Configuration&) {
                 return std::make_unique<Contract>(order, ends_drained);
               }}};
}

constexpr const char* kNumberers = R"(name = "numbers"
[boxes]
x = "127.0.0.1:5401"
y = "127.0.0.1:5402"
[agents.a]
type = "numberer"
box = "x"
routes = { 1 = "b:1" }
[agents.b]
type = "numberer"
box = "y"
routes = { 1 = "a:1" }
)";

TEST(OrderedNetwork, AllowsEveryOrderThatTheSimulatorProduces) {
  Order order;
  const app::AgentKinds kinds = numberers(order, false);
  const config::Configuration service = parsed(kNumberers, kinds);
  sim::CampaignOptions campaign;
  campaign.mode = sim::ServiceMode();
  campaign.faults = std::get<sim::Faults>(sim::parse_faults("all"));
  campaign.length = 20s;
  campaign.broadcasts = false;
  service_sim::simulate({service}, kinds, campaign);
  campaign.links = link::Config::for_grid({}, campaign.nodes, campaign.nodes);
  const Model model(service, kinds, sim::Delivery::Ordered, 1);
  std::set<std::string> verbs;
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    ASSERT_EQ(sim::run_seed(campaign, seed).violation, std::nullopt) << "seed " << seed;
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): the agents write to `order`
    const Order simulated = order;
    for (const std::string& line : simulated) verbs.insert(line.substr(0, line.find(' ')));
    const auto schedule =
        parse_schedule(model, fmt::format("start-disconnected\n{}", fmt::join(simulated, "\n")));
    Execution execution(model, 1);
    for (const Step& step : std::get<Schedule>(schedule).steps)
      ASSERT_TRUE(execution.take(step)) << "seed " << seed << ": " << text_of(model, step);
    ASSERT_EQ(order, simulated) << "seed " << seed;
  }
  EXPECT_EQ(verbs, (std::set<std::string>{"connect", "deliver", "disconnect", "restart", "timer"}));
}

TEST(OrderedNetwork, ASideJoinsOrSkipsASessionThatItsPeerHasLeft) {
  Order order;
  const app::AgentKinds kinds = numberers(order, false);
  const Model model(parsed(kNumberers, kinds), kinds, sim::Delivery::Ordered, 1);
  const auto allows = [&](const std::string& ending) {
    const auto schedule = parse_schedule(model,
                                         "start-disconnected\nconnect a -> b\ntimer a 1\n"
                                         "disconnect a -> b\nconnect b -> a\ntimer b 1\n" +
                                             ending);
    Execution execution(model, 1);
    return std::ranges::all_of(std::get<Schedule>(schedule).steps,
                               [&](const Step& step) { return execution.take(step); });
  };
  EXPECT_TRUE(allows("deliver a -> b 1"));
  EXPECT_TRUE(allows("connect a -> b\ndeliver b -> a 1"));
  EXPECT_FALSE(allows("deliver a -> b 1\nconnect a -> b"));
  EXPECT_FALSE(allows("connect a -> b\ndeliver a -> b 1"));
}

TEST(OrderedNetwork, AllowsNoOrderThatTheContractForbids) {
  Order order;
  const app::AgentKinds kinds = numberers(order, true);
  const Model model(parsed(kNumberers, kinds), kinds, sim::Delivery::Ordered, 1);
  const SearchResult result = search(model, {{.timers = 3, .restarts = 1, .disconnects = 1}});
  EXPECT_FALSE(result.counterexample) << text_of(model, *result.counterexample);
  EXPECT_TRUE(result.omissions.empty());
  EXPECT_GT(result.states, 1000U);
  for (std::uint64_t seed = 1; seed <= 100; ++seed)
    EXPECT_EQ(walk(model, seed).violation, std::nullopt) << "seed " << seed;

  const Model unreliable(parsed(kNumberers, kinds), kinds, sim::Delivery::Unreliable, 1);
  EXPECT_TRUE(search(unreliable, {{.timers = 1, .restarts = 0, .disconnects = 0}}).counterexample);
}

}  // namespace
}  // namespace ovid::explore
