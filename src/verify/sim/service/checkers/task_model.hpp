#pragma once

// The life of one open task, as its guarantees describe it. It follows the reports that have
// committed, compares each with what has really happened, and says when the task must end.

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>

#include "agents/entities/observation.hpp"
#include "agents/entities/requests.hpp"
#include "verify/sim/service/faults/faked_task.hpp"

namespace ovid::service_sim {

/// A guarantee of applications is broken.
struct EntityViolation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

struct TaskModel {
  /// A committed report about the task.
  struct Report {
    const entities::Finish& finish;
    const entities::Schema::Task& declared;
    const FakedTask* real;  ///< null if no attempt has begun
    std::uint32_t version;  ///< of the shard's code
    base::Duration time;    ///< of the partition
    base::Time latest;      ///< the true time, plus what wrong clocks may gain
  };
  /// Of the delays that attempts have asked for, the one that ends last.
  struct Delay {
    std::uint32_t attempt = 0;
    base::Time until{};  ///< in true time, less what the clock of a box may gain by its drift
  };

  /// Returns Ended or GaveUp if the report must end the task. Throws an EntityViolation if the
  /// report is not true.
  std::optional<entities::Observation::Kind> follow(const Report& report);
  /// Restarts the limits. `time` is that of the partition, and `caused` is no later in true time.
  void restart(base::Duration time, base::Time caused);

  bool is_parked(std::uint32_t version) const;
  bool may_be_parked() const;
  /// Returns "the task charge of Order/17", with the stored names.
  std::string text() const;

  entities::OpenTask open{};
  /// The model follows all members but `error` and `retry_at`.
  entities::TaskProgress progress{};
  base::Time limits_from{};  ///< `progress.since` is no earlier in true time.
  base::Time retried{};      ///< by an operator
  std::optional<Delay> delay{};
  bool is_provisional = false;  ///< `progress.since` has yet to be taken from a fresh timestamp.

 private:
  const FakedAttempt& attempt_behind(const Report& report) const;
  bool has_expired(const Report& report) const;
  bool fails_for_good(const Report& report, const FakedAttempt& attempt);
};

}  // namespace ovid::service_sim
