#pragma once
// What it costs that others follow what happens in the nodes: a feed that nobody reads, listeners,
// recordings.

#include <vector>

#include "bench/contenders.hpp"

namespace ovid::bench {

/// The chatroom's nodes in several ways; kOvid, the first, has a feed that nobody reads. A listener
/// is one process that reads the feeds of all nodes and does nothing with them; its own CPU time
/// does not count. Recordings are written to choice.folder.
std::vector<Contender> watched(const Choice& choice);

}  // namespace ovid::bench
