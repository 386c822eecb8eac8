// A short history for each verdict of each checker, and a valid one for each workload.
//
// A line is "[COUNTx] [ROLE] NODE TYPE NAME=JSON... -> ok|error|timeout NAME=JSON...". Its
// operation takes one second, and the next begins two seconds later. Each node has one client.

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "verify/maelstrom/services.hpp"
#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {
namespace {

using namespace std::chrono_literals;
using Kinds = std::set<std::string>;
using Role = Operation::Role;

struct Row {
  std::string workload;
  Kinds expected;
  std::vector<std::string> lines;
  void (*configure)(TestOptions& options) = nullptr;
};

void require_availability(TestOptions& options) {
  options.availability = 1;
}
void allow_uncommitted(TestOptions& options) {
  options.model = transactions::Model::ReadUncommitted;
}
void add_partitions(TestOptions& options) {
  allow_uncommitted(options);
  options.nemeses = {Nemesis::Partition};
}

const std::string kSend0 = R"(n0 send key="k" msg=7 -> ok offset=0)";
const std::string kSend1 = R"(n0 send key="k" msg=8 -> ok offset=1)";
const std::string kSend2 = R"(n0 send key="k" msg=9 -> ok offset=2)";
const std::string kPoll01 = R"(n0 poll offsets={"k":0} -> ok msgs={"k":[[0,7],[1,8]]})";
const std::string kCommit1 = R"(then n0 commit_offsets offsets={"k":1} -> ok)";
const std::string kList = R"(n0 list_committed_offsets keys=["k"] -> ok offsets=)";
const std::string kWrite = R"(n0 txn txn=[["w",1,1]] -> ok txn=[["w",1,1]])";
const std::string kReadNothing = R"(n1 txn txn=[["r",1,null]] -> ok txn=[["r",1,null]])";
const std::string kAppend = R"(n0 txn txn=[["append",1,1]] -> ok txn=[["append",1,1]])";
const std::string kRead = R"(n1 txn txn=[["r",1,null]] -> ok txn=[["r",1,)";

// clang-format off
const std::vector<Row> kRows{
  {"echo", {}, {"n0 echo echo=1 -> ok echo=1"}},
  {"echo", {"wrong-echo"}, {"n0 echo echo=1 -> ok echo=2"}},
  {"echo", {"wrong-echo"}, {"n0 echo echo=1 -> ok echo=1", "n0 echo echo=1 -> timeout"}},

  {"unique-ids", {}, {"n0 generate -> ok id=1", R"(n1 generate -> ok id="1")"}},
  {"unique-ids", {"duplicate-id"}, {"n0 generate -> ok id=[1]", "n1 generate -> ok id=[1]"}},
  {"unique-ids", {"no-progress"}, {"n0 generate -> error code=11"}},
  {"unique-ids", {}, {"n0 generate -> ok id=1", "20x n0 generate -> timeout"}},
  {"unique-ids", {"rare-success"}, {"n0 generate -> ok id=1", "21x n0 generate -> timeout"}},
  {"unique-ids", {}, {"n0 generate -> ok id=1", "21x faulty n0 generate -> timeout"}},
  {"unique-ids", {"unavailable"}, {"n0 generate -> ok id=1", "n0 generate -> timeout"},
   require_availability},
  {"unique-ids", {"malformed-reply"}, {"n0 generate -> ok id=1", "n0 generate -> ok id=2 more=3"}},
  {"unique-ids", {"malformed-reply"}, {"n0 generate -> ok id=1", "n0 generate -> error"}},

  {"broadcast", {}, {"n0 broadcast message=1 -> ok", "n1 read -> ok messages=null",
                     "final n1 read -> ok messages=[1]"}},
  {"broadcast", {"lost-message"}, {"n0 broadcast message=1 -> ok", "n1 read -> ok messages=[]"}},
  {"broadcast", {"nothing-read"}, {"n1 read -> ok messages=[]", "n0 broadcast message=1 -> ok"}},
  {"broadcast", {"invented-message"}, {"n0 broadcast message=1 -> ok",
                                       "n1 read -> ok messages=[1,2]"}},
  {"broadcast", {"repeated-message"}, {"n0 broadcast message=1 -> ok",
                                       "n1 read -> ok messages=[1,1]"}},
  {"broadcast", {"incomplete-node"}, {"n0 broadcast message=1 -> ok",
                                      "final n1 read -> ok messages=[]",
                                      "final n0 read -> ok messages=[1]"}},
  {"broadcast", {"failed-final-read"}, {"n0 broadcast message=1 -> ok",
                                        "final n0 read -> ok messages=[1]",
                                        "final n1 read -> timeout"}},

  {"g-set", {}, {"n0 add element=1 -> ok", "n0 add element=2 -> timeout",
                 "final n1 read -> ok value=[1]"}},
  {"g-set", {"lost-element"}, {"n0 add element=1 -> ok", "n0 add element=2 -> timeout",
                               "n0 read -> ok value=[1,2]", "n0 read -> ok value=[1]"}},
  {"g-set", {"invented-element"}, {"n0 read -> ok value=[1]", "n0 add element=1 -> ok",
                                   "n0 read -> ok value=[1]"}},
  {"g-set", {"repeated-element"}, {"n0 add element=1 -> ok", "n1 read -> ok value=[1,1]"}},

  {"g-counter", {}, {"n0 add delta=2 -> ok", "n1 read -> ok value=0",
                     "final n1 read -> ok value=2"}},
  {"g-counter", {"wrong-count"}, {"n0 add delta=2 -> ok", "final n1 read -> ok value=0"}},
  {"g-counter", {"impossible-count"}, {"n0 add delta=2 -> ok", "n1 read -> ok value=3"}},
  {"g-counter", {"no-convergence"}, {"n0 add delta=2 -> ok", "n0 add delta=3 -> error code=11",
                                     "final n0 read -> ok value=5", "final n1 read -> ok value=2"}},
  {"pn-counter", {}, {"n0 add delta=2 -> ok", "n0 add delta=-5 -> timeout",
                      "final n1 read -> ok value=-3"}},
  {"pn-counter", {"wrong-count"}, {"n0 add delta=2 -> ok", "n0 add delta=-5 -> timeout",
                                   "final n1 read -> ok value=-1"}},

  {"lin-kv", {}, {"n0 write key=0 value=1 -> ok", "n1 cas key=0 from=1 to=2 -> ok",
                  "30x n1 cas key=0 from=1 to=3 -> error code=22", "n0 read key=0 -> ok value=2"}},
  {"lin-kv", {"not-linearizable"}, {"n0 write key=0 value=1 -> ok", "n0 write key=0 value=2 -> ok",
                                    "n1 read key=0 -> ok value=1"}},
  {"lin-kv", {"untrue-error"}, {"n0 write key=0 value=1 -> ok", "n1 read key=0 -> error code=20",
                                "n1 read key=0 -> ok value=1"}},

  {"kafka", {}, {kSend0, kSend1, kPoll01, kCommit1, kList + R"({"k":1})", "final " + kPoll01},
   require_availability},
  {"kafka", {"unavailable"}, {kSend0, kSend1, kPoll01, kCommit1,
                              R"(n1 poll offsets={"k":1} -> ok msgs={"k":[[1,8]]})",
                              R"(then n1 commit_offsets offsets={"k":1} -> error code=22)"},
   require_availability},
  {"kafka", {"inconsistent-offsets"}, {kSend0, R"(n1 send key="k" msg=8 -> ok offset=0)",
                                       R"(n0 poll offsets={"k":0} -> ok msgs={"k":[[0,7]]})"}},
  {"kafka", {"duplicate"}, {kSend0, R"(n0 poll offsets={"k":0} -> ok msgs={"k":[[0,7],[1,7]]})"}},
  {"kafka", {"G1a"}, {kSend0, R"(n0 send key="k" msg=8 -> error code=11)", kPoll01}},
  {"kafka", {"lost-write"}, {kSend0, kSend1,
                             R"(n0 poll offsets={"k":1} -> ok msgs={"k":[[1,8]]})"}},
  {"kafka", {"unseen"}, {kSend0, kSend1, kSend2, kPoll01}},
  {"kafka", {"nonmonotonic-send"}, {kSend1, kSend0, kPoll01}},
  {"kafka", {"nonmonotonic-poll"}, {kSend0, kSend1, kPoll01, kPoll01}},
  {"kafka", {"poll-skip"}, {kSend0, kSend1, kSend2, kPoll01,
                            R"(n1 poll offsets={"k":0} -> ok msgs={"k":[[0,7],[2,9]]})"}},
  {"kafka", {"misplaced-poll"}, {kSend0, kSend1, kPoll01,
                                 R"(n1 poll offsets={"k":0} -> ok msgs={"k":[[1,8]]})"}},
  {"kafka", {"invented-message"}, {kSend0, kPoll01}},
  {"kafka", {"incomplete-node"}, {kSend0, kSend1, "final " + kPoll01,
                                  R"(final n1 poll offsets={"k":0} -> ok msgs={})"}},
  {"kafka", {"forgotten-commit"}, {kSend0, kSend1, kPoll01, kCommit1, kList + "{}"}},
  {"kafka", {"forgotten-commit"}, {kSend0, kSend1, kPoll01, kCommit1, kList + R"({"k":0})"}},
  // Another consumer may overwrite the offset with a lower one.
  {"kafka", {}, {kSend0, kSend1, R"(n1 poll offsets={"k":0} -> ok msgs={"k":[[0,7]]})",
                 R"(then n1 commit_offsets offsets={"k":0} -> ok)", kPoll01, kCommit1,
                 kList + R"({"k":0})"}},
  {"kafka", {"invented-commit"}, {kSend0, kSend1, kPoll01, kCommit1, kList + R"({"k":5})"}},

  {"txn-rw-register", {}, {kWrite, kRead + "1]]"}},
  {"txn-rw-register", {"garbage-read"}, {kWrite, kRead + "2]]"}},
  {"txn-rw-register", {"altered-transaction"}, {R"(n0 txn txn=[["w",1,1]] -> ok txn=[])"}},
  {"txn-rw-register", {"G1a"}, {R"(n0 txn txn=[["w",1,1]] -> error code=30)", kRead + "1]]"}},
  {"txn-rw-register", {}, {R"(n0 txn txn=[["w",1,1]] -> error code=30)", kRead + "1]]"},
   allow_uncommitted},
  {"txn-rw-register", {"invisible-writes"}, {kWrite, "51x " + kReadNothing}, allow_uncommitted},
  {"txn-rw-register", {}, {kWrite, "51x " + kReadNothing, kRead + "1]]"}, allow_uncommitted},
  {"txn-rw-register", {}, {kWrite, "51x " + kReadNothing}, add_partitions},
  {"txn-rw-register", {"invisible-writes"}, {kWrite, "11x probe " + kReadNothing}, add_partitions},
  {"txn-rw-register", {}, {kWrite, "probe " + kReadNothing,
                           R"(probe n1 txn txn=[["r",1,null]] -> timeout)"}, require_availability},
  {"txn-list-append", {}, {kAppend, kRead + "[1]]]"}},
  {"txn-list-append", {"garbage-read"}, {kAppend, kRead + "[1,2]]]"}},
  {"txn-list-append", {"duplicate-elements"}, {kAppend, kRead + "[1,1]]]"}},
};
// clang-format on

void add_line(const std::string& line, const Workload& workload, History& history) {
  const std::map<std::string, Role> roles{{"final", Role::Final},
                                          {"then", Role::FollowUp},
                                          {"probe", Role::Probe},
                                          {"faulty", Role::Planned}};
  std::istringstream words(line);
  Operation operation;
  std::string word;
  int count = 1;
  if (words >> word; word.ends_with('x')) {
    count = std::stoi(word);
    words >> word;
  }
  if (roles.contains(word)) {
    operation.role = roles.at(word);
    operation.may_meet_fault = word == "faulty";
    words >> word;
  }
  operation.node = word;
  operation.worker = operation.process = std::stoul(word.substr(1));
  words >> word;
  operation.request = {{"type", word}};
  for (Json* body = &operation.request; words >> word;) {
    if (const std::size_t at = word.find('='); at != std::string::npos)
      (*body)[word.substr(0, at)] = Json::parse(word.substr(at + 1));
    else if (word == "ok" || word == "error")
      *(body = &operation.reply) = {{"type", word == "ok" ? operation.type() + "_ok" : word}};
  }
  workload.classify(operation);
  for (; count > 0; --count) {
    operation.invoked = 3s * std::ssize(history);
    operation.completed = operation.invoked + 1s;
    history.push_back(operation);
  }
}

Kinds kinds_found(const TestOptions& options, const Workload& workload, const History& history) {
  Findings findings;
  workload.check(history, findings);
  check_progress(options, workload, history, findings);
  Kinds kinds;
  for (const base::Finding& each : findings.problems) kinds.insert(each.kind);
  return kinds;
}

TEST(MaelstromCheckers, EachHistoryHasExactlyItsFindings) {
  for (const Row& row : kRows) {
    TestOptions options{.workload = row.workload, .nodes = {"n0", "n1"}, .workers = 2};
    if (row.configure) row.configure(options);
    const auto workload = make_workload(options);
    History history;
    for (const std::string& line : row.lines) add_line(line, *workload, history);
    EXPECT_EQ(kinds_found(options, *workload, history), row.expected)
        << row.workload << ": " << testing::PrintToString(row.lines);
  }
}

TEST(MaelstromCheckers, TheTableHasEveryProblemAndAValidHistoryOfEveryWorkload) {
  for (const Problem each : all_problems()) {
    // The runner finds the first two, and the third needs a long history.
    if (each == Problem::StrayReply || each == Problem::NoOperations || each == Problem::Undecided)
      continue;
    const Kinds kinds{finding_of(each).kind};
    EXPECT_GT(std::ranges::count(kRows, kinds, &Row::expected), 0) << *kinds.begin();
  }
  for (const std::string& name : workload_names())
    EXPECT_TRUE(std::ranges::any_of(kRows, [&](const Row& row) {
      return row.workload == name && row.expected.empty();
    })) << name;
}

TEST(MaelstromCheckers, APollAndItsCommitAreOneOperationWithTheStatusOfTheCommit) {
  const TestOptions options{.workload = "kafka"};
  const auto workload = make_workload(options);
  History history;
  add_line(kPoll01, *workload, history);
  add_line(R"(n1 send key="k" msg=9 -> ok offset=2)", *workload, history);
  add_line(R"(then n0 commit_offsets offsets={"k":1} -> timeout)", *workload, history);
  const std::vector<CountedOperation> counted = counted_operations(history);
  ASSERT_EQ(counted.size(), 2U);
  EXPECT_EQ(counted[0].first->type(), "poll");
  EXPECT_EQ(counted[0].last->status, Operation::Status::Info);
  EXPECT_EQ(counted[1].last->status, Operation::Status::Ok);
}

TEST(MaelstromServices, SeqKvSaysWhichOfItsRepliesAreStale) {
  Services services(1);
  for (int value = 1; value <= 20; ++value)
    services.answer({"n0", "seq-kv", {{"type", "write"}, {"key", 0}, {"value", value}}});
  std::set<bool> seen;
  for (int i = 0; i < 30; ++i) {
    const auto [reply, missed] = services.answer({"n1", "seq-kv", {{"type", "read"}, {"key", 0}}});
    EXPECT_EQ(missed.value_or(0) == 20, member(reply, "value") != 20);
    seen.insert(missed.has_value());
  }
  EXPECT_EQ(seen.size(), 2U);
}

}  // namespace
}  // namespace ovid::maelstrom
