#pragma once
// When a log's values go to the disk: they gather in memory while the disk is busy, and go to it
// together as soon as it is not (group commit: D. J. DeWitt et al., "Implementation Techniques for
// Main Memory Database Systems", SIGMOD'84).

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

namespace ovid::store {

/// A whole file is to be read.
struct ReadFile {
  std::string name;
};
using Work = std::variant<Plan, ReadFile>;

/// Owned by a driver, which gives the disk one piece of work at a time:
///
///   append, checkpoint, sync   at any time
///   work = next_work()         while the disk has nothing to do; again after each sync()
///   plan_done() or file_read() when it has done that
///
/// After a failure the process ends: nothing may be called any more.
class GroupCommit {
 public:
  explicit GroupCommit(Log log) : log_(std::move(log)) {}

  /// See Log.
  void append(AgentNumber agent, std::string_view value);
  void checkpoint(AgentNumber agent, std::string_view value);
  /// Everything up to here is to become durable. What was appended after the last call never goes
  /// to the disk. Numbers ascend.
  void sync(std::uint64_t number);
  /// Returns the values of a part (see Log::file_of) once its file has been read, and none until
  /// then. The caller repeats the call, and asks next_work() after it. Reads take turns with plans.
  std::vector<std::string> read_back(AgentNumber agent, std::size_t part);

  /// nullopt if the disk is still busy, or if there is nothing to do.
  std::optional<Work> next_work();

  /// The sync with this number, and with it all earlier ones, has made its values durable.
  struct Synced {
    std::uint64_t number = 0;
    std::size_t values = 0;  ///< so many, since the last one that was returned
  };
  /// The plan has been carried out. nullopt if it only moved values within the log.
  std::optional<Synced> plan_done();
  /// The file that was to be read. Refuses damaged bytes.
  std::optional<Refusal> file_read(const File& file);

  /// Every plan writes the mark (mark.hpp), and none syncs it.
  bool is_mark_unsynced() const { return mark_unsynced_; }
  /// To be carried out after the plans so far, and before the next one.
  Step sync_mark();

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

  Log log_;
  std::vector<ReadBack> read_backs_;  // Only the first is read, so one part is in memory at a time.
  bool reads_back_ = false;           // The disk's latest work was for one of them.
  bool busy_ = false;                 // the disk has work
  bool mark_unsynced_ = true;         // open() writes the first slot
  bool second_slot_ = false;          // of the mark; the other one is durable
  std::optional<std::string> to_read_;  // a segment whose live values are to be moved
  std::size_t in_turn_ = 0;             // values since the last sync(), which may have to be lost
  std::size_t waiting_ = 0;             // values before it that no plan contains
  std::size_t under_way_ = 0;
  std::uint64_t wanted_ = 0;    // the last sync that was asked for
  std::uint64_t sealed_ = 0;    // the last sync whose values were given to the disk
  std::uint64_t reported_ = 0;  // the last sync that was reported as done
};

}  // namespace ovid::store
