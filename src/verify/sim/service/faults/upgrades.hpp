#pragma once

// Mixes releases of Ovid in one grid, with `--mix releases` and if boxes may crash. A box runs
// either this program or an old release, which is the same without the levels above one that the
// seed draws. Boxes are upgraded and rolled back at random, also during `ovid upgrade`.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class Upgrades final : public Plugin {
 public:
  explicit Upgrades(ServiceRun& run);

  /// Asked ten times a second: whether the operator runs `ovid upgrade` now.
  bool draw_command();
  /// The program of this box has found that it is too old. The box restarts with the new one.
  void refused(const SimulatedBox& box, const std::string& why);

  void configure(cluster::Settings& settings) override;
  void started(SimulatedBox& box) override;
  void tick(SimulatedBox& box) override;
  void turn_ends(SimulatedBox& box) override;
  void stepped(SimulatedBox& box, const cluster::Machine& machine, const cluster::Input& input,
               const cluster::Step& step, bool is_read) override;
  std::string describe() const override;

 private:
  /// A rollback that is timed to coincide with the command.
  struct Race {
    std::string box;
    base::Time at;  ///< or as soon as the change has begun
  };

  bool is_raised() const { return run_.groups.layout().level == cluster::kLevels.max; }
  void switch_program(const SimulatedBox& box, std::uint64_t downtime_ms_max);

  ServiceRun& run_;
  const app::RandomBelow random_;
  const cluster::Level lowest_level_;  // at which the service can run
  const bool enabled_;
  cluster::Level old_level_ = 0;  // the highest of the old release
  bool has_served_at_old_level_ = false;
  std::set<std::string> old_installed_;  // boxes whose next process is of the old release
  std::set<std::string> old_running_;
  std::uint64_t upgrade_odds_ = 1;  // for each tick of a box
  base::Time commands_from_{};
  bool has_run_command_ = false;
  std::optional<Race> race_;
  std::uint64_t followed_token_ = 0;  // of an upgrade that has not ended
  /// By group, life and number: the level and the effects of a store's step.
  std::map<std::tuple<cluster::GroupId, std::uint64_t, std::uint64_t>,
           std::pair<cluster::Level, std::uint64_t>>
      steps_;
};

}  // namespace ovid::service_sim
