#pragma once

// Executes the calls that survive in the log of a store, in order, and each at most once.
//
// A replica cannot do that: it checks each call against the session, the layout and the start of
// the agent that earlier entries have set up, and any of those may be lost. Here the calls and the
// labels of their batches are evidence of what the lost entries did.

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/salvage/shard.hpp"

namespace ovid::salvage {

/// A call from a box, or a message from another group. Borrows the entry's text.
struct LoggedCall {
  /// The group and its life, or 0 and the box.
  using Sender = std::pair<cluster::GroupId, std::uint64_t>;

  std::uint64_t name = 0;
  Sender sender{};
  std::uint64_t session = 0;  ///< grows for one sender
  std::uint64_t after = 0;    ///< the number that must precede its entry
  cluster::Request request{};
  std::optional<std::uint16_t> port{};  ///< of a message
};
std::vector<LoggedCall> calls_in(const cluster::Entry& entry);

/// As far as the applier has come.
Shard shard_of(const cluster::Applier& applier);

/// Continues from where the applier is, with its agent.
Shard replay_calls(const Rebuilding& task, cluster::Applier& applier,
                   std::span<const Batch> batches);

}  // namespace ovid::salvage
