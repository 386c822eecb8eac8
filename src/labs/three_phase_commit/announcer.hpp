#pragma once
// Tells the master who the coordinator is.

#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "ovid/agent/effects.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::three_phase_commit {

/// The lab's master connects some seconds after it has started a process, and then waits. So what
/// is said before somebody has connected is kept for the first who does.
class Announcer {
 public:
  void come(base::ClientId client, agent::Effects& effects) {
    clients_.insert(client);
    if (kept_) tell(*std::exchange(kept_, std::nullopt), effects);
  }
  void go(base::ClientId client) { clients_.erase(client); }
  void announce(base::NodeId coordinator, agent::Effects& effects) {
    if (clients_.empty())
      kept_ = coordinator;
    else
      tell(coordinator, effects);
  }

 private:
  void tell(base::NodeId coordinator, agent::Effects& effects) const {
    for (const base::ClientId client : clients_)
      effects.reply(client, {base::Bytes::of(fmt::format("coordinator {}\n", coordinator.value))});
  }

  std::set<base::ClientId> clients_;
  std::optional<base::NodeId> kept_;
};

}  // namespace ovid::three_phase_commit
