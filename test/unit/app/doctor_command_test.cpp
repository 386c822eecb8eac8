#include "app/commands/doctor/doctor_command.hpp"

#include "command_line.hpp"
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace ovid::app {
namespace {

TEST(DoctorCommand, HasTheOptionsThatTheNodesOfAGridShare) {
  const auto options = accepted<DoctorOptions>(
      "doctor --nodes 4 --base-port 4000 --host 10.0.0.1 --grid blue --peer 0=10.0.0.2:7000 "
      "--ephemeral-ok --json");
  EXPECT_EQ(options.plan.mesh.nodes, 4);
  EXPECT_EQ(options.plan.grid, "blue");
  EXPECT_TRUE(options.plan.ephemeral_ok);
  EXPECT_TRUE(options.json);
  EXPECT_EQ(address_of(options.plan.mesh, base::NodeId{0}), (net::Address{"10.0.0.2", 7000}));
  EXPECT_EQ(address_of(options.plan.mesh, base::NodeId{3}), (net::Address{"10.0.0.1", 4003}));
}

TEST(DoctorCommand, ReadsTheSameVariablesAsANode) {
  const auto result = parsed("doctor", with({{"OVID_BASE_PORT", "4000"}, {"OVID_GRID", "blue"}}));
  const auto* options = std::get_if<DoctorOptions>(&result);
  ASSERT_NE(options, nullptr);
  EXPECT_EQ(options->plan.mesh.nodes, 0) << "to be found out";
  EXPECT_EQ(options->plan.mesh.base_port, 4000);
  EXPECT_EQ(options->plan.grid, "blue");
}

TEST(DoctorCommand, RefusesWrongValuesInOneLine) {
  expect_refused("doctor --nodes 1001", "1001");
  expect_refused("doctor 3", "3");
  expect_refused("doctor --nodes 3 --base-port 65534", "65536");
  expect_refused("doctor --nodes 3 --peer 3=127.0.0.1:1", "--peer 3=");
  expect_refused("doctor --peer 1=127.0.0.1:1", "--peer needs --nodes");
  expect_refused("doctor --silence-ms 100", "--silence-ms");
}

/// One node, which is missing.
Examination nobody() {
  Examination all;
  all.ports.emplace_back();
  all.ports[0].address = {"127.0.0.1", 3000};
  return all;
}

TEST(DoctorReport, ForPeopleSaysWhatToDo) {
  const std::string text =
      report(nobody(), {{"not_running", {0}, "Node 0 is not running.", "start it"},
                        {"processors", {}, "There are few.", "", false}});
  EXPECT_EQ(text,
            "A grid of 1 node:\n  node 0 at 127.0.0.1:3000: no listener\n\nProblems:\n- Node 0 is "
            "not running.\n"
            "  What to do: start it.\n\nNotes:\n- There are few.\n");
  EXPECT_TRUE(report(nobody(), {}).ends_with("\nNothing wrong was found.\n"));
}

TEST(DoctorReport, ForProgramsIsOneObjectWhateverCommandLinesHold) {
  Examination all = nobody();
  Process process;
  process.id = 7;
  process.program = "x\xff";
  process.arguments = {"x\xff", "\"\n"};
  all.ports[0].holder = process;
  const std::string text = json_report(all, {{"taken", {0}, "Taken.", "wait"}});
  EXPECT_EQ(std::count(text.begin(), text.end(), '\n'), 1);
  const auto object = nlohmann::json::parse(text);
  EXPECT_EQ(object["well"], false);
  EXPECT_EQ(object["nodes"][0]["process"], 7);
  EXPECT_EQ(object["findings"][0]["kind"], "taken");
  EXPECT_EQ(nlohmann::json::parse(json_report(all, {}))["well"], true);
}

}  // namespace
}  // namespace ovid::app
