#pragma once
// Servers on bare libzmq that answer a value when it is durable, without anything else: to compare
// the key-value store with, and replicas.

#include <string>
#include <vector>

#include "bench/round_trips.hpp"

namespace ovid::bench {

/// Seconds for each of `count` syncs of a plain file in this folder, with so many values of 100 B.
std::vector<double> plain_syncs(const std::string& folder, int values, int count);

/// Answers per second to one client, of which so many requests of 100 B always wait. The server
/// writes all that has arrived at once, syncs the file, and answers. `folder`: an empty one.
double bare_store_rate(const std::string& folder, int waiting, Sessions sessions);

/// Half of the time from a value of 100 B to its answer, with one at a time. One server for each of
/// these folders, which are empty: the first one gets the values, sends them on to the others, and
/// answers when it has synced its file and so have enough others for a majority.
Latency bare_store_latency(const std::vector<std::string>& folders, Sessions sessions);

}  // namespace ovid::bench
