#include "bench/service_figures.hpp"

#include <chrono>
#include <functional>

#include <fmt/format.h>

#include "bench/asker.hpp"
#include "bench/bare_latency.hpp"
#include "bench/bare_store.hpp"
#include "bench/folder.hpp"
#include "bench/keepers.hpp"

namespace ovid::bench {
namespace {

constexpr int kWaiting = 1000;
/// Syncs of the plain file in one turn, one value or kWaiting each.
constexpr int kSyncs = 500;
constexpr int kFullSyncs = 50;

Row row(const char* figure, const char* of, const char* unit) {
  return {figure, of, 2, int{kValueBytes}, unit, {}};
}

}  // namespace

void measure_service(const std::string& folder, int pairs, Sessions sessions, Table& table) {
  const Folder memory("/dev/shm");
  const Folder disk(folder);
  const AskedStore in_memory(memory.path(), sessions);
  const AskedStore on_disk(disk.path(), sessions);
  Row bare = row("request", "bare round trip", "us");
  Row put = row("request", "put, in memory", "us");
  Row get = row("request", "get", "us");
  Row synced = row("request", "put, on disk", "us");
  Row floor = row("request", "bare and a sync", "us");
  Row alone = row("request", "bare server, on disk", "us");
  Row many = row("request, 1,000 wait", "put, on disk", "values/s");
  Row plain = row("request, 1,000 wait", kAllocatedFile, "values/s");
  Row server = row("request, 1,000 wait", "bare server", "values/s");
  // Like the store, which writes on where it ended, the others never write into space that a file
  // already fills: that is faster.
  int files = 0;
  const auto fresh = [&] { return disk.make(fmt::format("plain{}", ++files)); };
  for (int pair = 0; pair < pairs; ++pair) {
    const double trip_us = 2 * bare_latency(int{kValueBytes}, sessions).median_us;
    bare.samples.push_back(trip_us);
    put.samples.push_back(2 * in_memory.latency(Asks::Put).median_us);
    get.samples.push_back(2 * in_memory.latency(Asks::Get).median_us);
    floor.samples.push_back(trip_us + 1e6 * median(plain_syncs(fresh(), 1, kSyncs)));
    alone.samples.push_back(2 * bare_store_latency({fresh()}, sessions).median_us);
    synced.samples.push_back(2 * on_disk.latency(Asks::Put).median_us);
    plain.samples.push_back(kWaiting / median(plain_syncs(fresh(), kWaiting, kFullSyncs)));
    server.samples.push_back(bare_store_rate(fresh(), kWaiting, sessions));
    many.samples.push_back(on_disk.rate(kWaiting));
  }
  for (const Row& each : {bare, get, put, floor, alone, synced, plain, server, many})
    table.add(each);
  table.add_ratio(get, bare);
  table.add_ratio(put, bare);
  table.add_ratio(synced, floor);
  table.add_ratio(synced, alone);
  table.add_ratio(many, plain);
  table.add_ratio(many, server);
}

}  // namespace ovid::bench
