// The commands on keys of any type.

#include <array>

#include "agents/kvs/command.hpp"

namespace ovid::agents::redis {
namespace {
namespace any_type {

using Position = KeyTable::Position;

constexpr std::string_view kSameKey = "ERR source and destination objects are the same";

template <bool kDeletes>
void count_existing(const Arguments& args, Transaction& txn) {
  std::size_t found = 0;
  for (std::size_t i = 1; i < args.size(); ++i)
    if (kDeletes ? txn.erase(args[i]) : txn.find(args[i]).has_value()) ++found;
  txn.reply_count(found);
}

void type(const Arguments& args, Transaction& txn) {
  const auto value = txn.find(args[1]);
  txn.reply('+' + std::string(value ? type_name(value->type) : "none") + "\r\n");
}

struct Transfer {
  bool moves = false;
  bool replaces = false;
};

/// Gives the value and deadline of a key to another one, in any database. Returns whether it has.
bool transfer(std::string_view from, Database database, std::string_view to, Transfer how,
              Transaction& txn) {
  const Database selected = txn.database();
  const auto value = txn.retain(from);
  txn.select(database);
  const bool applies = value && (how.replaces || !txn.find(to));
  txn.select(selected);
  if (!applies) return false;
  if (how.moves) txn.erase(from);  // first, so that it never counts twice towards the capacity
  txn.select(database);
  txn.put(to, value->view());
  if (value->view().type == ValueType::Stream) txn.wake_readers(to);
  txn.select(selected);
  return true;
}

template <bool kReplaces>
void rename(const Arguments& args, Transaction& txn) {
  if (!txn.find(args[1])) return txn.reply_error("ERR no such key");
  const bool renamed = args[1] != args[2] && transfer(args[1], txn.database(), args[2],
                                                      {.moves = true, .replaces = kReplaces}, txn);
  kReplaces ? txn.reply(resp::kOk) : txn.reply_count(renamed ? 1 : 0);
}

void move(const Arguments& args, Transaction& txn) {
  const auto database = database_argument(args[2], txn);
  if (!database) return;
  if (*database == txn.database()) return txn.reply_error(kSameKey);
  txn.reply_count(transfer(args[1], *database, args[1], {.moves = true}, txn) ? 1 : 0);
}

void copy(const Arguments& args, Transaction& txn) {
  std::optional<Database> database = txn.database();
  bool replaces = false;
  for (std::size_t i = 3; i < args.size(); ++i) {
    if (is_keyword(args[i], "replace"))
      replaces = true;
    else if (is_keyword(args[i], "db") && i + 1 < args.size())
      database = database_argument(args[++i], txn);
    else
      return txn.reply(resp::kSyntaxError);
    if (!database) return;
  }
  if (*database == txn.database() && args[1] == args[2]) return txn.reply_error(kSameKey);
  txn.reply_count(transfer(args[1], *database, args[2], {.replaces = replaces}, txn) ? 1 : 0);
}

void memory(const Arguments& args, Transaction& txn) {
  if (!is_keyword(args[1], "usage"))
    return txn.reply_error("ERR unknown subcommand: Ovid supports only MEMORY USAGE");
  if (args.size() < 3) return txn.reply(resp::arity_error("memory|usage"));
  for (std::size_t i = 3; i < args.size(); i += 2) {
    if (!is_keyword(args[i], "samples") || i + 1 == args.size())
      return txn.reply(resp::kSyntaxError);
    const auto samples = integer_argument(args[i + 1], txn);
    if (!samples) return;
    if (*samples < 0) return txn.reply(resp::kSyntaxError);
  }
  const auto value = txn.find(args[2]);
  value ? txn.reply_count(KeyTable::bytes_of(args[2], *value)) : txn.reply_null();
}

void scan(const Arguments& args, Transaction& txn) {
  const auto options = scan_options(args, 1, txn);
  if (!options) return;
  const Position cursor = KeyTable::clamp(options->cursor);
  std::int64_t left = options->count;
  Position next = KeyTable::start_of(txn.slots().end % agent::kHashSlots);
  std::optional<Position> last;
  std::string found;
  std::size_t count = 0;
  txn.table().scan(txn.slots(), cursor, [&](Position at, std::string_view key, const Value& value) {
    // A cursor cannot separate keys that share a position.
    if (last && last != at && (left <= 0 || found.size() + key.size() > kScanReplyBytes)) {
      next = at;
      return false;
    }
    last = at;
    --left;
    if (txn.matches(options->pattern, key) && !txn.has_expired(value) &&
        (!options->type || is_keyword(*options->type, type_name(value.type)))) {
      resp::append_bulk(found, key);
      ++count;
    }
    return !txn.failed();
  });
  txn.charge_walk(
      {KeyTable::slot_of(cursor), next == 0 ? txn.slots().end : KeyTable::slot_of(next)});
  txn.reply("*2\r\n" + resp::bulk(std::to_string(next)) + resp::header('*', count) + found);
}

void keys(const Arguments& args, Transaction& txn) {
  std::string found;
  std::size_t count = 0;
  txn.table().scan(txn.slots(), 0, [&](Position, std::string_view key, const Value& value) {
    if (txn.matches(args[1], key) && !txn.has_expired(value)) {
      resp::append_bulk(found, key);
      ++count;
    }
    return !txn.failed() && found.size() <= txn.settings().reply_bytes_max;
  });
  txn.charge_walk(txn.slots());
  txn.reply_array(count);
  txn.reply(found);
}

void randomkey(const Arguments& /*args*/, Transaction& txn) {
  const KeyTable& table = txn.table();
  const std::size_t count = table.count(txn.slots()).keys;
  if (count == 0) return txn.reply_null();
  std::size_t skipped = txn.random() % count;
  std::uint16_t slot = txn.slots().first;
  for (;; ++slot) {
    const std::size_t in_slot = table.count({slot, static_cast<std::uint16_t>(slot + 1)}).keys;
    if (skipped < in_slot) break;
    skipped -= in_slot;
  }
  std::optional<std::string_view> found;
  // If that key has expired, the next one that has not is taken.
  for (const Position from : {KeyTable::start_of(slot), Position{0}}) {
    if (found) break;
    txn.charge_walk(txn.slots());
    table.scan(txn.slots(), from, [&](Position, std::string_view key, const Value& value) {
      txn.charge(16);
      if (skipped > 0)
        --skipped;
      else if (!txn.has_expired(value))
        found = key;
      return !found && !txn.failed();
    });
  }
  txn.reply_value(found);
}

constexpr auto kRows = std::to_array<Command>({
    {"del", -2, kAllKeys, kWrite | kNoUndo, count_existing<true>},
    {"unlink", -2, kAllKeys, kWrite | kNoUndo, count_existing<true>},
    {"exists", -2, kAllKeys, kLookup, count_existing<false>},
    {"touch", -2, kAllKeys, kRead, count_existing<false>},
    {"type", 2, kOneKey, kLookup, type},
    {"rename", 3, kTwoKeys, kWrite, rename<true>},
    {"renamenx", 3, kTwoKeys, kWrite, rename<false>},
    {"move", 3, kOneKey, kWrite, move},
    {"copy", -3, kTwoKeys, kWrite, copy},
    {"memory", -2, {2, 2}, kRead, memory},
    {"scan", -2, {.reach = KeySpec::Reach::Cursor}, kRead, scan},
    {"keys", 2, kKeyspace, kRead, keys},
    {"randomkey", 1, kKeyspace, kLogged, randomkey},
});

}  // namespace any_type
}  // namespace

Commands key_commands() {
  return any_type::kRows;
}

}  // namespace ovid::agents::redis
