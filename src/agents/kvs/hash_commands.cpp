// The commands on hashes.

#include <array>
#include <cmath>

#include "agents/kvs/collection.hpp"
#include "agents/kvs/command.hpp"
#include "agents/kvs/floats.hpp"

namespace ovid::agents::redis {
namespace collections {
namespace {

Collection open_hash(Call& call) {
  return {call, ValueType::Hash, call.args[1]};
}

template <bool kCounts>
void hset(Call& call) {
  if (call.args.size() % 2 != 0) throw Refusal{resp::arity_error(kCounts ? "hset" : "hmset")};
  Collection hash = open_hash(call);
  const std::size_t before = hash.size();
  for (std::size_t i = 2; i < call.args.size(); i += 2)
    hash.put(hash.find(call.args[i]), call.args[i + 1]);
  hash.save();
  kCounts ? call.txn.reply_count(hash.size() - before) : call.txn.reply(resp::kOk);
}

void hsetnx(Call& call) {
  Collection hash = open_hash(call);
  const auto field = hash.find(call.args[2]);
  if (!field.value) hash.put(field, call.args[3]);
  hash.save();
  call.txn.reply_count(field.value ? 0 : 1);
}

void hget(Call& call) {
  call.txn.reply_value(open_hash(call).find(call.args[2]).value);
}

void hmget(Call& call) {
  const Collection hash = open_hash(call);
  call.txn.reply_array(call.args.size() - 2);
  for (std::size_t i = 2; i < call.args.size(); ++i)
    call.txn.reply_value(hash.find(call.args[i]).value);
}

void hexists(Call& call) {
  call.txn.reply_count(open_hash(call).find(call.args[2]).value ? 1 : 0);
}

void hstrlen(Call& call) {
  call.txn.reply_count(open_hash(call).find(call.args[2]).value.value_or("").size());
}

template <bool kFields, bool kValues>
void hgetall(Call& call) {
  const Collection hash = open_hash(call);
  if (kFields && kValues)
    call.txn.reply_map(hash.size());
  else
    call.txn.reply_array(hash.size());
  hash.for_each({0, hash.size()}, false, [&](Entry entry) {
    if (kFields) call.txn.reply_value(member_of(entry));
    if (kValues) call.txn.reply_value(entry.value);
  });
}

void hincrby(Call& call) {
  std::int64_t sum = call.integer(3);
  Collection hash = open_hash(call);
  const auto field = hash.find(call.args[2]);
  const auto old = resp::parse_integer(field.value.value_or("0").substr(0, 21));
  if (!old) refuse("hash value is not an integer");
  if (__builtin_add_overflow(*old, sum, &sum)) refuse("increment or decrement would overflow");
  hash.put(field, std::to_string(sum));
  hash.save();
  call.txn.reply_integer(sum);
}

void hincrbyfloat(Call& call) {
  const auto amount = resp::parse_long_double(call.args[3]);
  if (!amount) refuse("value is not a valid float");
  if (std::isinf(*amount)) refuse("value is NaN or Infinity");
  Collection hash = open_hash(call);
  const auto field = hash.find(call.args[2]);
  const auto old = resp::parse_long_double(field.value.value_or("0"));
  if (!old) refuse("hash value is not a float");
  if (!std::isfinite(*old + *amount)) refuse("increment would produce NaN or Infinity");
  const std::string sum = resp::format_long_double(*old + *amount);
  call.charge(64 * sum.size());
  hash.put(field, sum);
  hash.save();
  call.txn.reply_value(sum);
}

constexpr auto kHashCommands = std::to_array<Command>({
    {"hset", -4, kOneKey, kWrite, run<hset<true>>},
    {"hmset", -4, kOneKey, kWrite, run<hset<false>>},
    {"hsetnx", 4, kOneKey, kWrite, run<hsetnx>},
    {"hdel", -3, kOneKey, kWrite, run<on<remove_members, ValueType::Hash>>},
    {"hincrby", 4, kOneKey, kWrite, run<hincrby>},
    {"hincrbyfloat", 4, kOneKey, kWrite, run<hincrbyfloat>},
    {"hget", 3, kOneKey, kLookup, run<hget>},
    {"hmget", -3, kOneKey, kLookup, run<hmget>},
    {"hexists", 3, kOneKey, kLookup, run<hexists>},
    {"hstrlen", 3, kOneKey, kLookup, run<hstrlen>},
    {"hlen", 2, kOneKey, kLookup, run<on<reply_size, ValueType::Hash>>},
    {"hgetall", 2, kOneKey, kLookup, run<hgetall<true, true>>},
    {"hkeys", 2, kOneKey, kLookup, run<hgetall<true, false>>},
    {"hvals", 2, kOneKey, kLookup, run<hgetall<false, true>>},
    {"hrandfield", -2, kOneKey, kLogged, run<on<random_members, ValueType::Hash>>},
    {"hscan", -3, kOneKey, kRead, run<on<scan_members, ValueType::Hash>>},
});

}  // namespace
}  // namespace collections

Commands hash_commands() {
  return collections::kHashCommands;
}

}  // namespace ovid::agents::redis
