#pragma once

// Scenarios for the time of a restored application, which advances by the age of its images.

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "../../agents/entities/test_shard.hpp"
#include "probe.hpp"
#include "scenario.hpp"

#include "agents/entities/kind.hpp"

namespace ovid::test::scenarios {

/// The application has two shards. Each has an entity with timers of 100 s and of 620 s.
class AgingGrid : public ProbeGrid {
 public:
  /// The backup takes the images of the shards 2 s apart. Until then, the clocks are this far
  /// ahead.
  explicit AgingGrid(base::Duration ahead = {}) : ProbeGrid("probe", false, "") {
    kinds = app::kind_finder({entities::kind_of("boxes", code_, 1, 1)});
    spec.agents["x"].type = "boxes";
    spec.agents["x"].logging = cluster::Logging::Keyed;
    place("abc", 3, 2);
    set_clocks(ahead);
    start("abc");
    run(1500);
    code_->behaviors["act"] = [this](const auto& event, auto& environment, auto& outcome) {
      const bool is_first = !first_.contains(event.entity.key);
      last_ = {environment.unix_time(), environment.now()};
      first_.try_emplace(event.entity.key, last_);
      if (is_first)
        outcome.timers = {{"take", "[100]", std::chrono::seconds(100)},
                          {"take", "[620]", std::chrono::seconds(620)}};
    };
    for (const char* key : {"a", "b"})
      same(call('a', "Box/" + std::string(key) + "/act"), "ok null");
    armed = now();
    const auto groups = layout().groups;
    for (const auto& [id, plan] : groups)
      if (plan.agent == "x") capture(id);
    require(images.size() == 2 && cluster::covers(images[0].slots, slots_of("a")) !=
                                      cluster::covers(images[0].slots, slots_of("b")),
            "the entities share a shard");
  }

  void set_clocks(base::Duration ahead) {
    for (const char box : {'a', 'b', 'c'}) clock_errors[box].wall = ahead;
  }
  /// The application stays paused for 3 s.
  void restore_and_resume() {
    run(1000);
    operate([&](cluster::Supervisor& box, std::uint64_t token) {
      return box.restore("x", images, true, token);
    });
    settle();
    run(2000);
    require_states("act;");
    until([&] {
      for (const char box : {'a', 'b', 'c'}) (*this)[box].supervisor->resume("x");
      return !layout().groups.at(group('a')).paused;
    });
    run(1000);
  }
  void require_states(const std::string& state, int line = __builtin_LINE()) {
    for (const auto& [key, time] : first_)
      same(call('a', "Box/" + key + "/state"), "ok " + state, line);
  }
  /// Requires that `now` has advanced as much as the Unix time, or up to 1 s less.
  void require_whole_age(int line = __builtin_LINE()) {
    for (const auto& [key, then] : first_) {
      const base::Duration advance = advance_of(key);  // This sets `last_`.
      const base::Duration gain = advance - (last_.unix_time - then.unix_time);
      require(gain <= std::chrono::milliseconds(20) && gain > -std::chrono::seconds(1),
              key + " has gained " + std::to_string(base::in_ms(gain)) + " ms", line);
    }
  }
  /// Requires that `now` has advanced by the few seconds for which the groups have run.
  void require_no_age(int line = __builtin_LINE()) {
    for (const auto& [key, then] : first_) {
      const base::Duration advance = advance_of(key);
      require(advance > std::chrono::seconds(3) && advance < std::chrono::seconds(20),
              key + " has advanced by " + std::to_string(base::in_ms(advance)) + " ms", line);
      require(std::chrono::abs(last_.unix_time - kEpoch - now().time_since_epoch()) <
                  std::chrono::seconds(1),
              "the Unix time is not that of the boxes", line);
    }
  }

  base::Time armed;  ///< when the timers were set
  std::vector<cluster::Image> images;

 private:
  static agent::SlotRange slots_of(std::string_view key) {
    const std::uint16_t slot = entities::slot_of(entities::partition_of(key));
    return {slot, static_cast<std::uint16_t>(slot + 1)};
  }
  void capture(cluster::GroupId id) {
    run(2000);
    const std::size_t before = images.size();
    for (const char box : {'a', 'b', 'c'})
      (*this)[box].supervisor->backup(id, [this](const auto& taken) {
        if (taken) images.push_back(taken->image.listed());
      });
    until([&] { return images.size() > before; });
  }
  base::Duration advance_of(const std::string& key) {
    same(call('a', "Box/" + key + "/act"), "ok null");
    return last_.elapsed - first_.at(key).elapsed;
  }

  const std::shared_ptr<entities::ScriptedApplication> code_ =
      std::make_shared<entities::ScriptedApplication>();
  std::map<std::string, agent::StepTime> first_;  // what each entity has seen in its first step
  agent::StepTime last_;
};

OVID_SCENARIO(restored_timers_keep_their_dates_in_any_number_of_shards) {
  for (const int shards : {1, 2, 3}) {
    AgingGrid grid;
    const base::Time due = grid.armed + std::chrono::seconds(20);
    grid.place("abc", 3, static_cast<std::uint16_t>(shards));
    grid.apply();
    grid.settle();
    grid.set_clocks(std::chrono::seconds(600));
    grid.restore_and_resume();
    require(grid.now() < due - std::chrono::seconds(1), "the restore has taken too long");
    grid.until([&] { return grid.now() >= due - std::chrono::seconds(1); });
    grid.require_states("act;take[100];");
    grid.run(2000);
    grid.require_states("act;take[100];take[620];");
    grid.require_whole_age();
  }
}

OVID_SCENARIO(one_wrong_clock_does_not_change_the_age_of_a_backup) {
  for (const int hours : {5, -5}) {
    AgingGrid grid;
    grid.set_clocks(std::chrono::seconds(300));
    grid.clock_errors['a'].wall += std::chrono::hours(hours);
    grid.restore_and_resume();
    grid.require_states("act;take[100];");
    grid.require_whole_age();
  }
}

OVID_SCENARIO(a_backup_from_the_future_sets_no_time_back) {
  AgingGrid grid(std::chrono::hours(24));
  grid.set_clocks({});
  grid.restore_and_resume();
  grid.require_no_age();
}

OVID_SCENARIO(an_image_without_a_date_has_no_age) {
  AgingGrid grid;
  for (cluster::Image& image : grid.images) image.time.unix_time = {};
  grid.clock_errors['c'].wall = -std::chrono::hours(1);
  grid.restore_and_resume();
  grid.require_no_age();
}

}  // namespace ovid::test::scenarios
