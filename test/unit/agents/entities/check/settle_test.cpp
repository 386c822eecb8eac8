#include "agents/entities/check/settle.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace ovid::entities {
namespace {

using End = Settled::End;
using std::chrono::hours;
using std::chrono::seconds;

/// An application whose state is two numbers. Each message and timer has a tag for its handler.
struct Toy final : Settleable {
  struct Item : Pending {
    int tag = 0;
  };

  std::vector<Pending> pending() override { return {items.begin(), items.end()}; }
  std::optional<Taken> take(std::size_t index) override {
    const Item item = items[index];
    items.erase(items.begin() + static_cast<std::ptrdiff_t>(index));
    if (item.is_timer) now = std::max(now, item.due);
    taken = {};
    handler(*this, item.tag);
    return has_failed ? std::nullopt : std::optional(taken);
  }
  std::optional<base::Duration> wait(seconds time) override {
    return has_clock ? std::optional(now += time) : std::nullopt;
  }
  std::size_t backlog() override {
    return static_cast<std::size_t>(std::ranges::count(items, false, &Item::is_timer));
  }
  std::uint64_t digest() override {
    return (items.size() << 32) + static_cast<std::uint64_t>(2 * count + (is_done ? 1 : 0));
  }
  bool passes_final_checks() override { return is_done; }
  Demand demand() override { return asked; }

  void send(int tag = 0) { items.push_back({{false, ++sequence}, tag}); }
  void after(base::Duration delay, int tag = 0) {
    items.push_back({{true, ++sequence, now + delay}, tag});
  }

  std::function<void(Toy&, int tag)> handler;
  std::vector<Item> items;
  int count = 0;
  bool is_done = false;
  bool has_failed = false;
  bool has_clock = true;
  Taken taken;
  Demand asked;
  base::Duration now{};
  std::uint64_t sequence = 0;
};

struct Case {
  const char* name;
  std::function<void(Toy&)> begin;
  std::function<void(Toy&, int tag)> handler;
  End end;
  std::uint64_t steps_min = 0;
  std::uint64_t steps_max = 0;
  bool repeats = false;
  bool is_done = false;
  Timers timers = Timers::All;
};

void send_one(Toy& toy) {
  toy.send();
}
void set_timer(Toy& toy) {
  toy.after(seconds(1));
}
void count_for_ever(Toy& toy, int /*tag*/) {
  ++toy.count;
  toy.send();
}
void tick(Toy& toy, int tag) {
  ++toy.count;
  toy.is_done |= tag == 1;
  if (tag == 0) toy.after(seconds(1));
}
auto chain_of(int length) {
  return [length](Toy& toy, int) {
    if (++toy.count < length) toy.send();
  };
}
void spin_until_timer(Toy& toy, int tag) {
  toy.is_done |= tag == 1;
  if (!toy.is_done) toy.send();
}
void send_before_timer(Toy& toy) {
  toy.send();
  toy.after(hours(24 * 30), 1);
}

std::vector<Case> cases_of_work() {
  return {
      {"nothing", [](Toy&) {}, nullptr, End::Finished},
      {"a long chain", send_one, chain_of(15'000), End::Finished, 15'000, 15'000},
      {"a loop in one state", send_one, [](Toy& toy, int) { toy.send(); }, End::Endless, 2, 300,
       true},
      {"a loop that counts", send_one, count_for_ever, End::Endless, 20'000, 20'000},
      {"a loop after a small invented number",
       [](Toy& toy) { toy.send(), toy.asked.largest_invented = 10; }, count_for_ever, End::Endless,
       20'100, 20'100},
      {"a chain as long as an invented number",
       [](Toy& toy) { toy.send(), toy.asked.largest_invented = 7000; }, chain_of(70'000),
       End::Finished, 70'000, 70'000},
      {"a loop after a huge invented number",
       [](Toy& toy) { toy.send(), toy.asked.largest_invented = 86'400; }, count_for_ever,
       End::Unjudged, 20'000, 20'000},
      {"three chains of their own causes",
       [](Toy& toy) { toy.send(), toy.send(), toy.send(), toy.asked.causes = 3; }, chain_of(45'000),
       End::Finished, 45'002, 45'002},
      {"a loop of a workflow", send_one,
       [](Toy& toy, int tag) { count_for_ever(toy, tag), toy.taken.is_of_workflow = true; },
       End::Endless, 5000, 5000},
      {"a loop that doubles", send_one, [](Toy& toy, int) { toy.send(), toy.send(); }, End::Endless,
       10'000, 10'000},
      {"a loop with large states", send_one,
       [](Toy& toy, int tag) { count_for_ever(toy, tag), toy.taken.bytes = 1 << 20; }, End::Endless,
       100, 200},
      {"a loop that a rare choice ends", send_one,
       [tries = 0](Toy& toy, int) mutable {
         toy.taken.has_chosen = true;
         if (++tries < 5000) toy.send();
       },
       End::Finished, 5000, 5000},
      {"a step that fails", send_one,
       [](Toy& toy, int tag) { count_for_ever(toy, tag), toy.has_failed = toy.count == 7; },
       End::Stopped, 6, 6},
  };
}

std::vector<Case> cases_of_time() {
  return {
      {"a loop that a timer ends", send_before_timer, spin_until_timer, End::Finished, 3, 5, false,
       true},
      {"a loop that counts until a timer ends it", send_before_timer,
       [](Toy& toy, int tag) { ++toy.count, spin_until_timer(toy, tag); }, End::Finished, 200,
       20'000, false, true},
      {"the same without a clock", [](Toy& toy) { send_before_timer(toy), toy.has_clock = false; },
       [](Toy& toy, int tag) { ++toy.count, spin_until_timer(toy, tag); }, End::Finished, 202, 202,
       false, true},
      {"a loop that waits for the clock", send_one,
       [](Toy& toy, int) { toy.now < hours(24 * 400) ? toy.send() : void(); }, End::Finished, 2,
       300, true},
      {"timers that are not wanted", set_timer, tick, End::Recurring, 0, 0, false, false,
       Timers::Never},
      {"a chain of timers, although the checks pass",
       [](Toy& toy) { set_timer(toy), toy.is_done = true; },
       [](Toy& toy, int) { ++toy.count < 150 ? set_timer(toy) : void(); }, End::Finished, 150, 150,
       false, true},
      {"a recurring timer while the checks pass",
       [](Toy& toy) { set_timer(toy), toy.is_done = true; }, tick, End::Recurring, 200, 200, false,
       true},
      {"a recurring timer while the checks fail", set_timer, tick, End::Recurring, 20'000, 20'000},
      {"the same for one lap", set_timer, tick, End::Recurring, 200, 200, false, false,
       Timers::ForOneLap},
      {"a recurring timer in one state", set_timer, [](Toy& toy, int) { set_timer(toy); },
       End::Recurring, 2, 300, true},
      {"a recurring timer that sends a message", set_timer,
       [](Toy& toy, int tag) { ++toy.count, tag == 0 ? toy.send(2) : set_timer(toy); },
       End::Recurring, 10'000, 20'000},
      {"a frequent timer before a late one",
       [](Toy& toy) { set_timer(toy), toy.after(hours(24 * 30), 1); }, tick, End::Recurring, 200,
       20'000, false, true},
      {"a year of sleeps beside a heartbeat",
       [](Toy& toy) { set_timer(toy), toy.after(hours(24), 1); },
       [](Toy& toy, int tag) {
         if (tag == 0) return set_timer(toy);
         if (!(toy.is_done = ++toy.count == 365)) toy.after(hours(24), 1);
       },
       End::Recurring, 365, 2000, false, true},
      {"a chain of timers that ends before its timeout",
       [](Toy& toy) { set_timer(toy), toy.after(hours(24), 1); },
       [](Toy& toy, int tag) {
         toy.has_failed = tag == 1;
         ++toy.count < 2000 ? set_timer(toy) : toy.items.clear();
       },
       End::Finished, 2000, 2000},
      {"two chains of timers",
       [](Toy& toy) { set_timer(toy), set_timer(toy), toy.asked.causes = 2; },
       [](Toy& toy, int) { ++toy.count < 30'000 ? set_timer(toy) : void(); }, End::Finished, 30'001,
       30'001},
      {"timers until the checks pass", [](Toy& toy) { set_timer(toy), toy.after(seconds(3), 1); },
       tick, End::Recurring, 3, 3, false, true, Timers::UntilChecksPass},
  };
}

void check(const std::vector<Case>& cases) {
  for (const Case& each : cases) {
    SCOPED_TRACE(each.name);
    Toy toy;
    toy.handler = each.handler;
    each.begin(toy);
    const Settled settled = settle(toy, each.timers, kDefaultFuel);
    EXPECT_EQ(settled.end, each.end);
    EXPECT_GE(settled.steps, each.steps_min);
    EXPECT_LE(settled.steps, each.steps_max);
    EXPECT_EQ(settled.repeats, each.repeats);
    EXPECT_EQ(toy.is_done, each.is_done);
  }
}

TEST(Settle, JudgesWork) {
  check(cases_of_work());
}

TEST(Settle, LetsTimePass) {
  check(cases_of_time());
}

TEST(Settle, TakesWorkOldestFirstAndThenTimersByDeadline) {
  Toy toy;
  toy.handler = [](Toy& own, int tag) { own.count = 10 * own.count + tag; };
  toy.after(seconds(2), 4);
  toy.after(seconds(1), 3);
  toy.send(1);
  toy.send(2);
  std::ranges::reverse(toy.items);
  EXPECT_EQ(settle(toy, Timers::All, kDefaultFuel).end, End::Finished);
  EXPECT_EQ(toy.count, 1234);
}

TEST(Settle, MoreFuelFinishesALongerChain) {
  for (const std::uint64_t fuel : {kDefaultFuel, 2 * kDefaultFuel}) {
    Toy toy;
    toy.handler = chain_of(30'000);
    toy.send();
    const Settled settled = settle(toy, Timers::All, fuel);
    EXPECT_EQ(settled.end, fuel == kDefaultFuel ? End::Endless : End::Finished);
    EXPECT_NE(settled.endless_text("x").find("--fuel"), std::string::npos);
  }
}

}  // namespace
}  // namespace ovid::entities
