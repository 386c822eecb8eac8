#pragma once
// How many requests a replicated service answers, and how soon.

#include "bench/measure.hpp"

namespace ovid::bench {

/// Three replicas by Paxos, and three members of etcd in turn with them, each `choice.rounds`
/// times, with one request at a time and with 256. Then the longest time without an answer when the
/// leader is killed or stopped, and the time of a transaction of three-phase commit. Writes in a
/// new folder in `choice.folder`, and removes it.
void measure_commits(const Choice& choice, Table& table);

}  // namespace ovid::bench
