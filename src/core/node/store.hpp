#pragma once
// Where a node keeps what its agents make durable. Implemented by the drivers; called on the loop's
// thread. No call waits for a disk: sync() begins to make values durable, and the driver reports
// later, with an input (input.hpp), what has become of that:
//
//   Stored{n}         everything that was appended before sync(n) is durable, and so is what was
//                     appended before all earlier syncs; they need no reports of their own
//   StoreFailed{why}  a write or a sync has failed. Nothing is reported after that, and nothing is
//                     tried again. The node ends with this line
//
// A store is one log of the values of all agents of a node, in the order of the calls. A process
// ends in one of two ways, and each leaves a first part of this log for the next one:
//
//   killed          at least all that was reported as durable. What was appended after that may be
//                   missing, from any place in the log on, for all agents alike
//   ends itself     the same, but nothing that was appended after the last call of sync(). The node
//                   has called Outside::crash() or fail(), because what it has done in this turn
//                   must be as if it had never happened
//
// The simplest store keeps both: it writes nothing before sync(), and a value that a kill has left
// incomplete at the end of its file does not count.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/agent/platform.hpp"
#include "ovid/agent/address.hpp"

namespace ovid::node {

using agent::Recovery;

class Store {
 public:
  virtual ~Store() = default;

  /// What earlier processes have left of this agent's values, see above. Called once for each agent
  /// when the node starts. The agent is stepped with it, and may append, before the next one
  /// recovers.
  virtual Recovery recover(agent::AgentId agent) = 0;
  /// See agent::Platform::read_back. Only the store of a service's box needs it.
  virtual std::vector<std::string> read_back(agent::AgentId /*agent*/, std::size_t /*part*/) {
    return {};
  }
  /// See agent::Platform::purge. Only the store of a service's box needs it.
  virtual bool purge(std::uint64_t /*sync*/) { return false; }
  virtual void append(agent::AgentId agent, std::string_view value) = 0;
  /// Replaces all that was appended and checkpointed for this agent so far.
  virtual void checkpoint(agent::AgentId agent, std::string_view value) = 0;
  /// Begins to make durable everything up to here, and returns at once. Syncs are numbered 1, 2, 3
  /// ... in each process. Called at most once in a turn, at its end, and only if something was
  /// appended since the last call; never after the node has ended itself. An earlier sync may still
  /// be under way.
  virtual void sync(std::uint64_t number) = 0;
};

}  // namespace ovid::node
