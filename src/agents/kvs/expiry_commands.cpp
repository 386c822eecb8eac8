// The commands that set and show deadlines.

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "agents/kvs/command.hpp"

namespace ovid::agents::redis {
namespace {
namespace expiry {

template <TimeUnit kUnit>
void expire(const Arguments& args, Transaction& txn) {
  bool if_none = false;
  bool if_any = false;
  bool if_later = false;
  bool if_earlier = false;
  for (std::size_t i = 3; i < args.size(); ++i) {
    if (!is_one_of(args[i], "nx xx gt lt")) {
      const std::string_view shown =
          args[i].substr(0, std::min<std::size_t>(args[i].find('\0'), 128));
      return txn.reply_error(fmt::format("ERR Unsupported option {}",
                                         shown.substr(0, shown.find_last_not_of("\r\n") + 1)));
    }
    if_none |= is_keyword(args[i], "nx");
    if_any |= is_keyword(args[i], "xx");
    if_later |= is_keyword(args[i], "gt");
    if_earlier |= is_keyword(args[i], "lt");
  }
  if (if_none && (if_any || if_later || if_earlier))
    return txn.reply_error("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (if_later && if_earlier)
    return txn.reply_error("ERR GT and LT options at the same time are not compatible");
  const auto deadline = deadline_argument(args, args[2], kUnit, false, txn);
  if (!deadline) return;
  const auto value = txn.find(args[1]);
  if (!value) return txn.reply_count(0);
  const std::int64_t left = txn.now().until(*deadline);
  if (value->deadline) {
    const std::int64_t old = txn.now().until(*value->deadline);
    if (if_none || (if_later && left <= old) || (if_earlier && left >= old))
      return txn.reply_count(0);
  } else if (if_any || if_later) {
    return txn.reply_count(0);
  }
  if (left <= 0)
    txn.erase(args[1]);
  else
    txn.set_deadline(args[1], deadline);
  txn.reply_count(1);
}

template <TimeUnit kUnit>
void show_deadline(const Arguments& args, Transaction& txn) {
  const auto value = txn.find(args[1]);
  if (!value || !value->deadline) return txn.reply_integer(value ? -1 : -2);
  const std::int64_t ms = saturated_sum(txn.now().until(*value->deadline),
                                        kUnit.clock == Clock::Unix ? txn.now().unix_ms : 0);
  txn.reply_integer(saturated_sum(ms, kUnit.ms / 2) / kUnit.ms);
}

void persist(const Arguments& args, Transaction& txn) {
  const bool has_deadline = txn.find(args[1]).value_or(Value{}).deadline.has_value();
  if (has_deadline) txn.set_deadline(args[1], std::nullopt);
  txn.reply_count(has_deadline ? 1 : 0);
}

void time(const Arguments& /*args*/, Transaction& txn) {
  txn.reply_array(2);
  txn.reply_value(std::to_string(txn.now().unix_ms / 1000));
  txn.reply_value(std::to_string(txn.now().unix_ms % 1000 * 1000));
}

constexpr auto kRows = std::to_array<Command>({
    {"expire", -3, kOneKey, kWrite, expire<kSeconds>},
    {"pexpire", -3, kOneKey, kWrite, expire<kMilliseconds>},
    {"expireat", -3, kOneKey, kWrite, expire<kUnixSeconds>},
    {"pexpireat", -3, kOneKey, kWrite, expire<kUnixMilliseconds>},
    {"ttl", 2, kOneKey, kLogged, show_deadline<kSeconds>},
    {"pttl", 2, kOneKey, kLogged, show_deadline<kMilliseconds>},
    {"expiretime", 2, kOneKey, kLogged, show_deadline<kUnixSeconds>},
    {"pexpiretime", 2, kOneKey, kLogged, show_deadline<kUnixMilliseconds>},
    {"persist", 2, kOneKey, kWrite, persist},
    {"time", 1, kNoKeys, kLogged, time},
});

}  // namespace expiry
}  // namespace

Commands expiry_commands() {
  return expiry::kRows;
}

}  // namespace ovid::agents::redis
