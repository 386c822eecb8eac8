#include "bench/store_figures.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <random>

#include <fmt/format.h>

#include "bench/folder.hpp"
#include "bench/keepers.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/os/resources.hpp"

namespace ovid::bench {
namespace {

constexpr int kBytes = 100;
constexpr unsigned kKeepersSeed = 1;

/// Syncs in one turn of a keeper.
struct Portion {
  int values;  ///< a sync
  int syncs;
};
constexpr Portion kPortions[] = {{1, 200}, {1000, 20}};

constexpr int kRestartValues = 1'000'000;
constexpr int kRestartValuesInOne = 10'000;

double seconds_of(const std::function<void()>& work) {
  const auto before = std::chrono::steady_clock::now();
  work();
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - before).count();
}

struct MeasuredKeeper {
  std::unique_ptr<Keeper> keeper;
  Row rate;
};

void measure_syncs(const Portion& portion, const std::string& in, int turns, Table& table) {
  const Folder folder(in);
  const std::string value(kBytes, 'x');
  const std::size_t all = std::size_t{1} * kBytes * static_cast<std::size_t>(portion.values) *
                          static_cast<std::size_t>(portion.syncs * turns);
  std::vector<MeasuredKeeper> measured;
  for (const KeeperKind& each : keepers())
    measured.push_back(
        {each.make(folder.make(each.name), all),
         {fmt::format("store, {} a sync", portion.values), each.name, 1, kBytes, "values/s", {}}});
  std::vector<std::size_t> order(measured.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::mt19937 random(kKeepersSeed);
  for (int turn = 0; turn < turns; ++turn) {
    std::shuffle(order.begin(), order.end(), random);
    for (const std::size_t at : order) {
      const double seconds = seconds_of([&] {
        for (int i = 0; i < portion.syncs; ++i) {
          measured[at].keeper->keep(value, portion.values);
          if (portion.values == 1) measured[at].keeper->settle();  // one at a time
        }
        measured[at].keeper->settle();
      });
      measured[at].rate.samples.push_back(portion.values * portion.syncs / seconds);
    }
  }
  for (const MeasuredKeeper& each : measured) table.add(each.rate);
  for (std::size_t i = 1; i < measured.size(); ++i)
    table.add_ratio(measured.front().rate, measured[i].rate);
}

/// As long as a node's agent waits for its values.
void measure_restart(const std::string& in, int rounds, Table& table) {
  const Folder folder(in);
  const std::string path = folder.make("store");
  const std::string value(kBytes, 'x');
  const KeeperKind store = keepers().front();
  {
    const auto keeper = store.make(path, 0);
    for (int i = 0; i < kRestartValues; i += kRestartValuesInOne)
      keeper->keep(value, kRestartValuesInOne);
    keeper->settle();
  }
  Row row{"restart, 1,000,000 values", store.name, 1, kBytes, "ms", {}};
  for (int round = 0; round < rounds; ++round)
    row.samples.push_back(1000 * seconds_of([&] { store.make(path, 0); }));
  table.add(row);
}

}  // namespace

void measure_store(const std::string& folder, int pairs, int rounds, Table& table) {
  app::keep_receive_buffers();  // as a node does
  for (const Portion& portion : kPortions) measure_syncs(portion, folder, pairs, table);
  if (std::ranges::none_of(keepers(), [](const auto& each) { return each.name == kSqlite; }))
    table.skip(kSqlite, "built without it (Debian: the package libsqlite3-dev)");
  measure_restart(folder, rounds, table);
}

}  // namespace ovid::bench
