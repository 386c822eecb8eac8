#pragma once

// This is all that the store does differently at different levels, apart from the commands that it
// knows (Command::since). Logs are replayed under these rules, so those of a release never change.

#include "core/agent/level.hpp"

namespace ovid::agents::redis {

struct Rules {
  /// The store refuses what first_level.hpp describes.
  bool has_first_commands_only;
  bool reads_envelopes;
  /// A transaction fails as soon as it is far over the capacity, and not only at its end.
  bool limits_overdraft;
  /// The reply to a call may be larger than a message between agents.
  bool allows_large_replies;
  /// A shard refuses an agent's message for slots that it does not serve.
  bool refuses_misrouted_messages;

  /// An envelope may name an Attempt.
  bool reads_attempts;
  /// A script in a transaction may be a script_reference().
  bool resolves_script_references;
  /// A cursor may be empty, or have a sign.
  bool parses_cursors_like_strtoul;
  /// PUBSUB words its errors as Redis does. A script may have stored the earlier text.
  bool rewords_pubsub_errors;
  /// A flush wakes the blocked clients, whose consumer groups may be gone.
  bool notifies_of_flushes;
  /// Exported slots say how many keys they have.
  bool counts_exported_keys;
  /// The last page of an imported collection sets the timer for its deadline.
  bool times_imported_collections;
  /// Scripts run in lua::Edition::Revised, or in a later one.
  bool revises_scripts;

  /// Scripts run in lua::Edition::Portable.
  bool has_portable_math;
  /// Transaction::exempt_growth() has an effect, so that workers can take jobs from a full store.
  bool exempts_growth;
  /// A read of a stream returns a part of a backlog that is too large for one reply.
  bool pages_backlogs;
  /// The counters of consumer groups allow for removed entries.
  bool corrects_group_counters;

  /// Snapshots and exported slots have small collections in the pages of their keys.
  bool exports_packed_collections;

  /// A request that names all slots gets no large reply, because its reads can be repeated singly.
  bool limits_joined_replies;
};

constexpr Rules rules_of(agent::Level level) {
  return {.has_first_commands_only = level < 2,
          .reads_envelopes = level >= 2,
          .limits_overdraft = level >= 2,
          .allows_large_replies = level >= 2,
          .refuses_misrouted_messages = level >= 2,

          .reads_attempts = level >= 3,
          .resolves_script_references = level >= 3,
          .parses_cursors_like_strtoul = level >= 3,
          .rewords_pubsub_errors = level >= 3,
          .notifies_of_flushes = level >= agent::kStreamsLevel,
          .counts_exported_keys = level >= agent::kLabeledLevel,
          .times_imported_collections = level >= 3,
          .revises_scripts = level >= 3,

          .has_portable_math = level >= agent::kPortableMathLevel,
          .exempts_growth = level >= agent::kFullStoreJobsLevel,
          .pages_backlogs = level >= agent::kFullStoreJobsLevel,
          .corrects_group_counters = level >= agent::kFullStoreJobsLevel,

          .exports_packed_collections = level >= agent::kPackedLevel,

          .limits_joined_replies = level >= agent::kJoinedReadsLevel};
}

}  // namespace ovid::agents::redis
