#pragma once

// The replies that a shard records for idempotency keys, and their expiry. The reasoning is in
// docs/internals/entities.md. All state is in the table, so any step may be discarded.
//
// From level 5 on, a call writes one CompactReply, and does not ask for the time. The reply joins
// the open ReplyGeneration of its partition, which the host's timer closes and later sweeps. Below
// that level, a call writes a RecordedReply and a key in Space::ReplyIndex. A table may hold both.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "agents/entities/records.hpp"
#include "replication/cluster/layout/settings.hpp"

namespace ovid::entities {

class ShardRecords;

/// A call of a public method, with its idempotency key. It borrows the step and the event.
class KeyedCall {
 public:
  /// A call whose key is empty finds and records nothing.
  KeyedCall(ShardRecords& records, const Event& event, std::string_view idempotency_key);

  /// Returns the reply that the call gets without running, if its key has been used.
  std::optional<Reply> earlier_reply() const;
  bool is_new() const { return key_.empty() || !find(); }
  /// Records the reply if it is a result or a refusal.
  void record(const Reply& reply);

 private:
  std::optional<RecordedReply> find() const;
  std::uint64_t request_with(std::string_view arguments) const;
  void record_indexed(const RecordedReply& recorded);
  /// Returns the partition's open generation, which it creates if necessary.
  GenerationId join_generation();

  ShardRecords& records_;
  const Event& event_;
  std::string key_;          // in Space::Reply
  std::string compact_key_;  // in Space::CompactReply
};

/// Does a bounded part of the expiry that is due, at most once in a step of the host's timer.
/// Returns the time until it has to be called again, or kNoDeadline if there are no replies.
base::Duration expire_replies(ShardRecords& records);

/// Gives the replies of an image the lifetimes that they had left when it was taken, although the
/// time of a restored group advances by the image's age. `unix_time` is the present one.
void preserve_replies(cluster::Image& image, base::Duration unix_time);

/// Makes sure that every CompactReply of a salvaged partition will expire. `now` is the time of the
/// partition, and `lacks_clock` says that its header was lost. Returns whether it has such replies.
bool repair_generations(table::Table& table, Partition partition, base::Duration now,
                        bool lacks_clock);

}  // namespace ovid::entities
