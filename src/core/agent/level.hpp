#pragma once

// A level numbers the formats of a service's records and the meaning of its logged inputs. Each
// group's log says at which level its inputs were first executed, and they are replayed at that
// one.

#include <cstdint>

namespace ovid::agent {

using Level = std::uint16_t;
/// Of version 0.2.0. Every log begins at this level.
inline constexpr Level kFirstLevel = 1;

// Each name below is the level that has introduced one feature. They list what levels 3 to 7 add.

/// Stored records carry what a salvage needs to read them without the others.
inline constexpr Level kLabeledLevel = 3;
/// The store has streams. agents/kvs/rules.hpp has its other changes.
inline constexpr Level kStreamsLevel = 3;
/// An applied file may give a gateway TLS and `announce`.
inline constexpr Level kGatewayTlsLevel = 3;
/// A store may be without scripts.
inline constexpr Level kOptionalScriptsLevel = 3;
/// A service file may hold the switch to a new version of an agent.
inline constexpr Level kMaxVersionLevel = 3;

/// The arithmetic of scripts does not depend on the host.
inline constexpr Level kPortableMathLevel = 4;
/// Workers can take jobs from a full store and from a backlog of any size, and the counters of
/// consumer groups allow for removed entries.
inline constexpr Level kFullStoreJobsLevel = 4;
/// A box has one budget for a whole batch, instead of one for each entry.
inline constexpr Level kBatchBudgetLevel = 4;
/// Groups can be paused, and so several agents can be restored together.
inline constexpr Level kPauseLevel = 4;
/// A grid can have keyed agents, and so applications.
inline constexpr Level kKeyedLevel = 4;

/// Applications can have workflows.
inline constexpr Level kWorkflowLevel = 5;
/// Entities can have tables, and the log can erase a range.
inline constexpr Level kTablesLevel = 5;
/// An operator can drop a send, which leaves a tombstone in the outbox.
inline constexpr Level kTombstoneLevel = 5;
/// The reply for an idempotency key has a compact record.
inline constexpr Level kCompactReplyLevel = 5;
/// Calls with an idempotency key keep the exact digits of their numbers. Below this level, a
/// shard's leader may be of 0.5.0, and compare a retry with its idempotency key byte by byte. So
/// shards record the arguments of such calls as they are, and gateways send them with rounded
/// numbers.
inline constexpr Level kExactNumbersLevel = 5;
/// Applications have the attribute `handler_seconds`.
inline constexpr Level kHandlerTimeLevel = 5;
/// A box goes on with the tasks of a shard that it has lost, for the attribute `drain_seconds`.
inline constexpr Level kDrainLevel = 5;
/// An applied file may have `secrets`, `[environment]`, `[deploy]`, `not_yet_status`, and lists of
/// password files.
inline constexpr Level kDeploySettingsLevel = 5;
/// Programs that support this level count the age of images, whatever the level of their grid.
inline constexpr Level kImageAgeLevel = 5;

/// The runs of workflows have names, signals wait for room, and a state may use its reserve.
inline constexpr Level kRunsLevel = 6;
/// A shard emits a notice when a query has read the time.
inline constexpr Level kTimeNoticeLevel = 6;
/// A leader whose program supports this level drops withdrawn calls, whatever its grid's level.
inline constexpr Level kWithdrawalLevel = 6;

/// A shard records the events that it turns away from a workflow, and tells a library which events
/// it keeps for one.
inline constexpr Level kEventOrderLevel = 7;
/// Applications have the attribute `capacity_margin`.
inline constexpr Level kMarginLevel = 7;
/// Calls and the work that they cause carry a `traceparent`, and logged notes have fields.
inline constexpr Level kTracingLevel = 7;
/// Shards count the ends of workflows and keep their histories, within `history_capacity`.
inline constexpr Level kHistoryLevel = 7;
/// The deadline of a task or a retention may get its timestamp after its step.
inline constexpr Level kProvisionalDeadlineLevel = 7;
/// A service file may have zones, and a change may rebalance the replicas.
inline constexpr Level kPlacementLevel = 7;
/// Each shard of a restore is founded on one of its own boxes.
inline constexpr Level kSpreadRestoreLevel = 7;
/// The store's snapshots keep a small collection in the record of its key.
inline constexpr Level kPackedLevel = 7;
/// Programs that support this level accept layouts as deltas, whatever the level of their grid. In
/// a grid at this level, a box reports mere progress only to the boxes that need it.
inline constexpr Level kDeltaLevel = 7;
/// Programs that support this level purge their disks, whatever the level of their grid.
inline constexpr Level kPurgeLevel = 7;

/// A store keeps its reply within one message if the request names all slots. The call that joins a
/// client's pipelined reads does that.
inline constexpr Level kJoinedReadsLevel = 8;

/// A second base class for a built-in agent whose treatment of an input depends on the level. An
/// agent that is never given one, as under a JSON configuration, stays at kFirstLevel.
class Leveled {
 public:
  virtual ~Leveled() = default;
  /// Called before Start, and between steps when the log reaches a higher level. The agent must
  /// accept snapshots and exported slots of any level, whichever it is at.
  virtual void set_level(Level level) = 0;
};

}  // namespace ovid::agent
