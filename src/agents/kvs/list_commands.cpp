// The commands on lists. A blocking command acts as its plain form, as it does inside MULTI.

#include <algorithm>
#include <array>
#include <cstdlib>

#include "agents/kvs/collection.hpp"
#include "agents/kvs/command.hpp"

namespace ovid::agents::redis {
namespace collections {
namespace {

constexpr bool kLeft = false;
constexpr bool kRight = true;

Collection open_list(Call& call, std::size_t index = 1) {
  return {call, ValueType::List, call.args[index]};
}

void push_element(Collection& list, bool right, std::string_view element) {
  list.insert(right ? list.size() : 0, {.value = element});
}

void reply_elements(Call& call, const Collection& list, Ranks ranks, bool reverse) {
  list.for_each(ranks, reverse, [&](Entry entry) { call.txn.reply_value(entry.value); });
}

/// Replies with one element, or with an array if there is a count.
void pop_elements(Call& call, Collection& list, bool right, std::optional<std::size_t> count) {
  const Ranks ranks = Ranks::at_end(right, count.value_or(1), list.size());
  if (count) call.txn.reply_array(ranks.size());
  reply_elements(call, list, ranks, right);
  list.erase(ranks);
  list.save();
}

template <bool kSide, bool kCreates>
void push(Call& call) {
  Collection list = open_list(call);
  if (kCreates || !list.empty())
    for (std::size_t i = 2; i < call.args.size(); ++i) push_element(list, kSide, call.args[i]);
  list.save();
  call.txn.reply_count(list.size());
}

template <bool kSide>
void pop(Call& call) {
  if (call.args.size() > 3) throw Refusal{resp::arity_error(kSide == kLeft ? "lpop" : "rpop")};
  const auto count = call.pop_count();
  Collection list = open_list(call);
  if (list.empty()) return count ? call.txn.reply_null_array() : call.txn.reply_null();
  pop_elements(call, list, kSide, count);
}

void pop_first_list(Call& call, Ranks keys, bool right, std::optional<std::size_t> count) {
  auto found = first_existing(call, ValueType::List, keys);
  if (!found) return call.txn.reply_null_array();
  call.txn.reply_array(2);
  call.txn.reply_value(found->first);
  pop_elements(call, found->second, right, count);
}

template <bool kSide>
void blocking_pop(Call& call) {
  call.check_timeout(call.args.size() - 1);
  pop_first_list(call, {1, call.args.size() - 1}, kSide, std::nullopt);
}

template <bool kBlocking>
void lmpop(Call& call) {
  const MultiPop request(call, kBlocking, "left", "right");
  pop_first_list(call, request.keys, request.from_back, request.count);
}

/// Also RPOPLPUSH, which names no sides.
template <bool kBlocking>
void lmove(Call& call) {
  const bool has_sides = call.args.size() > 4;
  const bool from = has_sides ? call.choice(3, "left", "right") : kRight;
  const bool to = has_sides ? call.choice(4, "left", "right") : kLeft;
  if (kBlocking) call.check_timeout(call.args.size() - 1);
  if (ignores_key(call, ValueType::List, call.args[1])) return call.txn.reply_null();
  Collection source = open_list(call);
  if (source.empty()) return call.txn.reply_null();
  Collection other = open_list(call, 2);
  const Ranks ranks = Ranks::at_end(from, 1, source.size());
  const std::string element(source.at(ranks.first).value);
  source.erase(ranks);
  push_element(call.args[1] == call.args[2] ? source : other, to, element);
  source.save();
  other.save();
  call.txn.reply_value(element);
}

std::optional<std::size_t> rank_of_index(std::int64_t index, const Collection& list) {
  const Ranks ranks = Ranks::of_indexes(index, index, list.size());
  return ranks.size() == 1 ? std::optional(ranks.first) : std::nullopt;
}

void lindex(Call& call) {
  const Collection list = open_list(call);
  const auto rank = list.empty() ? std::nullopt : rank_of_index(call.integer(2), list);
  rank ? call.txn.reply_value(list.at(*rank).value) : call.txn.reply_null();
}

void lset(Call& call) {
  Collection list = open_list(call);
  if (list.empty()) refuse("no such key");
  const auto rank = rank_of_index(call.integer(2), list);
  if (!rank) refuse("index out of range");
  list.replace(*rank, {.value = call.args[3]});
  list.save();
  call.txn.reply(resp::kOk);
}

template <bool kTrims>
void lrange(Call& call) {
  const std::int64_t start = call.integer(2);
  const std::int64_t stop = call.integer(3);
  Collection list = open_list(call);
  const Ranks ranks = Ranks::of_indexes(start, stop, list.size());
  if (kTrims) {
    list.erase({ranks.end, list.size()});
    list.erase({0, ranks.first});
    list.save();
    return call.txn.reply(resp::kOk);
  }
  call.txn.reply_array(ranks.size());
  reply_elements(call, list, ranks, false);
}

struct ListSearch {
  bool from_right = false;
  std::size_t skipped = 0;   // matches
  std::size_t count = 0;     // of matches to return; 0: all
  std::size_t compared = 0;  // elements at most; 0: all

  std::vector<std::size_t> ranks_in(const Collection& list, std::string_view element) const {
    std::vector<std::size_t> found;
    std::size_t visited = 0;
    std::size_t matches = 0;
    const Ranks ranks = Ranks::at_end(from_right, compared ? compared : list.size(), list.size());
    list.visit(ranks, from_right, [&](Entry entry) {
      if (entry.value == element && ++matches > skipped)
        found.push_back(from_right ? list.size() - 1 - visited : visited);
      ++visited;
      return count == 0 || found.size() < count;
    });
    return found;
  }
};

void linsert(Call& call) {
  const bool after = call.choice(2, "before", "after");
  Collection list = open_list(call);
  const auto pivot = ListSearch{.count = 1}.ranks_in(list, call.args[3]);
  if (pivot.empty()) return call.txn.reply_integer(list.empty() ? 0 : -1);
  list.insert(pivot[0] + (after ? 1 : 0), {.value = call.args[4]});
  list.save();
  call.txn.reply_count(list.size());
}

void lrem(Call& call) {
  const std::int64_t count = std::max(call.integer(2), -kIntegerMax);
  Collection list = open_list(call);
  const ListSearch search{.from_right = count < 0,
                          .count = static_cast<std::size_t>(std::abs(count))};
  std::vector<std::size_t> ranks = search.ranks_in(list, call.args[3]);
  if (!search.from_right) std::ranges::reverse(ranks);
  for (std::size_t i = 0; i < ranks.size();) {
    Ranks adjacent{ranks[i], ranks[i] + 1};
    while (++i < ranks.size() && ranks[i] + 1 == adjacent.first) --adjacent.first;
    list.erase(adjacent);
  }
  list.save();
  call.txn.reply_count(ranks.size());
}

void lpos(Call& call) {
  ListSearch search{.count = 1};
  bool has_count = false;
  for (std::size_t i = 3; i < call.args.size(); i += 2) {
    require_syntax(i + 1 < call.args.size());
    if (call.is(i, "rank")) {
      const std::int64_t rank = call.signed_count(i + 1);
      if (rank == 0)
        refuse(
            "RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
            "or use negative to start from the end of the list");
      search.from_right = rank < 0;
      search.skipped = static_cast<std::size_t>(std::abs(rank)) - 1;
    } else if (call.choice(i, "maxlen", "count")) {
      search.count = call.at_least(0, i + 1, "COUNT can't be negative");
      has_count = true;
    } else {
      search.compared = call.at_least(0, i + 1, "MAXLEN can't be negative");
    }
  }
  const auto ranks = search.ranks_in(open_list(call), call.args[2]);
  if (has_count) call.txn.reply_array(ranks.size());
  if (!has_count && ranks.empty()) call.txn.reply_null();
  for (const std::size_t rank : ranks) call.txn.reply_count(rank);
}

constexpr auto kListCommands = std::to_array<Command>({
    {"lpush", -3, kOneKey, kWrite, run<push<kLeft, true>>},
    {"rpush", -3, kOneKey, kWrite, run<push<kRight, true>>},
    {"lpushx", -3, kOneKey, kWrite, run<push<kLeft, false>>},
    {"rpushx", -3, kOneKey, kWrite, run<push<kRight, false>>},
    {"lpop", -2, kOneKey, kWrite, run<pop<kLeft>>},
    {"rpop", -2, kOneKey, kWrite, run<pop<kRight>>},
    {"lmpop", -4, {.count_at = 1}, kWrite, run<lmpop<false>>},
    {"lmove", 5, kTwoKeys, kWrite, run<consuming<lmove<false>>>},
    {"rpoplpush", 3, kTwoKeys, kWrite, run<consuming<lmove<false>>>},
    {"blpop", -3, {1, -2}, kWrite | kBlocking, run<blocking_pop<kLeft>>},
    {"brpop", -3, {1, -2}, kWrite | kBlocking, run<blocking_pop<kRight>>},
    {"blmpop", -5, {.count_at = 2}, kWrite | kBlocking, run<lmpop<true>>},
    {"blmove", 6, kTwoKeys, kWrite | kBlocking, run<consuming<lmove<true>>>},
    {"brpoplpush", 4, kTwoKeys, kWrite | kBlocking, run<consuming<lmove<true>>>},
    {"lset", 4, kOneKey, kWrite, run<lset>},
    {"linsert", 5, kOneKey, kWrite, run<linsert>},
    {"lrem", 4, kOneKey, kWrite, run<lrem>},
    {"ltrim", 4, kOneKey, kWrite, run<lrange<true>>},
    {"lrange", 4, kOneKey, kLookup, run<lrange<false>>},
    {"lindex", 3, kOneKey, kLookup, run<lindex>},
    {"lpos", -3, kOneKey, kRead, run<lpos>},
    {"llen", 2, kOneKey, kLookup, run<on<reply_size, ValueType::List>>},
});

}  // namespace
}  // namespace collections

Commands list_commands() {
  return collections::kListCommands;
}

}  // namespace ovid::agents::redis
