// The commands on whole databases, and the store's part of those that concern a connection.

#include <algorithm>
#include <array>

#include "agents/kvs/command.hpp"

namespace ovid::agents::redis {
namespace {
namespace databases {

void dbsize(const Arguments& /*args*/, Transaction& txn) {
  const std::size_t count = txn.count_keys().keys;
  txn.charge_walk(txn.slots());
  txn.charge(16 * std::min<std::size_t>(count, agent::kHashSlots));
  txn.reply_count(count);
}

template <bool kAll>
void flush(const Arguments& args, Transaction& txn) {
  if (args.size() > 2 || (args.size() == 2 && !is_one_of(args[1], "sync async")))
    return txn.reply(resp::kSyntaxError);
  txn.charge_walk(txn.slots());
  const Database selected = txn.database();
  for (Database each = 0; kAll && each < kDatabases; ++each) {
    txn.select(each);
    txn.flush();
  }
  txn.select(selected);
  if (!kAll) txn.flush();
  txn.reply(resp::kOk);
}

void swapdb(const Arguments& args, Transaction& txn) {
  const auto one = resp::parse_integer(args[1]);
  const auto other = resp::parse_integer(args[2]);
  if (!one || *one != static_cast<std::int32_t>(*one))
    return txn.reply_error("ERR invalid first DB index");
  if (!other || *other != static_cast<std::int32_t>(*other))
    return txn.reply_error("ERR invalid second DB index");
  if (std::min(*one, *other) < 0 || std::max(*one, *other) >= kDatabases)
    return txn.reply_error("ERR DB index is out of range");
  txn.charge_walk(txn.slots());
  txn.swap_databases(static_cast<Database>(*one), static_cast<Database>(*other));
  txn.reply(resp::kOk);
}

/// As parse_statistics reads it.
void usage(const Arguments& /*args*/, Transaction& txn) {
  const Keyspace& keyspace = txn.keyspace();
  txn.reply_array(4 + 2 * kDatabases);
  txn.reply_count(keyspace.seed >> 1);
  txn.reply_count(keyspace.bytes());
  txn.reply_count(txn.settings().capacity);
  txn.reply_count(keyspace.expired_keys);
  for (Database each = 0; each < kDatabases; ++each) {
    txn.select(each);
    const KeyTable::Counts counts = txn.count_keys();
    txn.reply_count(counts.keys);
    txn.reply_count(counts.deadlines);
  }
}

void watch(const Arguments& args, Transaction& txn) {
  txn.reply_array(args.size() - 1);
  for (std::size_t i = 1; i < args.size(); ++i) txn.reply_count(txn.watch(args[i]));
}

void echo(const Arguments& args, Transaction& txn) {
  if (args.size() == 2) return txn.reply_value(args[1]);
  txn.reply(args.size() == 1 ? "+PONG\r\n" : resp::arity_error("ping"));
}

/// For the rest of a transaction or script.
void select_database(const Arguments& args, Transaction& txn) {
  const auto database = database_argument(args[1], txn);
  if (!database) return;
  txn.select(*database);
  txn.reply(resp::kOk);
}

constexpr auto kRows = std::to_array<Command>({
    {"dbsize", 1, kKeyspace, kRead, dbsize},
    {"flushdb", -1, kKeyspace, kWrite, flush<false>},
    {"flushall", -1, kKeyspace, kWrite, flush<true>},
    {"swapdb", 3, kKeyspace, kWrite, swapdb},
    {kUsageCommand, 1, kKeyspace, kInternal, usage},
});

constexpr auto kConnectionRows = std::to_array<Command>({
    {"ping", -1, kNoKeys, kRead, echo},
    {"echo", 2, kNoKeys, kRead, echo},
    {"watch", -2, kAllKeys, kInternal | kLogged, watch},
    {"unwatch", 1, kNoKeys, kInternal, nullptr},
    {"multi", 1, kNoKeys, kInternal, nullptr},
    {"exec", 1, kNoKeys, kInternal, nullptr},
    {"discard", 1, kNoKeys, kInternal, nullptr},
    {"select", 2, kNoKeys, kRead, select_database},
    {"reset", 1, kNoKeys, kInternal, nullptr},
    {"auth", -2, kNoKeys, kInternal, nullptr},
    {"role", 1, kNoKeys, kInternal, nullptr, 3},
    {"sentinel", -2, kNoKeys, kInternal, nullptr, 3},
    {"hello", -1, kNoKeys, kInternal, nullptr},
    {"client", -2, kNoKeys, kInternal, nullptr},
    {"command", -1, kNoKeys, kInternal, nullptr},
    {"config", -2, kNoKeys, kInternal, nullptr},
    {"info", -1, kNoKeys, kInternal, nullptr},
    {"quit", -1, kNoKeys, kInternal, nullptr},
});

}  // namespace databases
}  // namespace

Commands database_commands() {
  return databases::kRows;
}

Commands connection_commands() {
  return databases::kConnectionRows;
}

}  // namespace ovid::agents::redis
