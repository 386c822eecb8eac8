#include "agents/kvs/command.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/kvs/rules.hpp"
#include "core/base/check.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents::redis {

const std::vector<Family>& families() {
  static const std::vector<Family> kFamilies{
      {"strings", string_commands()},
      {"keys", key_commands()},
      {"expiry", expiry_commands()},
      {"databases", database_commands()},
      {"hashes", hash_commands()},
      {"lists", list_commands()},
      {"sets", set_commands()},
      {"sorted sets", sorted_set_commands()},
      {"streams", stream_commands()},
      {"consumer groups", consumer_group_commands()},
      {"scripts", script_commands()},
      {"Pub/Sub", pubsub_commands()},
      {"connection", connection_commands()},
  };
  return kFamilies;
}

namespace {

constexpr std::int64_t kScanCountMax = 100'000;

struct Omission {
  std::string_view feature;
  std::string_view commands;
};

/// Calling one of these undoes a script, unlike calling an unknown command. So the names are part
/// of level 2: one that a later level supports stays here, and none may be added without a level.
constexpr auto kOmissions = std::to_array<Omission>({
    {"streams",
     "xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup "
     "xrevrange xsetid xtrim"},
    {"bitmaps", "bitcount bitfield bitfield_ro bitop bitpos getbit setbit"},
    {"HyperLogLog", "pfadd pfcount pfdebug pfmerge pfselftest"},
    {"geospatial indexes",
     "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro "
     "geosearch geosearchstore"},
    {"functions", "fcall fcall_ro function"},
    {"modules", "module"},
    {"access control lists", "acl"},
    {"sorting", "sort sort_ro"},
    {"serialized values", "dump migrate restore restore-asking"},
    {"Redis Cluster", "asking cluster readonly readwrite spublish ssubscribe sunsubscribe"},
    {"Redis replication", "failover psync replconf replicaof role slaveof sync wait"},
    {"Redis administration",
     "bgrewriteaof bgsave debug lastsave latency lolwut monitor object save shutdown slowlog"},
});

/// Open addressing, because every request looks its commands up several times.
class CommandIndex {
 public:
  CommandIndex() {
    for (const Family& family : families()) {
      for (const Command& command : family.commands) {
        const std::size_t cell = cell_of(command.name);
        base::check(!cells_[cell], "a command has one row");
        cells_[cell] = &command;
      }
    }
  }
  const Command* find(std::string_view name) const { return cells_[cell_of(name)]; }

 private:
  std::size_t cell_of(std::string_view name) const {
    std::size_t hash = 0;
    for (const char each : name.substr(0, 16))
      hash = hash * 31 + (static_cast<unsigned char>(each) | 0x20U);
    while (cells_[hash %= cells_.size()] && !is_keyword(name, cells_[hash]->name)) ++hash;
    return hash;
  }

  std::array<const Command*, 1024> cells_{};
};

template <typename Visit>
void for_each_key(const KeySpec& keys, const Arguments& args, Visit visit) {
  const auto size = static_cast<int>(args.size());
  const int last = keys.last < 0 ? size + keys.last : std::min(keys.last, size - 1);
  for (int i = keys.first; i > 0 && i <= last; i += keys.step)
    visit(args[static_cast<std::size_t>(i)]);
  if (const std::size_t at = keys.follow_streams ? find_read_option(args, "streams") : 0)
    for (std::size_t i = 1; i <= (args.size() - at - 1) / 2; ++i) visit(args[at + i]);
  const auto count_at = static_cast<std::size_t>(keys.count_at);
  if (count_at == 0 || count_at >= args.size()) return;
  const auto count = static_cast<std::size_t>(resp::parse_integer(args[count_at]).value_or(0));
  if (count >= args.size() - count_at) return;
  for (std::size_t i = 1; i <= count; ++i) visit(args[count_at + i]);
}

std::string manual_row(std::string_view group, std::vector<std::string> names) {
  std::ranges::sort(names);
  for (std::string& name : names)
    for (char& each : name)
      if (each >= 'a' && each <= 'z') each = static_cast<char>(each - 'a' + 'A');
  return fmt::format("| {} | `{}` |\n", group, fmt::join(names, "`, `"));
}

}  // namespace

Arguments Command::keys_of(const Arguments& args) const {
  Arguments found;
  for_each_key(keys, args, [&](std::string_view key) { found.push_back(key); });
  return found;
}

const Command* find_command(std::string_view name) {
  static const CommandIndex kIndex;
  return kIndex.find(name);
}

const Command* find_command(std::string_view name, agent::Level level) {
  const Command* const command = find_command(name);
  return command && command->since <= level ? command : nullptr;
}

std::string unknown_command_error(const Arguments& args) {
  constexpr std::size_t kQuotedBytes = 128;
  const auto prefix = [](std::string_view text, std::size_t bytes) {
    return text.substr(0, std::min(bytes, text.find('\0')));
  };
  std::string quoted;
  for (std::size_t i = 1; i < args.size() && quoted.size() < kQuotedBytes; ++i)
    quoted += fmt::format("'{}' ", prefix(args[i], kQuotedBytes - quoted.size()));
  return resp::error(fmt::format("ERR unknown command '{}', with args beginning with: {}",
                                 prefix(args[0], kQuotedBytes), quoted));
}

std::optional<std::string_view> omitted_feature(std::string_view name) {
  for (const Omission& each : kOmissions)
    if (is_one_of(name, each.commands)) return each.feature;
  return std::nullopt;
}

std::optional<std::string> check_command(const Command* command, const Arguments& args) {
  if (!command) {
    if (const auto feature = omitted_feature(args[0]); feature && !find_command(args[0]))
      return resp::error(
          fmt::format("ERR unknown command '{}': Ovid does not support {}", args[0], *feature));
    if (const Command* const later = find_command(args[0]); later && !later->has(kInternal))
      return resp::error(fmt::format("ERR unknown command '{}' below level {}; run `ovid upgrade`",
                                     args[0], later->since));
    return unknown_command_error(args);
  }
  if (!command->accepts(args)) {
    std::string known;
    for (const Subcommand& each : command->subcommands)
      known.append(known.empty() ? "" : " ").append(each.name);
    return known.empty() || args.size() < 2 ? resp::arity_error(command->name)
                                            : resp::subcommand_error(args, known);
  }
  if (!command->run)
    return resp::error(
        fmt::format("ERR '{}' needs a connection to a Redis gateway", command->name));
  return std::nullopt;
}

void include_key(std::optional<agent::SlotRange>& slots, std::string_view key) {
  if (slots == agent::SlotRange{}) return;
  const auto own = agent::SlotRange::of_key(key);
  slots = slots.value_or(own) == own ? own : agent::SlotRange{};
}

void include_slots(std::optional<agent::SlotRange>& slots, const Command& command,
                   const Arguments& args) {
  if (command.keys.reach != KeySpec::Reach::Keys) slots.emplace();
  for_each_key(command.keys, args, [&](std::string_view key) { include_key(slots, key); });
}

std::string manual_tables() {
  std::string text = "| group | commands |\n|---|---|\n";
  for (const Family& family : families()) {
    std::vector<std::string> names;
    for (const Command& command : family.commands)
      if (command.name != kUsageCommand) names.emplace_back(command.name);
    text += manual_row(family.name, std::move(names));
  }
  text += "\n| not supported | commands |\n|---|---|\n";
  for (const Omission& each : kOmissions) {
    std::vector<std::string> names;
    for (std::string_view left = each.commands; !left.empty(); left = base::first_word(left).second)
      names.emplace_back(base::first_word(left).first);
    std::erase_if(names, [](const std::string& name) { return find_command(name) != nullptr; });
    if (!names.empty()) text += manual_row(each.feature, std::move(names));
  }
  return text;
}

std::optional<std::int64_t> integer_argument(std::string_view text, Transaction& txn) {
  const auto number = resp::parse_integer(text);
  if (!number) txn.reply(resp::kNotAnInteger);
  return number;
}

std::optional<Database> database_argument(std::string_view text, Transaction& txn) {
  const auto number = integer_argument(text, txn);
  if (!number) return std::nullopt;
  if (*number >= 0 && *number < kDatabases) return static_cast<Database>(*number);
  txn.reply_error(*number == static_cast<std::int32_t>(*number)
                      ? "ERR DB index is out of range"
                      : "ERR value is out of range, value must between -2147483648 and 2147483647");
  return std::nullopt;
}

std::optional<Deadline> deadline_argument(const Arguments& args, std::string_view text,
                                          TimeUnit unit, bool must_be_positive, Transaction& txn) {
  const auto number = integer_argument(text, txn);
  if (!number) return std::nullopt;
  const bool is_relative = unit.clock == Clock::Elapsed;
  std::int64_t ms = 0;
  if ((must_be_positive && *number <= 0) || __builtin_mul_overflow(*number, unit.ms, &ms) ||
      (is_relative && ms > std::numeric_limits<std::int64_t>::max() - txn.now().unix_ms)) {
    txn.reply_error(
        fmt::format("ERR invalid expire time in '{}' command", find_command(args[0])->name));
    return std::nullopt;
  }
  return Deadline{unit.clock, is_relative ? saturated_sum(txn.now().elapsed_ms, ms) : ms};
}

std::size_t find_read_option(const Arguments& args, std::string_view name) {
  std::size_t found = 0;
  for (std::size_t i = 1; i + 1 < args.size(); ++i) {
    if (is_keyword(args[i], name)) found = i;
    if (is_keyword(args[i], "streams")) break;
    i += is_keyword(args[i], "group") ? 2U : is_one_of(args[i], "count block") ? 1U : 0U;
  }
  return found;
}

std::optional<std::uint64_t> parse_cursor(std::string_view text, agent::Level level) {
  if (!rules_of(level).parses_cursors_like_strtoul)
    return base::numbers::whole<std::uint64_t>(text);
  if (text.empty()) return 0;
  const auto number =
      base::numbers::whole<std::uint64_t>(text.substr(text[0] == '+' || text[0] == '-' ? 1 : 0));
  return number && text[0] == '-' ? -*number : number;  // as strtoul does
}

std::optional<ScanOptions> scan_options(const Arguments& args, std::size_t cursor_at,
                                        Transaction& txn) {
  const auto refuse = [&](std::string_view error) {
    txn.reply(error);
    return std::nullopt;
  };
  const auto cursor = parse_cursor(args[cursor_at], txn.settings().level);
  if (!cursor) return refuse("-ERR invalid cursor\r\n");
  ScanOptions options{*cursor};
  for (std::size_t i = cursor_at + 1; i < args.size(); i += 2) {
    if (i + 1 == args.size()) return refuse(resp::kSyntaxError);
    if (is_keyword(args[i], "match")) {
      options.pattern = args[i + 1];
    } else if (is_keyword(args[i], "type") && cursor_at == 1) {
      options.type = args[i + 1];
    } else if (is_keyword(args[i], "count")) {
      const auto count = resp::parse_integer(args[i + 1]);
      if (!count || *count < 1) return refuse(count ? resp::kSyntaxError : resp::kNotAnInteger);
      options.count = std::min(*count, kScanCountMax);
    } else {
      return refuse(resp::kSyntaxError);
    }
  }
  return options;
}

}  // namespace ovid::agents::redis
