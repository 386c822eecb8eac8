#pragma once

// The command table: the one place where a Redis command of the store is described. Routing, the
// gateway, scripts, COMMAND and the list in docs/reference/redis.md all follow from it. Each family
// of commands has a file with its rows, and a line in command.cpp.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agents/kvs/resp.hpp"
#include "agents/kvs/transaction.hpp"

namespace ovid::agents::redis {

using resp::Arguments;
using resp::is_keyword;
using resp::is_one_of;

/// Which arguments are keys.
struct KeySpec {
  enum class Reach : std::uint8_t {
    Keys,
    Cursor,    ///< the slots from that of the cursor in argument 1
    Keyspace,  ///< all slots; the replies of the shards are merged
  };

  int first = 0;  ///< 0: none
  int last = 0;   ///< negative: from the end, so -1 is the last argument
  int step = 1;
  int count_at = 0;  ///< if not 0, this argument is the number of further keys, which follow it
  Reach reach = Reach::Keys;
  bool follow_streams = false;  ///< they are the first half of what follows the word STREAMS
};
inline constexpr KeySpec kNoKeys{};
inline constexpr KeySpec kOneKey{1, 1};
inline constexpr KeySpec kTwoKeys{1, 2};
inline constexpr KeySpec kAllKeys{1, -1};
inline constexpr KeySpec kKeyspace{.reach = KeySpec::Reach::Keyspace};

using Flags = std::uint8_t;
inline constexpr Flags kRead = 0;
inline constexpr Flags kWrite = 1;
/// Changes no key, but needs the time or random numbers, and so goes through the log.
inline constexpr Flags kLogged = 2;
/// The store replies null if there is nothing to take, and the gateway waits.
inline constexpr Flags kBlocking = 4;
inline constexpr Flags kNoScript = 8;
/// The gateway answers it, with the store's help if it has a function. Refused in transactions
/// and scripts.
inline constexpr Flags kInternal = 16;
/// Cannot fail once it has written, so it needs no undo log when it runs alone.
inline constexpr Flags kNoUndo = 32;
inline constexpr Flags kMayPublish = 64;
/// A read of named keys whose work is about proportional to the sizes of its request and reply, and
/// whose reply is the same inside a transaction. A gateway may send several of them as one.
inline constexpr Flags kLookup = 128;

struct Subcommand {
  std::string_view name;
  int arity;  ///< of the whole command
};

struct Command {
  std::string_view name;  ///< in lower case
  int arity;              ///< including the name; -n: at least n
  KeySpec keys;
  Flags flags;
  /// Adds exactly one reply. The arity has been checked. An error reply undoes nothing, so validate
  /// before writing.
  void (*run)(const Arguments&, Transaction&);
  /// Below this level the command is unknown. Those of level 1 are listed in first_level.cpp.
  agent::Level since = agent::kFirstLevel;
  std::span<const Subcommand> subcommands{};  ///< if any, the second argument must name one

  bool has(Flags any) const { return (flags & any) != 0; }
  bool accepts(const Arguments& args) const {
    const int wanted = arity_of(args);
    return wanted < 0 ? std::ssize(args) >= -wanted : std::ssize(args) == wanted;
  }
  /// 0 for an unknown subcommand.
  int arity_of(const Arguments& args) const {
    if (subcommands.empty() || args.size() < 2) return arity;
    for (const Subcommand& each : subcommands)
      if (is_keyword(args[1], each.name)) return each.arity;
    return 0;
  }
  /// The keys of accepted arguments. A malformed number of keys counts as 0.
  Arguments keys_of(const Arguments& args) const;
};

/// The command of kStatisticsRequest. It is not for clients.
inline constexpr std::string_view kUsageCommand = "storeusage";

using Commands = std::span<const Command>;
struct Family {
  std::string_view name;  ///< in the manual
  Commands commands;
};

Commands string_commands();
Commands key_commands();
Commands expiry_commands();
Commands database_commands();
Commands hash_commands();
Commands list_commands();
Commands set_commands();
Commands sorted_set_commands();
Commands stream_commands();
Commands consumer_group_commands();
Commands script_commands();
Commands pubsub_commands();
Commands connection_commands();

const std::vector<Family>& families();
/// Ignores case. Null if there is none.
const Command* find_command(std::string_view name);
/// For whatever a log replays: also null if the command is of a later level.
const Command* find_command(std::string_view name, agent::Level level);
/// The error reply unless the store can run the command with this number of arguments.
std::optional<std::string> check_command(const Command* command, const Arguments& args);
/// The feature of a Redis command that the store leaves out.
std::optional<std::string_view> omitted_feature(std::string_view name);
/// As Redis words it.
std::string unknown_command_error(const Arguments& args);
/// These widen `slots` to what is touched: from none to one slot, and from there to all.
void include_key(std::optional<agent::SlotRange>& slots, std::string_view key);
void include_slots(std::optional<agent::SlotRange>& slots, const Command& command,
                   const Arguments& args);
/// The tables of docs/reference/redis.md: what is supported, and what is left out.
std::string manual_tables();

// Arguments. These reply with Redis' error and return nullopt for a bad one.

std::optional<std::int64_t> integer_argument(std::string_view text, Transaction& txn);
std::optional<Database> database_argument(std::string_view text, Transaction& txn);

/// How a command states a deadline.
struct TimeUnit {
  Clock clock = Clock::Elapsed;
  std::int64_t ms = 1;
};
inline constexpr TimeUnit kSeconds{Clock::Elapsed, 1000};
inline constexpr TimeUnit kMilliseconds{Clock::Elapsed, 1};
inline constexpr TimeUnit kUnixSeconds{Clock::Unix, 1000};
inline constexpr TimeUnit kUnixMilliseconds{Clock::Unix, 1};
/// `text` is an argument of `args`.
std::optional<Deadline> deadline_argument(const Arguments& args, std::string_view text,
                                          TimeUnit unit, bool must_be_positive, Transaction& txn);

/// The position of an option of XREAD or XREADGROUP, up to STREAMS itself; 0 if it is absent.
std::size_t find_read_option(const Arguments& args, std::string_view name);
/// To a first Attempt at XREAD that finds nothing, the store replies with this status. The words
/// after it replace the ids in further attempts, so that `$` keeps its meaning.
inline constexpr std::string_view kWaitStatus = "+WAIT ";

std::optional<std::uint64_t> parse_cursor(std::string_view text, agent::Level level);

/// The arguments of SCAN and its relatives, from the cursor on.
struct ScanOptions {
  std::uint64_t cursor = 0;
  std::string_view pattern = "*";
  std::int64_t count = 10;
  std::optional<std::string_view> type{};
};
/// A page ends early at this size.
inline constexpr std::size_t kScanReplyBytes = std::size_t{512} << 10;
/// The cursor of SCAN is argument 1, and only SCAN has the option TYPE.
std::optional<ScanOptions> scan_options(const Arguments& args, std::size_t cursor_at,
                                        Transaction& txn);

}  // namespace ovid::agents::redis
