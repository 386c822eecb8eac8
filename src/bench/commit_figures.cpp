#include "bench/commit_figures.hpp"

#include <csignal>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "bench/asker.hpp"
#include "bench/bare_latency.hpp"
#include "bench/bare_store.hpp"
#include "bench/commit_load.hpp"
#include "bench/etcd_group.hpp"
#include "bench/folder.hpp"
#include "bench/paxos_group.hpp"
#include "bench/service_group.hpp"
#include "bench/transactions.hpp"

namespace ovid::bench {
namespace {

constexpr int kCommitReplicas = 3;
constexpr int kMany = 256;
constexpr int kCommitSyncs = 1000;

/// Microseconds of one sync while two other processes sync in the same folder, and the 99th
/// percentile.
std::pair<double, double> sync_beside_others(const Folder& folder, Sessions sessions) {
  std::vector<Child> all;
  for (int i = 0; i < kCommitReplicas; ++i)
    all.push_back(Child::run(
        [path = folder.make(fmt::format("syncs{}", i))](const Channel& parent) {
          const std::vector<double> times = plain_syncs(path, 1, kCommitSyncs);
          parent.say(static_cast<std::int64_t>(1e9 * median(times)));
          parent.say(static_cast<std::int64_t>(1e9 * quantile(times, 0.99)));
          parent.hear();
        },
        sessions));
  const double median_us = static_cast<double>(hear(all.front(), all)) / 1e3;
  return {median_us, static_cast<double>(hear(all.front(), all)) / 1e3};
}

void measure_gaps(const Choice& choice, const Folder& folder, Table& table) {
  for (const int signal : {SIGKILL, SIGSTOP}) {
    Row gap =
        commit_row(signal == SIGKILL ? "leader killed" : "leader stopped", "no answer for", "ms");
    for (int round = 0; round < choice.rounds; ++round) {
      const CommitPlan plan{1, choice.seconds};
      PaxosGroup group(folder.make(fmt::format("gap{}-{}", signal, round)), Replicated::List, plan,
                       choice.sessions);
      gap.samples.push_back(group.commits_without_leader(signal).gap_ms);
    }
    table.add(gap);
  }
}

/// Beside what three-phase commit makes durable one after the other, and four round trips.
void measure_transactions(const Choice& choice, const Folder& folder, Table& table) {
  Row transaction = commit_row("transaction, time", "three-phase commit", "us");
  Row floor = commit_row("transaction, time", "five syncs, four trips", "us");
  for (int round = 0; round < choice.rounds; ++round) {
    transaction.samples.push_back(transaction_us(
        choice.program, folder.make(fmt::format("playlist{}", round)), choice.sessions));
    const double sync_us = sync_beside_others(folder, choice.sessions).first;
    floor.samples.push_back(5 * sync_us +
                            8 * bare_latency(int{kValueBytes}, choice.sessions).median_us);
  }
  table.add(transaction);
  table.add(floor);
  table.add_ratio(transaction, floor);
}

}  // namespace

void measure_commits(const Choice& choice, Table& table) {
  const Folder folder(choice.folder);
  const std::string no_etcd = why_no_etcd(choice.etcd);
  int runs = 0;
  const auto fresh = [&] { return folder.make(fmt::format("run{}", ++runs)); };
  for (const int clients : {1, kMany}) {
    const std::string figure =
        fmt::format("commits, {} {}", clients, clients == 1 ? "waits" : "wait");
    const CommitPlan plan{clients, choice.seconds};
    CommitRows list(figure, "ovid, a list");
    CommitRows store(figure, "ovid, a store");
    CommitRows service(figure, "ovid, replicas = 3");
    CommitRows etcd(figure, kEtcd);
    Row floor = commit_row(figure + ", time", "a sync, two trips", "us");
    Row tail = commit_row(figure + ", time, p99", "a sync, two trips", "us");
    Row bare = commit_row(figure + ", time", "bare replicas", "us");
    Row bare_tail = commit_row(figure + ", time, p99", "bare replicas", "us");
    for (int round = 0; round < choice.rounds; ++round) {
      list.add(PaxosGroup(fresh(), Replicated::List, plan, choice.sessions).commits());
      if (no_etcd.empty()) etcd.add(commits_of_etcd(choice.etcd, fresh(), plan, choice.sessions));
      service.add(commits_of_service(choice, plan));
      store.add(PaxosGroup(fresh(), Replicated::Store, plan, choice.sessions).commits());
      if (clients > 1) continue;
      const Latency trip = bare_latency(int{kValueBytes}, choice.sessions);
      const auto [sync_us, sync_p99_us] = sync_beside_others(folder, choice.sessions);
      floor.samples.push_back(sync_us + 4 * trip.median_us);
      tail.samples.push_back(sync_p99_us + 4 * trip.p99_us);
      const Latency group = bare_store_latency({fresh(), fresh(), fresh()}, choice.sessions);
      bare.samples.push_back(2 * group.median_us);
      bare_tail.samples.push_back(2 * group.p99_us);
    }
    list.show(table);
    store.show(table);
    service.show(table);
    if (no_etcd.empty()) {
      etcd.show(table);
      table.add_ratio(list.rate, etcd.rate);
      table.add_ratio(store.rate, etcd.rate);
      table.add_ratio(service.rate, etcd.rate);
      table.add_ratio(service.p99, etcd.p99);
    }
    if (clients > 1) continue;
    for (const Row& each : {floor, tail, bare, bare_tail}) table.add(each);
    table.add_ratio(list.median, floor);
    table.add_ratio(list.p99, tail);
    table.add_ratio(list.median, bare);
    table.add_ratio(list.p99, bare_tail);
  }
  measure_gaps(choice, folder, table);
  measure_transactions(choice, folder, table);
  if (!no_etcd.empty()) table.skip(kEtcd, no_etcd);
}

}  // namespace ovid::bench
