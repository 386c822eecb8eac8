#pragma once
// When a log's values go to the disk: they gather in memory while the disk is busy, and go to it
// together as soon as it is not (group commit: D. J. DeWitt et al., "Implementation Techniques for
// Main Memory Database Systems", SIGMOD'84).
//
// GroupCommit also decides when obsolete segments are removed, and when the mark (mark.hpp) is
// synced. The real and the simulated driver only carry out its work.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/store/contents.hpp"
#include "core/store/log.hpp"
#include "core/store/refusal.hpp"
#include "core/store/steps.hpp"
#include "ovid/base/time.hpp"

namespace ovid::store {

/// A whole file is to be read.
struct ReadFile {
  std::string name;
};
using Work = std::variant<Plan, ReadFile>;

/// Owned by a driver, which gives the disk one piece of work at a time:
///
///   append, checkpoint, sync   at any time
///   work = next_work(now)      after each of sync(), read_back(), plan_done() and file_read(), and
///                              at any other time, because the sync of the mark may have become due
///   plan_done() or file_read() when the disk has done that
///   closing_plan()             at a clean exit
///
/// After a failure the process ends: nothing may be called any more.
class GroupCommit {
 public:
  GroupCommit(Log log, base::Time now);

  /// See Log.
  void append(AgentNumber agent, std::string_view value);
  void checkpoint(AgentNumber agent, std::string_view value);
  /// Everything up to here is to become durable. What was appended after the last call never goes
  /// to the disk. Numbers ascend.
  void sync(std::uint64_t number);
  /// Returns the values of a part (see Log::file_of) once its file has been read, and none until
  /// then. The caller repeats the call, and asks next_work() after it. Reads take turns with plans.
  std::vector<std::string> read_back(AgentNumber agent, std::size_t part);
  /// Returns whether the values that were obsolete at this sync have left the files. The sync must
  /// have been reported. After the first call, the next plan sets off the rewriting of all
  /// segments.
  bool purge(std::uint64_t sync);

  /// nullopt if the disk is still busy, or if there is nothing to do.
  /// Commits and reads go before removals. A sync of the mark goes before them all if it was due
  /// when the last work ended, and otherwise after them.
  std::optional<Work> next_work(base::Time now);

  enum class Activity { Idle, Committing, Reading, Removing, SyncingMark };
  /// Returns the purpose of the work that the disk has.
  Activity activity() const { return activity_; }

  /// The sync with this number, and with it all earlier ones, has made its values durable.
  struct Synced {
    std::uint64_t number = 0;
    std::size_t values = 0;  ///< so many, since the last one that was returned
  };
  /// The plan has been carried out. nullopt if it has made no new values durable.
  std::optional<Synced> plan_done(base::Time now);
  /// The file that was to be read. Refuses damaged bytes.
  std::optional<Refusal> file_read(const File& file, base::Time now);
  /// Returns the plan that makes the mark durable, which may be empty. The driver carries it out
  /// when the disk has ended or abandoned its work. Recovery removes the segments that are left.
  Plan closing_plan() const;

  /// Number of values that are not durable.
  std::size_t unsynced() const { return in_turn_ + waiting_ + under_way_; }
  /// Number of those that the present plan makes durable.
  std::size_t under_way() const { return under_way_; }

 private:
  struct ReadBack {
    AgentNumber agent;
    std::size_t part = 0;
    bool has_begun = false;
    std::vector<std::string> values{};
  };

  std::optional<Work> next_read_or_commit();
  Plan seal();
  Plan with_removals(Plan plan);
  Plan sync_mark(base::Time now);

  Log log_;
  Activity activity_ = Activity::Idle;
  base::Time work_ended_at_;
  base::Time mark_due_at_;
  base::Time mark_sync_began_at_{};
  Plan removals_;               // These are postponed, and the last one is the next.
  bool has_removals_ = false;   // Some are postponed, or are in the plan under way.
  std::size_t files_read_ = 0;  // The disk has read this many since removals were last planned.
  std::vector<ReadBack> read_backs_;  // Only the first is read, so one part is in memory at a time.
  bool reads_back_ = false;           // The latest read or commit was for one of them.
  bool mark_unsynced_ = true;         // open() writes the first slot
  bool second_slot_ = false;          // of the mark; the other one is durable
  std::optional<std::string> to_read_;  // a segment whose live values are to be moved
  std::size_t in_turn_ = 0;             // values since the last sync(), which may have to be lost
  std::size_t waiting_ = 0;             // values before it that no plan contains
  std::size_t under_way_ = 0;
  std::uint64_t wanted_ = 0;        // the last sync that was asked for
  std::uint64_t sealed_ = 0;        // the last sync whose values were given to the disk
  std::uint64_t reported_ = 0;      // the last sync that was reported as done
  std::uint64_t purge_wanted_ = 0;  // This is the latest sync that purge() was given.
  std::uint64_t purged_ = 0;        // The purge for this sync is complete.
};

}  // namespace ovid::store
