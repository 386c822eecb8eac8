#pragma once

// What surrounds the supervisor of a simulated box, as ServiceBox does in a real process: the
// operator server, discovery, and the exit after a removal.

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "verify/sim/service/clients/operator_network.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class BoxServices final : public Plugin {
 public:
  explicit BoxServices(ServiceRun& run);

  void configure(cluster::Settings& settings) override;
  void started(SimulatedBox& box) override;
  std::optional<bool> permit_wipe(cluster::BoxNumber box) override;
  std::optional<std::string> pending() const override;

  /// Deletes the data of a box and restarts it, whether or not that data is redundant.
  void wipe(cluster::BoxNumber box, base::Duration downtime);

  OperatorNetwork network;
  /// Runs in every turn of every box. While it returns true, boxes take turns often.
  std::function<bool()> on_turn{};

 private:
  class Process;

  ServiceRun& run_;
  std::set<cluster::BoxNumber> wiping_;
  std::set<std::string> exited_;  // at least once
  std::set<std::string> joined_;  // running, with the data of a member
  std::set<cluster::BoxNumber> restarting_;
};

}  // namespace ovid::service_sim
