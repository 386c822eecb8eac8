#include "agents/legacy_json/config/reader.hpp"

#include <string>
#include <vector>

#include "files.hpp"
#include <gtest/gtest.h>

namespace ovid::config {
namespace {

/// One agent, 10, whose `routes` are these; 20 and 30 exist too. They begin in line 2.
std::string with_routes(const std::string& routes) {
  return R"({"20": {"type": "dummy", "box": "1.1.1.1:1"}, "30": {"type": "dummy", "box": "1.1.1.1:1"},
"10": {"type": "dummy", "box": "1.1.1.1:1", "routes": )" +
         routes + "}}";
}
std::vector<Target> targets_of(const std::string& routes) {
  return accepted(with_routes(routes)).agents.at({10}).routes[{5}];
}

std::string with_attrs(const std::string& attrs) {
  return R"({"10": {"type": "chat", "box": "1.1.1.1:1", "routes": {"7": {"10": 1}},)"
         "\n\"attrs\": " +
         attrs + "}}";
}

std::string with_box(const std::string& box) {
  return "{\"10\": {\"type\": \"dummy\",\n\"box\": " + box + "}}";
}

TEST(Reader, AnAgentHasATypeABoxAttributesAndRoutes) {
  const Configuration read = accepted(R"({
  "10": {
    "type": "talk",
    "box": "127.0.0.1:5000",
    "attrs": {"name": "alice", "friends": [2], "age": 30, "rooms": ["x", "y"], "years": []},
    "routes": {"2": {"20": 100}}
  },
  "20": {"type": "dummy", "box": "127.0.0.1:5000"}
})");
  ASSERT_EQ(read.boxes, (std::vector<Box>{{"127.0.0.1:5000", "127.0.0.1", 5000}}));
  ASSERT_EQ(read.agents.size(), 2u);
  const AgentPlan& alice = read.agents.at({10});
  EXPECT_EQ(alice.type, "chat");
  EXPECT_EQ(alice.line, 2);
  EXPECT_EQ(alice.routes, (Routes{{{2}, {{{20}, 100}}}}));
  EXPECT_EQ(alice.attributes.text("name"), "alice");
  EXPECT_EQ(alice.attributes.numbers("friends"), (std::vector<std::int64_t>{2}));
  EXPECT_EQ(alice.attributes.number("age"), 30);
  EXPECT_EQ(alice.attributes.texts("rooms"), (std::vector<std::string>{"x", "y"}));
  EXPECT_TRUE(alice.attributes.numbers("years").empty());
  EXPECT_TRUE(alice.attributes.flag("loud")) << "the type's preset";
  EXPECT_FALSE(accepted(with_attrs(R"({"name": "x", "loud": false})"))
                   .agents.at({10})
                   .attributes.flag("loud"));
  EXPECT_FALSE(read.agents.at({20}).attributes.has("name"));
}

TEST(Reader, OneVirtualIdStandsForSeveralAgentsInThreeSpellings) {
  const std::vector<Target> both{{{30}, 1}, {{20}, 2}};
  EXPECT_EQ(targets_of(R"({"5": {"30": 1, "20": 2}})"), both);
  EXPECT_EQ(targets_of(R"({"5": [{"30": 1}, {"20": 2}]})"), both);
  EXPECT_EQ(targets_of(R"({"5": {"30": 1}, "6": {"10": 0}, "5": {"20": 2}})"), both);
  EXPECT_EQ(targets_of(R"({"5": [{"30": 0}, {"30": 65535}]})"),
            (std::vector<Target>{{{30}, 0}, {{30}, 65535}}));
}

TEST(Reader, RoutesLeadToPortsOfAgentsThatExist) {
  EXPECT_EQ(refused(with_routes("{\"5\":\n{\"21\": 1}}")),
            "f:3: agent 10: routes.5: unknown agent 21; expected 10, 20 or 30\n");
  EXPECT_EQ(refused(with_routes(R"({"5": {"20": 65536}, "6": {"20": -1}, "7": {"20": 1.5}})")),
            "f:2: agent 10: routes.5.20: got 65536; expected a port, 0 to 65535\n"
            "f:2: agent 10: routes.6.20: got -1; expected a port, 0 to 65535\n"
            "f:2: agent 10: routes.7.20: got 1.5; expected a port, 0 to 65535\n");
  EXPECT_EQ(refused(with_routes(R"({"5": {"20": "1"}})")),
            "f:2: agent 10: routes.5.20: got \"1\"; expected a port, 0 to 65535\n");
  EXPECT_EQ(refused(with_routes(R"({"05": {"20": 1}})")),
            "f:2: agent 10: routes.05: invalid virtual id; expected 0 to 65535, without "
            "leading zeros\n");
  EXPECT_EQ(refused(with_routes(R"({"5": 20})")),
            "f:2: agent 10: routes.5: got 20; expected {\"<agent>\": <port>}, or a list "
            "of these\n");
  for (const char* nobody : {R"({"5": {}})", R"({"5": []})", R"({"5": [{"20": 1}, {}]})"})
    EXPECT_EQ(refused(with_routes(nobody)),
              "f:2: agent 10: routes.5: empty route; expected {\"<agent>\": "
              "<port>}\n");
}

TEST(Reader, OfManyAgentsTheNearestAreNamed) {
  std::string json = R"({"500": {"type": "dummy", "box": "1.1.1.1:1", "routes": {"1": {"52": 1}}})";
  for (int id = 10; id < 100; id += 10)
    json += ", \"" + std::to_string(id) + R"(": {"type": "dummy", "box": "1.1.1.1:1"})";
  EXPECT_EQ(refused(json + "}"),
            "f:1: agent 500: routes.1: unknown agent 52; expected an agent of this file, "
            "such as 30, 40, 50, 60 or 70\n");
}

TEST(Reader, EveryOtherRepetitionNamesBothLines) {
  EXPECT_EQ(refused(with_routes("{\"5\": {\"20\": 1,\n\"20\": 2}}")),
            "f:3: agent 10: routes.5.20: duplicate key (first on line 2); expected unique keys\n");
  EXPECT_EQ(refused(with_routes("{\"5\": {\"20\": 1},\n\"5\": {\"20\": 1}}")),
            "f:3: agent 10: routes.5: port 1 of agent 20 is already on line 2; expected each "
            "target once\n");
  EXPECT_EQ(refused(with_attrs("{\"name\": \"x\",\n\n\"name\": \"x\"}")),
            "f:4: agent 10: attrs.name: duplicate key (first on line 2); expected unique keys\n");
  EXPECT_EQ(refused(with_box("\"1.1.1.1:1\",\n\"type\": \"dummy\"")),
            "f:3: agent 10: type: duplicate key (first on line 1); expected unique keys\n");
  EXPECT_EQ(refused("{\"1\": {\"type\": \"dummy\", \"box\": \"1.1.1.1:1\"},\n"
                    "\"1\": {\"type\": \"dummy\", \"box\": \"1.1.1.1:1\"}}"),
            "f:2: agent 1: duplicate id (first on line 1); expected a unique id\n");
}

TEST(Reader, AgentsAreNamedByNumbers) {
  const auto named = [](const std::string& id) {
    return "{\"" + id + R"(": {"type": "dummy", "box": "1.1.1.1:1"}})";
  };
  accepted(named("0"));
  accepted(named("65535"));
  for (const std::string wrong : {"65536", "-1", "01", "1 ", "alice"})
    EXPECT_EQ(refused(named(wrong)), "f:1: agent " + wrong +
                                         ": invalid agent id; expected 0 to 65535, "
                                         "without leading zeros\n");
}

TEST(Reader, KeysAndTypesAreKnownAndComplete) {
  EXPECT_EQ(refused("{\"10\": {\n\"kind\": \"dummy\"}}"),
            "f:1: agent 10: type: missing; expected dummy, chat, talk or caller\n"
            "f:1: agent 10: box: missing; expected \"127.0.0.1:5000\" or similar\n"
            "f:2: agent 10: kind: unknown key; expected type, box, attrs or "
            "routes\n");
  const auto typed = [](const std::string& type) {
    return refused(R"({"10": {"box": "1.1.1.1:1",)"
                   "\n\"type\": " +
                   type + "}}");
  };
  EXPECT_EQ(typed("\"dumy\""),
            "f:2: agent 10: type: unknown type dumy; expected dummy, chat, talk or caller\n");
  EXPECT_EQ(typed("\"robot\""),
            "f:2: agent 10: type: known type, not in this build: robot; expected dummy, chat, talk "
            "or caller\n");
  EXPECT_EQ(typed("7"), "f:2: agent 10: type: got 7; expected dummy, chat, talk or caller\n");
  EXPECT_EQ(refused(with_routes("[]")),
            "f:2: agent 10: routes: got a list; expected an object: {...}\n");
  EXPECT_NE(refused(R"({"10": null})").find("f:1: agent 10: got null; "), std::string::npos);
}

TEST(Reader, AttributesFitTheirType) {
  const std::string attrs = "f:2: agent 10: attrs.";
  EXPECT_EQ(refused(with_attrs("{}")), attrs + "name: missing; expected a string\n");
  EXPECT_EQ(refused(with_attrs(R"({"name": 7})")), attrs + "name: got 7; expected a string\n");
  EXPECT_EQ(refused(with_attrs(R"({"name": "x", "nam": 7})")),
            attrs +
                "nam: agents of type chat have no such attribute; expected name, "
                "friends, age, loud, rooms or years\n");
  EXPECT_EQ(refused(with_attrs(R"({"name": "x", "age": 121})")),
            attrs + "age: got 121; expected an integer, 0 to 120\n");
  EXPECT_EQ(refused(with_attrs(R"({"name": "x", "loud": "true"})")),
            attrs + "loud: got \"true\"; expected true or false\n");
  EXPECT_EQ(refused(with_attrs(R"({"name": "x", "rooms": "y"})")),
            attrs + "rooms: got \"y\"; expected a list of strings\n");
  EXPECT_EQ(refused(with_attrs("{\"name\": \"x\", \"years\": [1,\n\"2\"]}")),
            "f:3: agent 10: attrs.years: got \"2\"; expected a list of integers, 0 "
            "to 65535\n");
}

TEST(Reader, WhomAnAgentSendsToHasARoute) {
  accepted(with_attrs(R"({"name": "x", "friends": [7]})"));
  EXPECT_EQ(refused(with_attrs(R"({"name": "x", "friends": [7, 8]})")),
            "f:2: agent 10: attrs.friends: no route for 8; expected \"8\": "
            "{\"<agent>\": <port>} in routes\n");
  EXPECT_EQ(refused("{\"10\": {\"type\": \"caller\", \"box\": \"1.1.1.1:1\",\n\"routes\": {}}}"),
            "f:2: agent 10: routes: no route for 1; expected \"1\": {\"<agent>\": "
            "<port>} in routes\n");
}

TEST(Reader, SomeAttributesHaveAChoiceOrHaveToFitTheRoutes) {
  const auto said = [](const std::string& attrs) {
    return refused(R"({"10": {"type": "caller", "box": "1.1.1.1:1", "routes": {"1": {"10": 1}},)"
                   "\n\"attrs\": " +
                   attrs + "}}");
  };
  EXPECT_EQ(said(R"({"pace": "fast", "others": 1})"), "");
  EXPECT_EQ(said(R"({"pace": "quick"})"),
            "f:2: agent 10: attrs.pace: got \"quick\"; expected slow or fast\n");
  EXPECT_EQ(
      said(R"({"others": 2})"),
      "f:2: agent 10: attrs.others: 2 is not the number of agents that 1 stands for; expected 1\n");
}

TEST(Reader, OfWhatIsNoObjectNothingElseIsSaid) {
  EXPECT_EQ(refused("{\"10\": {\"type\": \"caller\", \"box\": \"1.1.1.1:1\",\n\"attrs\": 5,\n"
                    "\"routes\": []}}"),
            "f:2: agent 10: attrs: got 5; expected an object: {...}\n"
            "f:3: agent 10: routes: got a list; expected an object: {...}\n");
}

TEST(Reader, ARouteThatIsWrongIsNotMissingToo) {
  EXPECT_EQ(refused("{\"10\": {\"type\": \"caller\", \"box\": \"1.1.1.1:1\",\n\"routes\": "
                    "{\"1\": {\"11\": 1}}}}"),
            "f:2: agent 10: routes.1: unknown agent 11; expected 10\n");
}

TEST(Reader, BoxesAreSortedByNameInByteOrder) {
  const Configuration read = accepted(R"({
"1": {"type": "dummy", "box": "127.0.0.1:5000"}, "2": {"type": "dummy", "box": "[0:0::1]:5000"},
"3": {"type": "dummy", "box": "127.0.0.1:10000"}, "4": {"type": "dummy", "box": "Home:1"}})");
  EXPECT_EQ(read.boxes, (std::vector<Box>{{"127.0.0.1:10000", "127.0.0.1", 10000},
                                          {"127.0.0.1:5000", "127.0.0.1", 5000},
                                          {"[::1]:5000", "::1", 5000},
                                          {"home:1", "127.0.0.1", 1}}));
  std::vector<std::size_t> places;
  for (const auto& [id, agent] : read.agents) places.push_back(agent.box);
  EXPECT_EQ(places, (std::vector<std::size_t>{1, 2, 0, 3}));
}

TEST(Reader, SpellingsOfOneAddressAreOneBoxWithTheFirstName) {
  const Configuration read = accepted(R"({"1": {"type": "dummy", "box": "home:5000"},
"2": {"type": "dummy", "box": "127.0.0.1:05000"}, "3": {"type": "dummy", "box": "HOME:5000"}})");
  EXPECT_EQ(read.boxes, (std::vector<Box>{{"home:5000", "127.0.0.1", 5000}}));
}

TEST(Reader, ABoxIsAnAddressOfAHostWithAPort) {
  const auto refusal = [](const std::string& box) {
    const std::string text = refused(with_box('"' + box + '"'));
    const std::string beginning = "f:2: agent 10: box: ";
    EXPECT_TRUE(text.starts_with(beginning)) << text;
    return text.substr(beginning.size(), text.find(';') - beginning.size());
  };
  EXPECT_EQ(refusal("127.0.0.1"), "127.0.0.1 has no port");
  EXPECT_EQ(refusal("[::1]"), "[::1] has no port");
  EXPECT_EQ(refusal("::1:5000"), "::1:5000 has no brackets");
  EXPECT_EQ(refusal("home:0"), "\"0\" is not a valid port");
  EXPECT_EQ(refusal("home:65536"), "\"65536\" is not a valid port");
  EXPECT_EQ(refusal("home:"), "\"\" is not a valid port");
  EXPECT_EQ(refusal(":5000"), ":5000 has no host");
  EXPECT_EQ(refusal("[home]:5000"), "[home]:5000 has no host");
  EXPECT_EQ(refusal("127.0.0.1\\u0000:5000"), "127.0.0.1 :5000 has no host");
  EXPECT_EQ(refusal("nowhere:5000"), "invalid host nowhere");
  EXPECT_EQ(refused(with_box("5000")),
            "f:2: agent 10: box: got 5000; expected \"127.0.0.1:5000\", \"[::1]:5000\" or "
            "\"host.example:5000\"\n");
}

TEST(Reader, BoxesThatCannotListenTogetherAreRefused) {
  const auto both = [](const std::string& first, const std::string& second) {
    return R"({"1": {"type": "dummy", "box": ")" + first +
           "\"},\n\"2\": {\"type\": \"dummy\", \"box\": \"" + second + "\"}}";
  };
  EXPECT_EQ(refused(both("127.0.0.1:5000", "0.0.0.0:5000")),
            "f:2: agent 2: box: 0.0.0.0:5000 conflicts with box 127.0.0.1:5000 of line 1; "
            "expected another port\n");
  EXPECT_NE(refused(both("[::]:5000", "127.0.0.1:5000")), "");
  accepted(both("[::1]:5000", "0.0.0.0:5000"));
  accepted(both("127.0.0.1:5001", "0.0.0.0:5000"));
  accepted(both("127.0.0.2:5000", "127.0.0.1:5000"));
}

TEST(Reader, MasterPortsAreTaken) {
  const std::string box = with_box("\"home:5000\"");
  EXPECT_EQ(refused(box, {{"127.0.0.1", 4000}, {"127.0.0.1", 5000}}),
            "f:2: agent 10: box: home:5000 conflicts with master port 127.0.0.1:5000; expected "
            "another port\n");
  EXPECT_EQ(refused(box, {{"127.0.0.2", 5000}, {"127.0.0.1", 5001}}), "");
  EXPECT_NE(refused(box, {{"0.0.0.0", 5000}}), "");
}

TEST(Reader, AGridHasAtMostAThousandBoxes) {
  const auto boxes = [](int count) {
    std::string json = "{";
    for (int id = 0; id < count; ++id)
      json += (id ? ",\n\"" : "\"") + std::to_string(id) + R"(": {"type": "dummy", "box": "home:)" +
              std::to_string(id + 1) + "\"}";
    return json + "}";
  };
  EXPECT_EQ(accepted(boxes(1000)).boxes.size(), 1000u);
  EXPECT_EQ(refused(boxes(1001)), "f:1001: there are 1001 boxes; expected at most 1000\n");
}

TEST(Reader, AllMistakesAreToldInTheOrderOfTheirLines) {
  const std::string text = refused(R"({
"1": {"type": "dummy", "box": "0.0.0.0:1", "routes": {"1": {"9": 1}}},
"2": {"type": "dumy", "box": "1.1.1.1:1"},
"3": {"type": "chat",
  "box": "1.1.1.1"}
})");
  std::string lines;
  for (std::size_t at = 0; at < text.size(); at = text.find('\n', at) + 1) lines += text[at + 2];
  EXPECT_EQ(lines, "23345") << text;
}

TEST(Reader, AFileWithoutAgentsIsRefused) {
  for (const char* json : {"{}", "[]", "7", "\"x\""})
    EXPECT_NE(refused(json).find("f:1: there are no agents; "), std::string::npos) << json;
}

}  // namespace
}  // namespace ovid::config
