#pragma once
// The log of one node's durable values while the node runs. Values gather in memory until seal()
// makes one transaction of them: a plan of steps with one sync (a few more when a file is full).
// After a crash, a transaction is there entirely or not at all.
//
// The log consists of segments, files of about Settings::segment_bytes (segment.hpp describes their
// bytes). A checkpoint makes the agent's earlier values obsolete. Segments at the beginning of the
// log that contain nothing but obsolete values are removed when the next segment begins.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/store/codec.hpp"
#include "core/store/contents.hpp"
#include "core/store/identity.hpp"
#include "core/store/mark.hpp"
#include "core/store/refusal.hpp"
#include "core/store/segments.hpp"
#include "core/store/steps.hpp"

namespace ovid::store {

struct Settings {
  /// A transaction that does not fit into what is left of this begins a new segment. A segment is
  /// larger only if its first transaction is.
  std::size_t segment_bytes = std::size_t{8} << 20;
  /// Zeros that are written behind a transaction when it makes the file longer: the next ones then
  /// leave the file's size as it is, which makes their syncs cheaper. 0: files grow as needed.
  std::size_t ahead_bytes = std::size_t{256} << 10;
};

/// Zeros to write behind the last value when it ends at this offset, beyond the end of the file.
std::size_t zeros_ahead(const Settings& settings, std::uint64_t end);

/// What a rewriting of old segments must be worth.
enum class Gain {
  Much,  ///< the obsolete bytes exceed half of the live ones
  Any,   ///< any obsolete byte
};

/// Owned by a driver, which gets it from open() (recovery.hpp) and uses it on one thread at a time:
///
///   append, checkpoint ...   at any time, also while a plan is carried out
///   plan = seal()            if has_pending() and no plan is being carried out
///   (carry out the plan)
///   done()                   now everything that was there at seal() is durable
///   wanted(), move()         see below
///
/// What was not sealed is lost with the process.
class Log {
 public:
  /// Goes on where the contents end. Use open().
  Log(const Contents& contents, const Settings& settings, std::uint64_t salt);

  /// The value has less than 256 MiB.
  void append(AgentNumber agent, std::string_view value);
  /// Makes all earlier values of this agent obsolete.
  void checkpoint(AgentNumber agent, std::string_view value);

  bool has_pending() const { return !pending_.empty(); }
  /// Memory that the pending values take.
  std::size_t pending_bytes() const { return pending_.size(); }
  /// Everything pending as one transaction.
  Plan seal();
  /// The plan has been carried out.
  void done();

  /// The mark of everything sealed. To be written only after the plans that made it durable.
  Mark mark() const { return {segments_.last().number, last_.transaction, salt_}; }

  /// Only the log's beginning is ever removed, so a few live values can keep many obsolete ones on
  /// the disk. If there is that much to gain, this is the name of a segment: read the whole file,
  /// and give it to move(). To be asked after done(). (`ovid data --compact` does so with Gain::Any
  /// until there is nothing to gain.)
  ///
  /// Each transaction with moved values begins a file, so small files must be merged. Ask again
  /// after move(): whatever the gain, this names further segments while all of them fit into one.
  std::optional<std::string> wanted(Gain gain = Gain::Much) const;
  /// Adds the live values of the wanted segment to what is pending. The next seal() removes the
  /// segment. Not while a plan is carried out. Refuses damaged bytes: the node must end.
  std::optional<Refusal> move(const File& segment);

  /// Makes wanted() name segments, whatever the gain, until all the present ones are removed.
  void begin_purge() { purge_end_ = segments_.last().number + 1; }
  /// Returns whether no plan has been sealed yet that removes the last of those segments.
  bool is_purging() const { return segments_.all().front().number < purge_end_; }

  /// Returns whether moved values are pending. No part can be read until they are durable.
  bool is_moving() const { return moved_bytes_ > 0; }
  /// The values that this process has appended since an agent's checkpoint consist of parts, each
  /// of which lies in one file. Returns the name of that file. All the values must be durable.
  std::string file_of(AgentNumber agent, std::size_t part) const;
  /// Copies the values of the part from that file, in order. Refuses damaged bytes.
  std::optional<Refusal> read_part(AgentNumber agent, std::size_t part, const File& file,
                                   std::vector<std::string>& values) const;

  const Segments& segments() const { return segments_; }

 private:
  struct Part {
    std::uint64_t segment = 0;  ///< It is 0 while the values are pending.
    std::uint64_t first = 0;    ///< This and `last` are numbers of values.
    std::uint64_t last = 0;
  };
  using ValueVisitor = std::function<void(const ValueHeader&, std::string_view)>;

  std::optional<Refusal> visit(const Segment& segment, const File& file,
                               const ValueVisitor& visitor) const;
  void place_pending_parts();
  void add(AgentNumber agent, std::uint64_t number, Kind kind, std::string_view value);
  Plan seal_into_next_segment();
  /// The pending values as they are written to the end of the last segment, which is the one that
  /// was the last when they came, or a new one.
  std::string take_pending(bool is_new);
  /// The end of the last segment's values.
  Position end() const;
  std::size_t zeros_behind(std::uint64_t end, std::size_t written);

  const Identity identity_;
  const std::size_t header_bytes_;  // of a segment
  const Settings settings_;
  const std::uint64_t new_salt_;  // of the segments that this log begins
  std::uint64_t salt_;            // of the last segment
  Segments segments_;
  std::uint64_t file_bytes_;                          // size of the last segment's file
  Place last_;                                        // of the values that were sealed
  std::uint64_t last_number_;                         // of all values
  std::map<AgentNumber, std::uint64_t> checkpoints_;  // number of each agent's last checkpoint
  std::map<AgentNumber, std::vector<Part>> parts_;

  // Values as they will be written if they go to the end of the last segment. Then seal() has
  // almost nothing to do, which counts because the disk waits for it; it does not wait for
  // append().
  std::string pending_;
  std::size_t last_pending_ = 0;             // where the last of them begins
  std::uint64_t last_pending_checksum_ = 0;  // of its header
  AgentBytes pending_live_;
  // This is the size of the files moved since the last seal(), with tiny ones rounded up.
  std::size_t moved_bytes_ = 0;
  std::uint64_t purge_end_ = 0;  // All segments before this one are to be removed.
  bool sealed_ = false;          // a plan is being carried out
};

}  // namespace ovid::store
