// Random lives of a store: whatever is appended and checkpointed, and however often processes and
// machines crash, what is found is all that was durable, and after it whole transactions.

#include <algorithm>
#include <string>
#include <vector>

#include "machine.hpp"
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace ovid::store_test {
namespace {

/// What an agent's values would be, as text_of() writes them.
struct Expected {
  std::string checkpoint;
  std::string appended;
  std::string text() const { return checkpoint + appended; }
};
using State = std::map<store::AgentNumber, Expected>;

/// Compares a store with what it should contain after each of its transactions.
class Life {
 public:
  Life(std::uint64_t seed, std::size_t sector_bytes)
      : machine_({.segment_bytes = 1500, .ahead_bytes = 300 * (seed % 3)}, seed, sector_bytes) {
    start();
  }

  void step(int choice) {
    if (choice < 50)
      write(choice);
    else if (choice < 80)
      sync({});
    else if (choice < 85)
      move();
    else if (choice < 90)
      sync(machine_.random.below(9));
    else
      fail(choice);
  }

 private:
  void write(int choice) {
    const store::AgentNumber agent = choice % 3 == 0 ? kFirst : kSecond;
    const std::string value = std::to_string(++values_) +
                              std::string(machine_.random.below(choice % 5 == 0 ? 900 : 60), 'x');
    Expected& expected = now_[agent];
    if (choice % 10 == 3) {
      machine_.checkpoint(value, agent);
      expected = {value + "|", ""};
    } else {
      machine_.append(value, agent);
      expected.appended += (expected.appended.empty() ? "" : ",") + value;
    }
  }

  /// Makes a transaction, and crashes after so many steps if a number is given.
  void sync(std::optional<std::size_t> steps) {
    if (!machine_.log->has_pending()) return;
    possible_.push_back(now_);
    if (machine_.carry_out(machine_.log->seal(), steps)) {
      machine_.log->done();
      possible_ = {now_};
    } else {
      crash();
    }
  }

  void move() {
    const auto wanted =
        machine_.log->wanted(machine_.random.chance(1, 2) ? store::Gain::Any : store::Gain::Much);
    if (!wanted) return;
    const std::vector<store::File> files = machine_.folder.files();
    const auto file = std::ranges::find(files, *wanted, &store::File::name);
    RC_ASSERT(file != files.end());
    RC_ASSERT(!machine_.log->move(*file));
    if (machine_.random.chance(1, 2)) write(static_cast<int>(machine_.random.below(50)));
    if (machine_.log->wanted()) return move();
    sync(machine_.random.chance(1, 4) ? std::optional<std::size_t>(machine_.random.below(9))
                                      : std::nullopt);
  }

  void fail(int choice) {
    if (!machine_.log->has_pending()) return;
    machine_.folder.set_fault(choice % 2 == 0 ? sim::DiskFault::Full : sim::DiskFault::Error);
    possible_.push_back(now_);
    // A full disk may have room for this transaction.
    if (machine_.carry_out(machine_.log->seal())) possible_ = {now_};
    machine_.folder.set_fault(sim::DiskFault::None);
    crash();
  }

  void crash() {
    if (machine_.random.chance(1, 2)) machine_.folder.crash(machine_.random);
    start();
  }

  void start() {
    const auto refusal = machine_.start();
    if (refusal) RC_FAIL(refusal->why);
    const auto found = std::ranges::find_if(possible_, [this](const State& state) {
      return std::ranges::all_of(std::vector{kFirst, kSecond}, [&](store::AgentNumber agent) {
        const auto expected = state.find(agent);
        return machine_.values[agent] == (expected == state.end() ? "" : expected->second.text());
      });
    });
    RC_ASSERT(found != possible_.end());
    now_ = *found;
    // What a process has found is durable.
    possible_ = {now_};
  }

  Machine machine_;
  int values_ = 0;
  State now_;
  std::vector<State> possible_{{}};  // after a crash: what is durable, and the transaction after it
};

RC_GTEST_PROP(AStoresLife, LosesNothingDurableAndNoPartOfATransaction,
              (std::uint64_t seed, bool large_sectors)) {
  Life life(seed, large_sectors ? 4096 : 512);
  for (const int choice : *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 100)))
    life.step(choice);
}

}  // namespace
}  // namespace ovid::store_test
