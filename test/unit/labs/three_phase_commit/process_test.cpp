// Lab 1 with every order of messages fixed. The master of each process says its lines.

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "grid.hpp"
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "labs/three_phase_commit/recovery.hpp"

namespace ovid::test {
namespace {

/// The song that each running process shows, separated by blanks.
std::string shown(Grid& grid, const std::string& song) {
  std::string all;
  for (const int id : grid.running()) {
    const std::string answer = grid.get(id, song);
    all += (all.empty() ? "" : " ") + answer.substr(answer.rfind(' ') + 1);
  }
  return all;
}

Grid with_a_song(int nodes) {
  Grid grid(nodes);
  grid.start_all();
  grid.say(0, "add song old");
  grid.settle();
  grid.heard();
  return grid;
}

Grid three() {
  return with_a_song(3);
}

TEST(Start, OfSeveralAtOnceTheLowestLeadsAndSaysSo) {
  Grid grid(3);
  grid.start_all();
  EXPECT_EQ(grid.heard(), "0: coordinator 0");
}

TEST(Start, TheFirstLeadsAloneAndALaterOneFollows) {
  Grid grid(3);
  grid.start(1);
  grid.look(1);
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: coordinator 1");
  grid.start(0);
  grid.settle();
  grid.say(0, "add song url");
  grid.settle();
  EXPECT_EQ(grid.heard(), "0: ack commit");
  EXPECT_EQ(shown(grid, "song"), "url url");
}

TEST(Transaction, IsAnsweredWhenAllShowIt) {
  Grid grid = three();
  grid.say(1, "add song new");
  EXPECT_EQ(shown(grid, "song"), "old old old");
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: ack commit");
  EXPECT_EQ(shown(grid, "song"), "new new new");
  grid.say(0, "delete song and nothing else");
  grid.settle();
  EXPECT_EQ(grid.heard(), "0: ack commit");
  EXPECT_EQ(shown(grid, "song"), "NONE NONE NONE");
}

TEST(Transaction, OneNoAbortsItOnce) {
  Grid grid = three();
  grid.say(2, "vote NO");
  for (const char* const line : {"delete song", "add song new"}) {
    grid.say(0, line);
    grid.settle();
  }
  EXPECT_EQ(grid.heard(), "0: ack abort, 0: ack commit");
  EXPECT_EQ(shown(grid, "song"), "new new new");
  grid.say(0, "add song too_long_for_0");
  grid.settle();
  EXPECT_EQ(grid.heard(), "0: ack abort");
}

TEST(Transaction, ADeathBeforeTheVoteAbortsAndOneAfterItDoesNot) {
  for (const auto& [crash, answer] :
       {std::pair("crashBeforeVote", "0: ack abort"), std::pair("crashAfterVote", "0: ack commit"),
        std::pair("crashAfterAck", "0: ack commit")}) {
    Grid grid = three();
    grid.say(1, crash);
    grid.say(0, "add song new");
    grid.settle();
    EXPECT_EQ(grid.heard(), answer) << crash;
    EXPECT_EQ(grid.running(), (std::set{0, 2})) << crash;
  }
}

TEST(Transaction, ACrashWhoseMomentDoesNotComeHappensAtTheEnd) {
  Grid grid = three();
  grid.say(0, "crashPartialCommit 1");
  grid.say(1, "crashAfterAck");
  grid.say(2, "vote NO");
  grid.say(0, "add song new");
  grid.settle();
  EXPECT_EQ(grid.heard(), "0: ack abort, 2: coordinator 2");
  EXPECT_EQ(grid.running(), std::set{2});
}

struct PartialCrash {
  const char* line;
  const char* then;  // shown by the two others
};

TEST(Coordinator, DiesAfterItsMessageHasReachedSomeAndTheOthersFinish) {
  for (const PartialCrash& each : std::array<PartialCrash, 8>{{
           {"crashVoteREQ", "old old"},
           {"crashVoteREQ 1", "old old"},
           {"crashVoteREQ 1,2", "old old"},
           {"crashPartialPreCommit", "old old"},
           {"crashPartialPreCommit 2", "new new"},
           {"crashPretialPreCommit 1 2", "new new"},
           {"crashPartialCommit", "new new"},
           {"crashPartialCommit 1", "new new"},
       }}) {
    Grid grid = three();
    grid.say(0, each.line);
    grid.say(0, "add song new");
    grid.settle();
    EXPECT_EQ(grid.heard(), "1: coordinator 1") << each.line;
    EXPECT_EQ(shown(grid, "song"), each.then) << each.line;
    grid.start(0);
    grid.settle();
    EXPECT_EQ(shown(grid, "song"), std::string(each.then) + " " + std::string(each.then, 3));
    EXPECT_EQ(grid.heard(), "") << "a coordinator that returns follows";
  }
}

TEST(Coordinator, IsTheNextAfterTheDeadOneCyclically) {
  Grid grid = with_a_song(4);
  for (const char* const then : {"1: coordinator 1", "2: coordinator 2", "3: coordinator 3"}) {
    grid.heard();
    grid.say(*grid.running().begin(), "crash");
    grid.settle();
    EXPECT_EQ(grid.heard(), then);
  }
  grid.start(0);
  grid.start(1);
  grid.settle();
  grid.kill(3);
  grid.settle();
  EXPECT_EQ(grid.heard(), "0: coordinator 0");
}

TEST(Coordinator, DiesAndTheOneWhoAskedGetsItsAnswerFirst) {
  Grid grid = three();
  grid.say(0, "crashPartialPreCommit 1");
  grid.say(1, "add song new");
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: ack commit, 1: coordinator 1");
}

TEST(Coordinator, DiesBeforeItHasReadARequestThatIsThenCarriedOutOnce) {
  Grid grid = three();
  grid.say(2, "add song new");
  grid.kill(0);
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: coordinator 1, 2: ack commit");
  EXPECT_EQ(std::ranges::count_if(grid.log(1),
                                  [](const auto& record) { return record.starts_with("start"); }),
            2);
}

TEST(Coordinator, IsNobodyWhoHasNotMetTheNewProcessOfAMember) {
  Grid grid = three();
  grid.kill(1);
  grid.start(1);
  grid.settle({1, 2});  // only 0 sees that; all are members again
  grid.kill(0);
  grid.settle({1, 2});
  grid.heard();
  grid.say(2, "add song new");
  EXPECT_EQ(grid.deliver(1, 2), "down");
  grid.settle({1, 2});
  EXPECT_EQ(grid.heard(), "");
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: coordinator 1, 2: ack commit");
}

TEST(Termination, TheUncertainGetAPrecommitBeforeAnybodyCommits) {
  Grid grid = with_a_song(4);
  grid.say(0, "crashPartialPreCommit 2");
  grid.say(0, "add song new");
  while (grid.running().contains(0))
    for (const int id : {0, 1, 2, 3}) {
      if (grid.running().contains(0) && grid.waits(0, id)) grid.deliver(0, id);
      if (grid.running().contains(0) && grid.waits(id, 0)) grid.deliver(id, 0);
    }
  for (const int id : {1, 2, 3}) grid.deliver_until("down", 0, id);
  for (const int id : {2, 3}) grid.deliver_until("here member alone", id, 1);
  for (const int id : {2, 3}) {
    grid.deliver_until("lead", 1, id);
    EXPECT_EQ(grid.log(1).back(), "live 1/1,2,3");
    grid.deliver_until("report", id, 1);
  }
  EXPECT_EQ(grid.log(1).back(), "precommit");
  grid.deliver_until("precommit", 1, 3);
  EXPECT_EQ(shown(grid, "song"), "old old old");
  grid.deliver_until("acknowledge", 3, 1);
  EXPECT_EQ(shown(grid, "song"), "new old old");
  grid.settle();
  EXPECT_EQ(shown(grid, "song"), "new new new");
}

/// 1 dies; 0 returns, and joins 2, and goes on alone when 2 dies.
TEST(TotalFailure, EarlierGroupsDoNotTellWhoWasTheLastToFail) {
  using namespace three_phase_commit;
  const auto report = [](const Group& group) { return Report{{}, Standing::Recovered, group}; };
  const base::NodeId one{1};
  const base::NodeId two{2};
  EXPECT_FALSE(know_all({{one, report({4, {one, two}})}, {two, report({5, {{0}, two}})}}));
  EXPECT_TRUE(know_all({{one, report({5, {one, two}})}, {two, report({5, {{0}, two}})}}));
}

/// All have died one after the other, in this order; the last one alone has the last song.
Grid after_total_failure(const std::vector<int>& order) {
  Grid grid = with_a_song(static_cast<int>(order.size()));
  int number = 0;
  for (const int id : order) {
    grid.say(order.back(), "add last " + std::to_string(++number));
    grid.settle();
    grid.kill(id);
    grid.settle();
  }
  grid.heard();
  return grid;
}

/// Whoever returns first holds an add until the last to fail is back.
void fail_and_return_in_every_order(const std::vector<int>& all) {
  std::vector<int> failed = all;
  do {
    std::vector<int> back = all;
    do {
      Grid grid = after_total_failure(failed);
      std::string answers;
      const std::string first = std::to_string(back[0]);
      bool done = false;
      for (const int id : back) {
        grid.start(id);
        grid.settle();
        if (id == back[0]) {
          grid.look(id);
          grid.settle();
          EXPECT_EQ(grid.heard(), first + ": coordinator " + first);
          grid.say(id, "add song held");
          grid.settle();
        }
        // The answer to a line that is held is the coordinator once more.
        done = done || id == failed.back();
        const std::string heard = grid.heard();
        if (id == back[0] && !done) {
          EXPECT_EQ(heard, first + ": coordinator " + first);
          EXPECT_EQ(shown(grid, "song"), "old");
        } else {
          EXPECT_EQ(heard, id == failed.back() ? first + ": ack commit" : "");
        }
        if (done) {
          EXPECT_EQ(grid.get(id, "last"),
                    std::to_string(id) + ": resp " + std::to_string(all.size()));
        }
      }
      for (const int id : all) {
        EXPECT_EQ(grid.get(id, "song"), fmt::format("{}: resp held", id));
        EXPECT_EQ(grid.get(id, "last"), fmt::format("{}: resp {}", id, all.size()));
      }
    } while (std::next_permutation(back.begin(), back.end()));
  } while (std::next_permutation(failed.begin(), failed.end()));
}

TEST(TotalFailure, NothingIsDecidedBeforeTheLastToFailIsBack) {
  fail_and_return_in_every_order({0, 1, 2});
  fail_and_return_in_every_order({0, 1, 2, 3});
}

TEST(TotalFailure, NobodyGoesOnWithoutTheLastToFailUntilThatKnowsOfIt) {
  Grid grid = with_a_song(2);
  grid.kill(0);
  grid.settle();
  grid.kill(1);
  grid.start(0);
  grid.look(0);
  grid.start(1);
  grid.heard();
  for (bool is_told = false; !is_told;)
    for (const auto& [from, to] : {std::pair(1, 0), {0, 0}, {1, 1}, {0, 1}})
      if (!is_told && grid.waits(from, to))
        is_told = grid.deliver(from, to).starts_with("members") && to == 1;
  grid.kill_unsynced(1);
  grid.settle();
  grid.say(0, "add song new");
  grid.settle();
  EXPECT_EQ(grid.heard().find("ack"), std::string::npos);
  grid.kill(0);
  grid.start(1);
  grid.look(1);
  grid.say(1, "add song other");
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: coordinator 1, 1: ack commit");
}

TEST(TotalFailure, OfAllAtOnceIsOverWhenAllAreBack) {
  Grid grid = three();
  grid.kill_all();
  grid.start(2);
  grid.look(2);
  grid.start(1);
  grid.settle();
  EXPECT_EQ(grid.heard(), "2: coordinator 2");
  grid.say(1, "delete song");
  grid.settle();
  EXPECT_EQ(grid.heard(), "2: coordinator 2");
  grid.start(0);
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: ack commit");
  EXPECT_EQ(shown(grid, "song"), "NONE NONE NONE");
}

TEST(Recovery, WhoReturnsTakesOverWhatItHasMissed) {
  Grid grid = three();
  grid.say(1, "crash");
  grid.settle();
  for (const char* const line : {"add song new", "add other url", "vote NO", "delete other"}) {
    grid.say(0, line);
    grid.settle();
  }
  grid.start(1);
  EXPECT_EQ(grid.get(1, "song"), "1: resp old") << "a get is answered at once";
  grid.settle();
  EXPECT_EQ(shown(grid, "song"), "new new new");
  EXPECT_EQ(shown(grid, "other"), "url url url");
}

TEST(Recovery, WhoHasDecidedMoreGivesItToACoordinatorThatBeganAnew) {
  Grid grid(3);
  grid.start(0);
  grid.look(0);
  grid.settle();
  grid.say(0, "add song url");
  grid.settle();
  grid.kill(0);
  grid.start(1);
  grid.look(1);
  grid.settle();
  grid.start(0);
  grid.settle();
  EXPECT_EQ(shown(grid, "song"), "url url");
}

TEST(Settled, IsAnsweredWhenNothingIsInProgressAnywhere) {
  Grid grid = three();
  grid.say(1, "add song new");
  grid.say(2, "settled");
  EXPECT_EQ(grid.heard(), "");
  grid.settle();
  EXPECT_EQ(grid.heard(), "1: ack commit, 2: settled 0,1,2");
}

TEST(Line, ThatNoMasterSaysHasNoAnswer) {
  Grid grid = three();
  for (const char* const line :
       {"", "  ", "add", "add song", "delete", "get", "vote", "vote YES", "Get song", "broadcast x",
        "crashVoteREQ one", "crashPartialCommit 1000", "crashNow"})
    grid.say(0, line);
  grid.settle();
  EXPECT_EQ(grid.heard(), "");
  EXPECT_EQ(grid.running().size(), 3U);
}

TEST(Line, ThatNobodySaysHasAnErrorForThoseWhoKnowSettled) {
  Grid grid = three();
  grid.say(0, "settled");
  grid.settle();
  grid.heard();
  grid.say(0, "hello");
  EXPECT_EQ(grid.heard(), "0: error unknown line: hello");
}

}  // namespace
}  // namespace ovid::test
