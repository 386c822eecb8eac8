#pragma once
// What earlier processes have left in a store's folder. A crash can only have torn the last
// transaction: it is then dropped as a whole, and nothing that was ever reported as durable was in
// it. Any other damage is recognized by the valid values behind it or by the mark (mark.hpp), and
// the store is refused: it must not be taken for a torn end (Alagappan et al., "Protocol-Aware
// Recovery for Consensus-Based Storage", FAST'18). A lost tail beyond the mark cannot be told from
// a torn write.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <variant>

#include "core/store/contents.hpp"
#include "core/store/identity.hpp"
#include "core/store/log.hpp"
#include "core/store/refusal.hpp"
#include "core/store/steps.hpp"

namespace ovid::store {

/// Whether there is a store in the folder that has these files. (One whose making was interrupted
/// is none: it has never contained a value. One that has lost its log is one.)
bool has_store(std::span<const File> files);
/// Nothing if it is missing or damaged.
std::optional<Mark> mark_in(std::span<const File> files);

/// Reads a store, whosever it is. `files` are all files of its folder, in any order; those that are
/// none of a store's, such as a lock, are ignored. There must be a store.
std::variant<Contents, Refusal> read(std::span<const File> files);

/// A store that can be used.
struct Opened {
  Contents contents;
  /// To be carried out before anything else: before an agent sees its values, and before a value is
  /// appended. After a failed sync or a kill, the last values may be readable and yet not be on the
  /// disk. The plan writes them anew, to a new file that then replaces the last segment. It also
  /// removes what is not needed any more; bytes of removed and replaced files must stay readable as
  /// long as `contents` is used (a mapping does).
  Plan plan;
  Log log;
};

/// Opens the store in the folder that has these files, or makes one if there is none. `salt` is
/// random and new at every call. Nobody else knows it, so that no agent's value can look like a
/// part of the log.
std::variant<Opened, Refusal> open(const Identity& identity, std::span<const File> files,
                                   const Settings& settings, std::uint64_t salt);

/// Atomically replaces the store in these files, if any, by one with this identity and these
/// values.
Plan replace(std::span<const File> files, const Identity& identity,
             const std::map<AgentNumber, AgentValues>& agents, std::uint64_t salt);

}  // namespace ovid::store
