// The commands on sets.

#include <algorithm>
#include <array>

#include "agents/kvs/collection.hpp"
#include "agents/kvs/command.hpp"
#include "agents/kvs/set_algebra.hpp"

namespace ovid::agents::redis {
namespace collections {
namespace {

Collection open_set(Call& call, std::size_t index = 1) {
  return {call, ValueType::Set, call.args[index]};
}

std::vector<Operand> open_sets(Call& call, Ranks keys) {
  std::vector<Operand> sets;
  for (std::size_t i = keys.first; i < keys.end; ++i) sets.push_back({open_set(call, i)});
  return sets;
}

void add_member(Collection& set, std::string_view member) {
  if (const auto place = set.find(member); !place.value) set.put(place, "");
}

void reply_members(Call& call, const Collection& set, Ranks ranks) {
  set.for_each(ranks, false, [&](Entry entry) { call.txn.reply_value(member_of(entry)); });
}

void sadd(Call& call) {
  Collection set = open_set(call);
  const std::size_t before = set.size();
  for (std::size_t i = 2; i < call.args.size(); ++i) add_member(set, call.args[i]);
  set.save();
  call.txn.reply_count(set.size() - before);
}

template <bool kMany>
void sismember(Call& call) {
  const Collection set = open_set(call);
  if (kMany) call.txn.reply_array(call.args.size() - 2);
  for (std::size_t i = 2; i < call.args.size(); ++i)
    call.txn.reply_count(set.find(call.args[i]).value ? 1 : 0);
}

void smembers(Call& call) {
  const Collection set = open_set(call);
  call.txn.reply_set(set.size());
  reply_members(call, set, {0, set.size()});
}

void smove(Call& call) {
  Collection source = open_set(call);
  if (source.empty()) return call.txn.reply_count(0);
  Collection destination = open_set(call, 2);
  const bool found = source.remove(call.args[3]);
  if (found && call.args[1] != call.args[2]) {
    add_member(destination, call.args[3]);
    source.save();
    destination.save();
  }
  call.txn.reply_count(found ? 1 : 0);
}

void spop(Call& call) {
  const auto count = call.pop_count();
  Collection set = open_set(call);
  if (!count && set.empty()) return call.txn.reply_null();
  std::size_t left = std::min(count.value_or(1), set.size());
  if (count) call.txn.reply_set(left);
  while (left > 0) {
    const bool all = left == set.size();
    const std::size_t first = all ? 0 : call.txn.random() % set.size();
    const Ranks ranks{first, all ? left : first + 1};
    reply_members(call, set, ranks);
    set.erase(ranks);
    left -= ranks.size();
  }
  set.save();
}

template <SetOperation kOperation, bool kStores>
void combine_sets(Call& call) {
  auto sets = open_sets(call, {kStores ? 2 : 1, call.args.size()});
  std::vector<Entry> entries;
  for (const ScoredMember& each : combine(call, kOperation, sets)) entries.push_back({each.key});
  if (kStores) return Collection(call, ValueType::Set, entries).store_as(call.args[1]);
  call.txn.reply_set(entries.size());
  for (const Entry& entry : entries) call.txn.reply_value(member_of(entry));
}

void sintercard(Call& call) {
  const Ranks keys{2, 2 + call.at_least(1, 1, "numkeys should be greater than 0")};
  if (keys.end > call.args.size()) refuse("Number of keys can't be greater than number of args");
  std::size_t limit = 0;
  for (std::size_t i = keys.end; i < call.args.size(); i += 2) {
    require_syntax(call.is(i, "limit") && i + 1 < call.args.size());
    limit = call.at_least(0, i + 1, "LIMIT can't be negative");
  }
  auto sets = open_sets(call, keys);
  call.txn.reply_count(
      combine(call, SetOperation::Intersection, sets, Aggregate::Sum, limit).size());
}

constexpr auto kSetCommands = std::to_array<Command>({
    {"sadd", -3, kOneKey, kWrite, run<sadd>},
    {"srem", -3, kOneKey, kWrite, run<on<remove_members, ValueType::Set>>},
    {"spop", -2, kOneKey, kWrite, run<spop>},
    {"smove", 4, kTwoKeys, kWrite, run<smove>},
    {"scard", 2, kOneKey, kLookup, run<on<reply_size, ValueType::Set>>},
    {"sismember", 3, kOneKey, kLookup, run<sismember<false>>},
    {"smismember", -3, kOneKey, kLookup, run<sismember<true>>},
    {"smembers", 2, kOneKey, kLookup, run<smembers>},
    {"srandmember", -2, kOneKey, kLogged, run<on<random_members, ValueType::Set>>},
    {"sscan", -3, kOneKey, kRead, run<on<scan_members, ValueType::Set>>},
    {"sunion", -2, kAllKeys, kRead, run<combine_sets<SetOperation::Union, false>>},
    {"sinter", -2, kAllKeys, kRead, run<combine_sets<SetOperation::Intersection, false>>},
    {"sdiff", -2, kAllKeys, kRead, run<combine_sets<SetOperation::Difference, false>>},
    {"sintercard", -3, {.count_at = 1}, kRead, run<sintercard>},
    {"sunionstore", -3, kAllKeys, kWrite, run<combine_sets<SetOperation::Union, true>>},
    {"sinterstore", -3, kAllKeys, kWrite, run<combine_sets<SetOperation::Intersection, true>>},
    {"sdiffstore", -3, kAllKeys, kWrite, run<combine_sets<SetOperation::Difference, true>>},
});

}  // namespace
}  // namespace collections

Commands set_commands() {
  return collections::kSetCommands;
}

}  // namespace ovid::agents::redis
