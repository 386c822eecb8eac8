#include "kvs/redis_commands.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {
namespace redis {

using resp::Arguments;
using resp::is_keyword;
using Position = KeyTable::Position;

constexpr std::size_t kScanReplyBytes = std::size_t{512} << 10;
constexpr std::int64_t kScanCountMax = 100'000;

/// `keywords` are separated by spaces.
bool is_one_of(std::string_view text, std::string_view keywords) {
  for (; !keywords.empty(); keywords = base::first_word(keywords).second)
    if (is_keyword(text, base::first_word(keywords).first)) return true;
  return false;
}

/// Empty slots count too: whether the table can skip them depends on its history, which differs
/// between replicas.
void charge_walk(Transaction& txn, agent::SlotRange slots) {
  if (slots.first < slots.end) txn.charge(4 * static_cast<std::size_t>(slots.end - slots.first));
}

void get(const Arguments& args, Transaction& txn) {
  txn.reply_value(txn.table().find(args[1]));
}

constexpr std::string_view kNoExpiry = "-ERR key expiry is not supported\r\n";

struct SetOptions {
  bool if_absent = false;
  bool if_present = false;
  bool returns_old = false;
  std::optional<std::string_view> expected{};
  std::string_view error{};
};

SetOptions parse_set_options(const Arguments& args) {
  SetOptions options;
  auto& [if_absent, if_present, returns_old, expected, error] = options;
  for (std::size_t i = 3; i < args.size() && error.empty(); ++i) {
    const bool has_operand = i + 1 < args.size();
    if (is_keyword(args[i], "nx") && !if_present && !expected)
      if_absent = true;
    else if (is_keyword(args[i], "xx") && !if_absent && !expected)
      if_present = true;
    else if (is_keyword(args[i], "ifeq") && has_operand && !if_absent && !if_present && !expected)
      expected = args[++i];
    else if (is_keyword(args[i], "get"))
      returns_old = true;
    else if (has_operand && is_one_of(args[i], "ex px exat pxat"))
      error = kNoExpiry;
    else if (!is_keyword(args[i], "keepttl"))
      error = resp::kSyntaxError;
  }
  return options;
}

std::string_view unsupported_set(const Arguments& args) {
  return parse_set_options(args).error == kNoExpiry ? kNoExpiry : "";
}

void set(const Arguments& args, Transaction& txn) {
  const auto [if_absent, if_present, returns_old, expected, error] = parse_set_options(args);
  if (!error.empty()) return txn.reply(error);
  const auto old = args.size() > 3 ? txn.table().find(args[1]) : std::nullopt;
  const bool applies = expected ? old == expected : old ? !if_absent : !if_present;
  if (returns_old)
    txn.reply_value(old);
  else
    txn.reply(applies ? resp::kOk : resp::kNull);
  if (applies) txn.assign(args[1], args[2]);
}

void setnx(const Arguments& args, Transaction& txn) {
  const bool absent = !txn.table().find(args[1]);
  if (absent) txn.assign(args[1], args[2]);
  txn.reply(resp::header(':', absent ? 1 : 0));
}

void getdel(const Arguments& args, Transaction& txn) {
  get(args, txn);
  txn.assign(args[1], std::nullopt);
}

template <bool kDeletes>
void count_existing(const Arguments& args, Transaction& txn) {
  std::size_t found = 0;
  for (std::size_t i = 1; i < args.size(); ++i) {
    if (!txn.table().find(args[i])) continue;
    ++found;
    if (kDeletes) txn.assign(args[i], std::nullopt);
  }
  txn.reply(resp::header(':', found));
}

template <int kSign>
void increment(const Arguments& args, Transaction& txn) {
  const auto amount = resp::parse_integer(args.size() > 2 ? args[2] : "1");
  if (kSign < 0 && amount == std::numeric_limits<std::int64_t>::min())
    return txn.reply(resp::error("ERR decrement would overflow"));
  // No integer has 21 characters, so the rest of a long value need not be read.
  const auto old = resp::parse_integer(txn.table().find(args[1]).value_or("0").substr(0, 21));
  if (!amount || !old) return txn.reply(resp::kNotAnInteger);
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*old, kSign * *amount, &sum))
    return txn.reply(resp::error("ERR increment or decrement would overflow"));
  const std::string text = std::to_string(sum);
  txn.assign(args[1], text);
  txn.reply(':' + text + "\r\n");
}

void append(const Arguments& args, Transaction& txn) {
  std::string value(txn.table().find(args[1]).value_or(""));
  txn.assign(args[1], value += args[2]);
  txn.reply(resp::header(':', value.size()));
}

void length(const Arguments& args, Transaction& txn) {
  txn.reply(resp::header(':', txn.table().find(args[1]).value_or("").size()));
}

void mget(const Arguments& args, Transaction& txn) {
  txn.reply(resp::header('*', args.size() - 1));
  for (std::size_t i = 1; i < args.size(); ++i) txn.reply_value(txn.table().find(args[i]));
}

void mset(const Arguments& args, Transaction& txn) {
  if (args.size() % 2 == 0) return txn.reply(resp::arity_error("mset"));
  txn.enable_rollback();
  for (std::size_t i = 1; i < args.size(); i += 2) txn.assign(args[i], args[i + 1]);
  txn.reply(resp::kOk);
}

std::optional<Position> parse_cursor(std::string_view text) {
  const auto cursor = base::numbers::whole<Position>(text);
  if (!cursor) return std::nullopt;
  return std::min(*cursor, KeyTable::start_of(agent::kHashSlots) - 1);
}

void scan(const Arguments& args, Transaction& txn) {
  const auto cursor = parse_cursor(args[1]);
  if (!cursor) return txn.reply(resp::error("ERR invalid cursor"));
  std::string_view pattern = "*";
  std::int64_t left = 10;
  bool wants_strings = true;
  for (std::size_t i = 2; i < args.size(); i += 2) {
    if (i + 1 == args.size() || !is_one_of(args[i], "match type count"))
      return txn.reply(resp::kSyntaxError);
    if (is_keyword(args[i], "match")) pattern = args[i + 1];
    if (is_keyword(args[i], "type")) wants_strings = is_keyword(args[i + 1], "string");
    if (!is_keyword(args[i], "count")) continue;
    const auto count = resp::parse_integer(args[i + 1]);
    if (!count || *count < 1) return txn.reply(count ? resp::kSyntaxError : resp::kNotAnInteger);
    left = std::min(*count, kScanCountMax);
  }
  Position next = KeyTable::start_of(txn.slots().end % agent::kHashSlots);
  std::optional<Position> last;
  std::string found;
  std::size_t count = 0;
  txn.table().scan(txn.slots(), *cursor, [&](Position at, std::string_view key, std::string_view) {
    // A cursor cannot separate keys that share a position.
    if (last && last != at && (left <= 0 || found.size() + key.size() > kScanReplyBytes)) {
      next = at;
      return false;
    }
    last = at;
    --left;
    if (txn.matches(pattern, key) && wants_strings) {
      resp::append_bulk(found, key);
      ++count;
    }
    return !txn.failed();
  });
  charge_walk(txn,
              {KeyTable::slot_of(*cursor), next == 0 ? txn.slots().end : KeyTable::slot_of(next)});
  txn.reply("*2\r\n" + resp::bulk(std::to_string(next)) + resp::header('*', count) + found);
}

void keys(const Arguments& args, Transaction& txn) {
  std::string found;
  std::size_t count = 0;
  txn.table().scan(txn.slots(), 0, [&](Position, std::string_view key, std::string_view) {
    if (txn.matches(args[1], key)) {
      resp::append_bulk(found, key);
      ++count;
    }
    return !txn.failed() && found.size() <= agent::kContentsBytesMax;
  });
  charge_walk(txn, txn.slots());
  txn.reply(resp::header('*', count));
  txn.reply(found);
}

void dbsize(const Arguments& /*args*/, Transaction& txn) {
  const std::size_t count = txn.table().count(txn.slots());
  charge_walk(txn, txn.slots());
  txn.charge(16 * std::min<std::size_t>(count, agent::kHashSlots));
  txn.reply(resp::header(':', count));
}

void flush(const Arguments& args, Transaction& txn) {
  if (args.size() > 2 || (args.size() == 2 && !is_one_of(args[1], "sync async")))
    return txn.reply(resp::kSyntaxError);
  charge_walk(txn, txn.slots());
  txn.flush();
  txn.reply(resp::kOk);
}

void echo(const Arguments& args, Transaction& txn) {
  if (args.size() == 2) return txn.reply_value(args[1]);
  txn.reply(args.size() == 1 ? "+PONG\r\n" : resp::arity_error("ping"));
}

/// Which arguments are keys.
enum class Keys : std::uint8_t { None, First, Each, Pairs, Cursor, Keyspace };
enum class Access : std::uint8_t { Read, Write };

struct Command {
  std::string_view name;
  int arity;  // including the name; -n: at least n
  Keys keys;
  Access access;
  void (*run)(const Arguments&, Transaction&);
  /// The error for a form that Redis accepts and `run` refuses; otherwise empty.
  std::string_view (*unsupported)(const Arguments&) = nullptr;

  bool accepts(const Arguments& args) const {
    return arity < 0 ? std::ssize(args) >= -arity : std::ssize(args) == arity;
  }
};

constexpr auto kCommands = std::to_array<Command>({
    {"get", 2, Keys::First, Access::Read, get},
    {"set", -3, Keys::First, Access::Write, set, unsupported_set},
    {"setnx", 3, Keys::First, Access::Write, setnx},
    {"getdel", 2, Keys::First, Access::Write, getdel},
    {"del", -2, Keys::Each, Access::Write, count_existing<true>},
    {"unlink", -2, Keys::Each, Access::Write, count_existing<true>},
    {"exists", -2, Keys::Each, Access::Read, count_existing<false>},
    {"incr", 2, Keys::First, Access::Write, increment<1>},
    {"decr", 2, Keys::First, Access::Write, increment<-1>},
    {"incrby", 3, Keys::First, Access::Write, increment<1>},
    {"decrby", 3, Keys::First, Access::Write, increment<-1>},
    {"append", 3, Keys::First, Access::Write, append},
    {"strlen", 2, Keys::First, Access::Read, length},
    {"mget", -2, Keys::Each, Access::Read, mget},
    {"mset", -3, Keys::Pairs, Access::Write, mset},
    {"scan", -2, Keys::Cursor, Access::Read, scan},
    {"keys", 2, Keys::Keyspace, Access::Read, keys},
    {"dbsize", 1, Keys::Keyspace, Access::Read, dbsize},
    {"flushall", -1, Keys::Keyspace, Access::Write, flush},
    {"flushdb", -1, Keys::Keyspace, Access::Write, flush},
    {"ping", -1, Keys::None, Access::Read, echo},
    {"echo", 2, Keys::None, Access::Read, echo},
});

const Command* find_command(std::string_view name) {
  for (const Command& each : kCommands)
    if (is_keyword(name, each.name)) return &each;
  return nullptr;
}

std::string unknown_command(const Arguments& args) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kUnsupported{{
      {"expire pexpire expireat pexpireat ttl pttl persist setex psetex getex",
       "keys do not expire"},
      {"lpush rpush lpop rpop lrange hset hmset hget hgetall sadd spop smembers zadd zrange xadd",
       "strings are the only data type"},
      {"eval evalsha script function fcall", "there is no scripting"},
      {"subscribe psubscribe publish", "there is no Pub/Sub"},
      {"watch unwatch", "use SET with IFEQ for compare-and-set"},
  }};
  for (const auto& [names, reason] : kUnsupported)
    if (is_one_of(args[0], names))
      return resp::error(fmt::format("ERR command '{}' is not supported: {}", args[0], reason));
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

/// Removes MULTI and EXEC from a transaction. False if the message is none.
bool unwrap_transaction(std::string_view& message) {
  const std::size_t framing = resp::kMulti.size() + resp::kExec.size();
  if (message.size() < framing ||
      !is_keyword(message.substr(0, resp::kMulti.size()), resp::kMulti) ||
      !is_keyword(message.substr(message.size() - resp::kExec.size()), resp::kExec))
    return false;
  message = message.substr(resp::kMulti.size(), message.size() - framing);
  return true;
}

/// Widens `slots` to the keys of a command: from none to one slot, and from there to all.
void include_keys(std::optional<agent::SlotRange>& slots, Keys which, const Arguments& args) {
  if (which == Keys::Cursor || which == Keys::Keyspace) slots.emplace();
  const std::size_t end = which == Keys::None ? 1 : which == Keys::First ? 2 : args.size();
  for (std::size_t i = 1; i < end; i += which == Keys::Pairs ? 2 : 1) {
    const auto own = agent::SlotRange::of_key(args[i]);
    slots = slots.value_or(own) == own ? own : agent::SlotRange{};
  }
}

/// The error reply for an unknown command or a wrong number of arguments.
std::optional<std::string> check_arity(const Command* command, const Arguments& args) {
  if (!command) return unknown_command(args);
  if (!command->accepts(args)) return resp::arity_error(command->name);
  return std::nullopt;
}

}  // namespace redis
}  // namespace

CheckedCommand check_redis_command(const resp::Arguments& arguments) {
  const redis::Command* const command = redis::find_command(arguments[0]);
  if (auto error = redis::check_arity(command, arguments)) return {*std::move(error)};
  return {std::string(command->unsupported ? command->unsupported(arguments) : ""),
          command->access == redis::Access::Write};
}

agent::Scope redis_scope(std::string_view message) {
  const bool alone = !redis::unwrap_transaction(message);
  std::optional<agent::SlotRange> slots;
  bool read_only = true;
  for (resp::Arguments args; resp::take_command(message, args);) {
    const redis::Command* const command = redis::find_command(args[0]);
    if (!command || !command->accepts(args)) break;
    read_only &= command->access == redis::Access::Read;
    if (alone && command->keys == redis::Keys::Keyspace) return {{}, agent::Split::All, read_only};
    if (alone && command->keys == redis::Keys::Cursor)
      return {{KeyTable::slot_of(redis::parse_cursor(args[1]).value_or(0))},
              agent::Split::First,
              read_only};
    redis::include_keys(slots, command->keys, args);
  }
  return {slots.value_or(agent::SlotRange{0, 1}), agent::Split::Never, read_only};
}

std::string execute_redis(std::string_view message, Transaction transaction) {
  const bool alone = !redis::unwrap_transaction(message);
  resp::Arguments args;
  std::size_t commands = 0;
  for (std::string_view left = message; !left.empty(); ++commands) {
    if (!resp::take_command(left, args) || (alone && !left.empty()))
      return resp::error("ERR Protocol error: expected one command, or MULTI ... EXEC");
    if (auto error = redis::check_arity(redis::find_command(args[0]), args))
      return *std::move(error);
  }
  if (!alone) {
    transaction.enable_rollback();
    transaction.reply(resp::header('*', commands));
  }
  for (; commands > 0 && !transaction.failed(); --commands) {
    if (!alone) resp::take_command(message, args);
    redis::find_command(args[0])->run(args, transaction);
  }
  return transaction.finish();
}

std::string merge_redis(const std::vector<std::string>& replies) {
  char type = '+';
  std::size_t sum = 0;
  std::string elements;
  for (std::string_view reply : replies) {
    if (reply == resp::kOk) continue;
    type = reply.starts_with(':') ? ':' : '*';
    const auto count = resp::take_header(reply, type);
    if (!count) return std::string(reply);
    sum += *count;
    if (resp::header(type, sum).size() + elements.size() + reply.size() > agent::kContentsBytesMax)
      return reply_too_long_error();
    elements += reply;
  }
  return type == '+' ? std::string(resp::kOk) : resp::header(type, sum) + elements;
}

}  // namespace ovid::agents
