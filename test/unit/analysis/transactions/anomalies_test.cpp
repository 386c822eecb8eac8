#include "analysis/transactions/anomalies.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "analysis/history/parse_error.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::transactions {
namespace {

using Transactions = std::vector<Transaction>;
using Database = std::map<std::string, std::vector<std::string>>;

void write_to(Database& data, const Access& access) {
  if (access.kind == Access::Kind::Write) data[access.key].clear();
  if (access.kind != Access::Kind::Read) data[access.key].push_back(access.values[0]);
}

bool explains(Database data, const Transaction& transaction) {
  return transaction.outcome != Outcome::Committed ||
         std::ranges::all_of(transaction.accesses, [&](const Access& each) {
           write_to(data, each);
           return each.kind != Access::Kind::Read || data[each.key] == each.values;
         });
}

/// Tries every order of commits, every outcome of the unknown ones, and every snapshot.
bool has_execution(const Transactions& left, Model model, std::vector<Database> states = {{}}) {
  if (std::ranges::count(left, Outcome::Committed, &Transaction::outcome) == 0) return true;
  for (const Transaction& next : left) {
    const auto precedes = [&](const Transaction& each) {
      return each.outcome == Outcome::Committed && each.completed < next.invoked;
    };
    if (next.outcome == Outcome::Aborted ||
        (model == Model::StrictSerializable && std::ranges::any_of(left, precedes)))
      continue;
    const auto is_snapshot = [&](Database& state) {
      return explains(state, next) && std::ranges::all_of(next.accesses, [&](const Access& each) {
               return each.kind == Access::Kind::Read || state[each.key] == states.back()[each.key];
             });
    };
    if (!std::any_of(model == Model::SnapshotIsolation ? states.begin() : states.end() - 1,
                     states.end(), is_snapshot))
      continue;
    Transactions rest = left;
    rest.erase(rest.begin() + (&next - left.data()));
    std::vector<Database> more = states;
    more.push_back(states.back());
    for (const Access& each : next.accesses) write_to(more.back(), each);
    if (has_execution(rest, model, more)) return true;
  }
  return false;
}

/// From a database that reads from old states, and unless `is_read_committed` also from dirty ones.
/// The last transaction reads everything.
Transactions random_transactions(std::uint64_t seed, Access::Kind write, bool is_read_committed) {
  sim::SeededRandom random(seed);
  Transactions all;
  std::vector<Database> states(1);
  Database data;
  for (int time = 0, value = 0; time < 4; ++time) {
    Transaction& made = all.emplace_back(Transaction{
        "",
        {},
        random.chance(3, 4) ? Outcome::Committed : static_cast<Outcome>(1 + random.below(2)),
        time - static_cast<int>(random.below(3)),
        time});
    const bool commits = made.outcome == Outcome::Committed ||
                         (made.outcome == Outcome::Unknown && random.chance(1, 2));
    Database view = random.chance(1, 2) ? data : states[random.below(states.size())];
    for (auto count = 1 + random.below(3); count > 0; --count) {
      const std::string key = std::to_string(random.below(2));
      if (is_read_committed && random.chance(1, 2) && view[key] != data[key]) view[key] = data[key];
      if (random.chance(1, 2)) {
        made.accesses.push_back(
            {Access::Kind::Read, key, view[key], write == Access::Kind::Append});
        continue;
      }
      if (is_read_committed) view[key] = data[key];  // it takes a lock
      write_to(view, made.accesses.emplace_back(Access{write, key, {std::to_string(++value)}}));
      if (commits) write_to(data, made.accesses.back());
      if (!is_read_committed && random.chance(1, 8)) states.push_back(view);
    }
    states.push_back(data);
  }
  all.push_back({"",
                 {{Access::Kind::Read, "0", data["0"]}, {Access::Kind::Read, "1", data["1"]}},
                 Outcome::Committed,
                 9,
                 9});
  return all;
}

bool passes(const Transactions& all, Model model) {
  const auto found = find_anomalies(all);
  return found.empty() || found[0].forbidden_from > model;
}

TEST(Anomalies, AgreeWithBruteForceOnListsAndAreNeverFalseOnRegisters) {
  std::map<Model, int> valid;
  for (std::uint64_t seed = 0; seed < 4000; ++seed)
    for (const auto write : {Access::Kind::Append, Access::Kind::Write}) {
      ASSERT_TRUE(passes(random_transactions(seed, write, true), Model::ReadCommitted)) << seed;
      const Transactions all = random_transactions(seed, write, false);
      for (const Model model :
           {Model::SnapshotIsolation, Model::Serializable, Model::StrictSerializable}) {
        const bool is_valid = has_execution(all, model);
        valid[model] += is_valid ? 1 : 0;
        if (!is_valid && write == Access::Kind::Write) continue;
        ASSERT_EQ(passes(all, model), is_valid)
            << "seed " << seed << ", model " << static_cast<int>(model);
      }
    }
  EXPECT_GT(8000 - valid[Model::SnapshotIsolation], 500);
  EXPECT_GT(valid[Model::SnapshotIsolation], valid[Model::Serializable]);
  EXPECT_GT(valid[Model::Serializable], valid[Model::StrictSerializable]);
  EXPECT_GT(valid[Model::StrictSerializable], 500);
}

/// From a database without isolation, which interleaves transactions and never undoes a write. Its
/// reads are stale one time in `fresh_reads`. The last transaction reads everything.
Transactions interleaved_transactions(std::uint64_t seed, Access::Kind write, std::size_t count,
                                      std::uint64_t length_max, std::uint64_t fresh_reads) {
  sim::SeededRandom random(seed);
  Transactions all(count);
  std::vector<std::size_t> steps;  // Each names its transaction.
  for (std::size_t i = 0; i < count; ++i) {
    steps.insert(steps.end(), 3 + random.below(length_max), i);
    if (random.chance(3, 4)) all[i].outcome = Outcome::Committed;
  }
  for (std::size_t i = 0; i < steps.size(); ++i)
    std::swap(steps[i], steps[i - random.below(std::min<std::size_t>(i, 6) + 1)]);
  std::vector<Database> states(1);
  std::int64_t time = 0;
  for (auto step = steps.begin(); step != steps.end(); ++step) {
    Transaction& each = all[*step];
    each.completed = ++time;
    if (each.invoked == 0) each.invoked = time;
    if (each.invoked == time || std::count(step, steps.end(), *step) == 1) continue;
    const std::string key = std::to_string(random.below(length_max > 1 ? 2 : 1));
    if (random.chance(1, 2)) {
      states.push_back(states.back());
      write_to(states.back(),
               each.accesses.emplace_back(Access{write, key, {std::to_string(time)}}));
      continue;
    }
    Database& view =
        random.below(fresh_reads) > 0 ? states.back() : states[random.below(states.size())];
    each.accesses.push_back({Access::Kind::Read, key, view[key], write == Access::Kind::Append});
  }
  Database& data = states.back();
  all.push_back({"",
                 {{Access::Kind::Read, "0", data["0"]}, {Access::Kind::Read, "1", data["1"]}},
                 Outcome::Committed,
                 time + 1,
                 time + 1});
  return all;
}

TEST(Anomalies, AgreeWithBruteForceOnSingleOperationsOfARegister) {
  int valid = 0, only_serializable = 0;
  for (std::uint64_t seed = 0; seed < 3000; ++seed) {
    const Transactions all = interleaved_transactions(seed, Access::Kind::Write, 6, 1, 2);
    const bool is_valid = has_execution(all, Model::StrictSerializable);
    ASSERT_EQ(passes(all, Model::StrictSerializable), is_valid) << seed;
    ASSERT_TRUE(passes(all, Model::Serializable)) << seed;
    ++(is_valid ? valid : only_serializable);
  }
  EXPECT_GT(valid, 300);
  EXPECT_GT(only_serializable, 300);
}

/// Whether some order of the committed transactions agrees with the lists that the last one reads.
bool has_order_of_appends(const Transactions& all) {
  std::map<std::string, std::size_t> writers;  // by value
  std::vector<std::size_t> ranks;
  for (const Transaction& transaction : all) {
    for (const Access& each : transaction.accesses)
      if (each.kind == Access::Kind::Append && transaction.outcome == Outcome::Committed)
        writers[each.values[0]] = ranks.size();
    ranks.push_back(ranks.size());
  }
  const auto agrees = [&](const Access& read) {
    std::vector<std::size_t> order;
    for (const std::string& value : read.values)
      if (writers.contains(value)) order.push_back(ranks[writers[value]]);
    return std::ranges::is_sorted(order);
  };
  while (!std::ranges::all_of(all.back().accesses, agrees))
    if (!std::ranges::next_permutation(ranks).found) return false;
  return true;
}

TEST(Anomalies, OfInterleavedTransactionsAreRealWhateverTheUnknownOutcomesWere) {
  int strictly_serializable = 0, with_g0 = 0;
  for (std::uint64_t seed = 0; seed < 1500; ++seed)
    for (const auto write : {Access::Kind::Append, Access::Kind::Write}) {
      const Transactions all = interleaved_transactions(seed, write, 4, 3, 8);
      for (const Model model : {Model::Serializable, Model::StrictSerializable}) {
        const bool is_valid = has_execution(all, model);
        ASSERT_TRUE(!is_valid || passes(all, model)) << seed;
        strictly_serializable += is_valid && model == Model::StrictSerializable ? 1 : 0;
      }
      if (write == Access::Kind::Write) continue;
      const bool has_order = has_order_of_appends(all);
      ASSERT_EQ(passes(all, Model::ReadUncommitted), has_order) << seed;
      with_g0 += has_order ? 0 : 1;
    }
  EXPECT_GT(strictly_serializable, 300);
  EXPECT_GT(with_g0, 30);
}

/// One after the other. A "!" marks one that fails, and a "?" one whose outcome is unknown.
std::string sequential_edn(const std::vector<std::string>& values) {
  std::string edn;
  for (const std::string& each : values)
    for (const char* type : {"invoke", each[0] == '!' ? "fail" : each[0] == '?' ? "info" : "ok"})
      edn += fmt::format("{{:type :{}, :process 0, :value [{}]}}\n", type,
                         each.substr(each.find('[')));
  return edn;
}

TEST(Anomalies, HaveTheirNamesAndTheWeakestModelThatForbidsThem) {
  const auto expect = [](const char* name, Model from, const std::vector<std::string>& values) {
    const Anomaly first = find_anomalies(read_history(sequential_edn(values))).at(0);
    EXPECT_EQ(first.name, name);
    EXPECT_EQ(first.forbidden_from, from) << name;
  };
  expect("G0", Model::ReadUncommitted,
         {"[:append :x 1] [:append :y 1]", "[:append :x 2] [:append :y 2]",
          "[:r :x [1 2]] [:r :y [2 1]]"});
  expect("duplicate-elements", Model::ReadUncommitted, {"[:append :x 1]", "[:r :x [1 1]]"});
  expect("cyclic-versions", Model::ReadUncommitted, {"[:r :x 1] [:w :x 1]"});
  expect("G1a", Model::ReadCommitted, {"![:w :x 1]", "[:r :x 1]"});
  expect("G1b", Model::ReadCommitted, {"[:w :x 1] [:w :x 2]", "[:r :x 1]"});
  expect("G1c", Model::ReadCommitted, {"[:w :x 1] [:r :y 1]", "[:w :y 1] [:r :x 1]"});
  expect("garbage-read", Model::ReadUncommitted, {"[:r :x nil] [:r :x 9]"});
  expect("G1a", Model::ReadCommitted, {"![:w :x 1]", "[:r :x nil] [:r :x 1]"});
  expect("G1b", Model::ReadCommitted, {"[:w :x 1] [:w :x 2]", "[:w :x 3] [:r :x 1]"});
  expect("G1c", Model::ReadCommitted, {"[:w :x 1] [:r :y nil] [:r :y 1]", "[:w :y 1] [:r :x 1]"});
  expect("G1", Model::ReadCommitted,
         {"?[:append :x 1] [:append :x 3]", "[:append :x 2]", "[:r :x [1 2 3]]"});
  expect(
      "G0", Model::ReadUncommitted,
      {"[:append :x 1] [:append :x 4]", "?[:append :x 2]", "[:append :x 3]", "[:r :x [1 2 3 4]]"});
  expect("incompatible-order", Model::ReadCommitted,
         {"[:append :x 1]", "[:append :x 2]", "[:r :x [1]]", "[:r :x [2]]"});
  expect("incompatible-order", Model::ReadCommitted,
         {"[:append :x 1] [:append :x 2]", "[:r :x [2]]"});
  expect("internal", Model::SnapshotIsolation, {"[:w :x 1] [:r :x nil]"});
  expect("lost-update", Model::SnapshotIsolation,
         {"[:r :x nil] [:w :x 1]", "[:r :x nil] [:w :x 2]"});
  expect("G-single", Model::SnapshotIsolation, {"[:w :x 1] [:w :y 1]", "[:r :x 1] [:r :y nil]"});
  expect("G-nonadjacent", Model::SnapshotIsolation,
         {"[:w :x 1]", "[:w :y 1]", "[:r :x 1] [:r :y nil]", "[:r :x nil] [:r :y 1]"});
  expect("G2-item", Model::Serializable, {"[:r :x nil] [:w :y 1]", "[:r :y nil] [:w :x 1]"});
  expect("G-single-realtime", Model::StrictSerializable,
         {"[:append :x 1]", "[:r :y nil]", "[:r :x []]"});
  expect("G0-realtime", Model::StrictSerializable,
         {"[:append :x 1]", "[:append :x 2]", "[:r :x [2 1]]"});
  expect("G1-realtime", Model::StrictSerializable,
         {"[:append :x 1]", "?[:append :x 2]", "[:r :x [2 1]]"});
  expect("G1c-realtime", Model::StrictSerializable, {"[:r :x 1]", "[:w :x 1]"});
  expect("G-single-realtime", Model::StrictSerializable, {"[:w :x 1]", "[:w :x 2]", "[:r :x 1]"});
  expect("G-single-realtime", Model::StrictSerializable,
         {"[:w :x 1] [:w :y 1]", "[:w :x 2] [:w :y 2]", "[:r :x 2] [:r :y 1]"});
  expect("G-single-realtime", Model::StrictSerializable,
         {"[:w :x 1]", "?[:w :x 2]", "[:r :x 2]", "[:r :x 1]"});
}

TEST(Anomalies, IncludeWriteSkewThatOnlyRealTimeCloses) {
  const Transactions all = read_history(R"(
      {:process 0 :type :invoke :value [[:r :x nil] [:w :y 1]]}
      {:process 1 :type :invoke :value [[:w :x 1]]} {:process 1 :type :ok :value [[:w :x 1]]}
      {:process 1 :type :invoke :value [[:r :y nil]]} {:process 1 :type :ok :value [[:r :y nil]]}
      {:process 0 :type :ok :value [[:r :x nil] [:w :y 1]]})");
  EXPECT_EQ(find_anomalies(all).at(0).name, "G2-item-realtime");
}

TEST(Anomalies, AreAbsentIfAnUnknownWriteTookEffectLateOrNever) {
  EXPECT_TRUE(find_anomalies(read_history(sequential_edn({"?[:w :x 1]", "[:w :x 2]", "?[:w :x 3]",
                                                          "[:r :x 2]", "[:r :x 1]"})))
                  .empty());
}

TEST(Anomalies, NameTheTransactionsThatOrderTwoVersionsOfARegister) {
  const Transactions all = read_history(sequential_edn({"[:w :x 1]", "[:w :x 2]", "[:r :x 1]"}));
  const std::string explanation = find_anomalies(all).at(0).explanation;
  EXPECT_NE(
      explanation.find("1 is older than 2: a transaction with 1 (process 0, line 1) completed "
                       "before one with 2 (process 0, line 3) began"),
      std::string::npos)
      << explanation;
}

TEST(Anomalies, LeaveTooManyDependenciesUndecidedUnlessOneIsForbidden) {
  std::vector<std::string> values;
  for (int i = 0; i < 2100; ++i) values.push_back(fmt::format("[:r :x nil] [:w :x {}]", i));
  const Transactions all = read_history(sequential_edn(values));
  EXPECT_THROW(find_anomalies(all, [](const Anomaly&) { return false; }), std::length_error);
  EXPECT_EQ(find_anomalies(all, [](const Anomaly&) { return true; }).at(0).name, "lost-update");
}

TEST(Anomalies, AreNotSoughtInAHistoryThatTheMethodCannotJudge) {
  for (const char* value :
       {"[:w :x 1] [:w :x 1]", "[:w :x 1] [:append :x 2]", "[:cas :x 1]", "[:w :x nil]", "[:r :x"})
    EXPECT_THROW(read_history(sequential_edn({value})), history::ParseError) << value;
}

}  // namespace
}  // namespace ovid::transactions
