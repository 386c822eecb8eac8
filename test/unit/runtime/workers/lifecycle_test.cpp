#include "runtime/workers/supervision/lifecycle.hpp"

#include <chrono>
#include <sstream>
#include <string>
#include <utility>

#include <gtest/gtest.h>

namespace ovid::workers {
namespace {

/// Plays events on a worker that must start within 10 s. A number lets so many seconds pass.
std::string state_after(const std::string& events) {
  base::Time now{};
  Lifecycle worker(now, std::chrono::seconds(10));
  std::istringstream words(events);
  for (std::string word; words >> word;) {
    if (word == "greet")
      worker.greet();
    else if (word == "close")
      worker.close(now);
    else if (word == "exit")
      worker.exit({Lifecycle::Cause::Crash, "exited"});
    else if (word.starts_with("kill"))
      worker.kill({Lifecycle::Cause::Rejection, word});
    else
      worker.tick(now += std::chrono::seconds(std::stoi(word)));
  }
  if (worker.ending()) return "ended: " + worker.ending()->why.substr(0, 21);
  if (worker.is_open()) return worker.is_ready() ? "ready" : "starting";
  return worker.is_killed() ? "killed" : "closed";
}

TEST(WorkerLifecycle, EachSequenceOfEventsLeadsToItsState) {
  const std::pair<const char*, const char*> cases[] = {
      {"9", "starting"},
      {"10", "killed"},
      {"10 exit", "ended: has not started withi"},
      {"exit", "ended: exited"},
      {"9 greet 100", "ready"},
      {"greet close 0", "closed"},
      {"greet close exit", "ended: exited"},
      {"greet close 1", "killed"},
      {"close 1 exit", "ended: has closed its socket"},
      {"greet kill1 kill2 5 exit", "ended: kill1"},
      {"greet close kill1 1 exit", "ended: kill1"},
      {"greet exit kill1 20", "ended: exited"}};
  for (const auto& [events, state] : cases) EXPECT_EQ(state_after(events), state) << events;
}

TEST(WorkerLifecycleDeathTest, AWorkerNeverReturnsToAnEarlierState) {
  for (const char* events : {"greet greet", "close greet", "kill1 close", "exit exit"})
    EXPECT_DEATH(state_after(events), "only moves towards its end") << events;
}

}  // namespace
}  // namespace ovid::workers
