#pragma once

// Agents share the process of their box, so a step that kills or hangs it takes all of them down.
// After three such deaths with no progress between them, the box holds the agent back.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "ovid/base/time.hpp"
#include "replication/cluster/layout/cause.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::cluster {

/// Lives in memory that outlasts the process. Any contents are valid, and losing them is harmless.
struct DeathRecord {
  struct Suspect {
    std::uint64_t group = 0;       ///< 0: none
    std::uint64_t attributes = 0;  ///< a hash of them and of the code
    std::uint64_t step = 0;        ///< its number in the group
    std::uint64_t handler = 0;     ///< the kind of its input
    std::uint64_t deaths = 0;
  };
  static constexpr std::size_t kSuspects = 63;

  Suspect running{};  ///< the step in progress
  std::array<Suspect, kSuspects> suspects{};
  // For each of the above, the name of its logged call, or 0.
  std::uint64_t running_call = 0;
  std::array<std::uint64_t, kSuspects> calls{};
};

/// Stands for the attributes of an agent whose inputs are logged. New ones do not help it, because
/// its log is replayed with the old ones.
inline constexpr std::uint64_t kLoggedAttributes = 0;

inline std::string held_back_text(const std::string& box) {
  return kHeldBack + box + ", which has repeatedly died or hung in its steps, and will retry later";
}

class Quarantine {
 public:
  using Suspect = DeathRecord::Suspect;
  static constexpr std::uint64_t kDeathsMax = 3;

  /// Blames the step in which the previous process ended. The record may be null.
  void open(std::shared_ptr<DeathRecord> kept);
  /// After a planned exit every agent gets another attempt, because the program may have changed.
  static void forgive(DeathRecord& record);

  /// How much longer this group's agent is held back; zero if it may run. The back-off begins with
  /// the first question, so that successive leaders do not retry together. `draw` returns a random
  /// duration from its argument to twice that.
  base::Duration hold(GroupId group, std::uint64_t attributes, base::Time now,
                      const std::function<base::Duration(base::Duration)>& draw);

  /// The name of the logged call in which the box last died for this group; 0 if there is none.
  std::uint64_t fatal_call(GroupId group) const;

  /// Around each step.
  void enter(const Suspect& step, std::uint64_t call = 0);
  void leave();

 private:
  std::uint64_t& call_of(const Suspect& suspect) const;

  std::shared_ptr<DeathRecord> record_;
  std::map<std::uint64_t, Suspect*> suspects_;  // by group; in the record
  std::map<std::uint64_t, base::Time> retry_at_;
};

}  // namespace ovid::cluster
