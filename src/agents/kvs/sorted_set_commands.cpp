// The commands on sorted sets. Ranks in this file are in the order by score. A blocking command
// acts as its plain form, as it does inside MULTI.

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>

#include <fmt/format.h>

#include "agents/kvs/collection.hpp"
#include "agents/kvs/command.hpp"
#include "agents/kvs/floats.hpp"
#include "agents/kvs/set_algebra.hpp"

namespace ovid::agents::redis {
namespace collections {
namespace {

constexpr bool kMin = false;
constexpr bool kMax = true;

Collection open_sorted(Call& call, std::size_t index = 1) {
  return {call, ValueType::SortedSet, call.args[index]};
}

/// An entry of the order by score.
struct Ranked {
  explicit Ranked(Entry entry) : score(entry.key.substr(1, 8)), member(entry.key.substr(9)) {}

  std::string_view score;
  std::string_view member;
};

Ranks by_score(const Collection& set, Ranks ranks) {
  return {set.size() + ranks.first, set.size() + ranks.end};
}

std::size_t rank_of(const Collection& set, std::string_view score, std::string_view member) {
  return set.lower_bound(score_key(score, member)) - set.size();
}

enum class Scores : std::uint8_t { Omitted, Flat, Paired };

Scores scores_if(const Call& call, bool wanted) {
  if (!wanted) return Scores::Omitted;
  return call.txn.resp3() ? Scores::Paired : Scores::Flat;
}

void reply_scored(Call& call, std::string_view member, double score, Scores scores) {
  if (scores == Scores::Paired) call.txn.reply_array(2);
  call.txn.reply_value(member);
  if (scores != Scores::Omitted) call.reply_score(score);
}

void reply_ranks(Call& call, const Collection& set, Ranks ranks, bool reverse, Scores scores) {
  set.for_each(by_score(set, ranks), reverse, [&](Entry entry) {
    reply_scored(call, Ranked(entry).member, decode_score(Ranked(entry).score), scores);
  });
}

void reply_range(Call& call, const Collection& set, Ranks ranks, bool reverse, Scores scores) {
  call.txn.reply_array(ranks.size() * (scores == Scores::Flat ? 2 : 1));
  reply_ranks(call, set, ranks, reverse, scores);
}

/// Reduces the set to the members whose rank is inside `ranks`, or outside, in linear time.
void keep_ranks(Collection& set, Ranks ranks, bool inside) {
  if (ranks.size() == 0) return inside ? set.assign({}) : void();
  const Ranks range = by_score(set, ranks);
  const Ranked low(set.at(range.first));
  const Ranked high(set.at(range.end - 1));
  std::vector<Entry> kept;
  set.for_each({0, 2 * set.size()}, false, [&](Entry entry) {
    const auto own = entry.value.empty() ? std::pair(Ranked(entry).score, Ranked(entry).member)
                                         : std::pair(entry.value, member_of(entry));
    if ((own >= std::pair(low.score, low.member) && own <= std::pair(high.score, high.member)) ==
        inside)
      kept.push_back(entry);
  });
  set.assign(kept);
}

/// Whether a pass over the whole set is cheaper than an edit for each of these members.
bool is_large_part(const Collection& set, Ranks ranks) {
  return ranks.size() > set.size() / 16;
}

void remove_ranks(Collection& set, Ranks ranks) {
  if (is_large_part(set, ranks)) {
    keep_ranks(set, ranks, false);
  } else {
    for (std::size_t left = ranks.size(); left > 0; --left)
      set.remove(std::string(Ranked(set.at(set.size() + ranks.first)).member));
  }
  set.save();
}

double score_argument(const Call& call, std::size_t index, std::string_view error) {
  const auto score = resp::parse_double(call.args[index]);
  if (!score) refuse(error);
  return *score;
}

struct AddOptions {
  AddOptions(const Call& call, bool increments) : incr(increments) {
    const std::initializer_list<std::pair<std::string_view, bool*>> flags{
        {"nx", &nx}, {"xx", &xx}, {"gt", &gt}, {"lt", &lt}, {"ch", &ch}, {"incr", &incr}};
    for (;; ++first) {
      const auto* flag =
          std::ranges::find_if(flags, [&](const auto& each) { return call.is(first, each.first); });
      if (flag == flags.end()) break;
      *flag->second = true;
    }
    const std::size_t left = call.args.size() - first;
    require_syntax(left > 0 && left % 2 == 0);
    if (nx && xx) refuse("XX and NX options at the same time are not compatible");
    if ((nx && (gt || lt)) || (gt && lt))
      refuse("GT, LT, and/or NX options at the same time are not compatible");
    if (incr && left > 2) refuse("INCR option supports a single increment-element pair");
  }

  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool ch = false;
  bool incr;
  std::size_t first = 2;  // the argument with the first score
};

template <bool kIncrements>
void zadd(Call& call) {
  const AddOptions options(call, kIncrements);
  std::vector<double> scores;
  for (std::size_t i = options.first; i < call.args.size(); i += 2)
    scores.push_back(score_argument(call, i, "value is not a valid float"));
  Collection set = open_sorted(call);
  std::optional<double> result;
  std::size_t counted = 0;
  for (std::size_t i = 0; i < scores.size(); ++i) {
    const auto place = set.find(call.args[options.first + 2 * i + 1]);
    if (place.value ? options.nx : options.xx) continue;
    const double old = place.value ? decode_score(*place.value) : 0;
    const double score = options.incr && place.value ? old + scores[i] : scores[i];
    if (std::isnan(score)) refuse("resulting score is not a number (NaN)");
    if (place.value && ((options.gt && score <= old) || (options.lt && score >= old))) continue;
    result = score;
    if (place.value && score == old) continue;
    if (!place.value || options.ch) ++counted;
    set.put(place, encode_score(score));
  }
  set.save();
  options.incr ? call.reply_score(result) : call.txn.reply_count(counted);
}

template <bool kMany>
void zscore(Call& call) {
  const Collection set = open_sorted(call);
  if (kMany) call.txn.reply_array(call.args.size() - 2);
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    const auto score = set.find(call.args[i]).value;
    score ? call.reply_score(decode_score(*score)) : call.txn.reply_null();
  }
}

template <bool kFrom>
void zrank(Call& call) {
  const Collection set = open_sorted(call);
  const auto score = set.find(call.args[2]).value;
  if (!score) return call.txn.reply_null();
  const std::size_t rank = rank_of(set, *score, call.args[2]);
  call.txn.reply_count(kFrom == kMin ? rank : set.size() - 1 - rank);
}

enum class By : std::uint8_t { Rank, Score, Lex };

/// The two bounds of a range, parsed before the key is looked up.
class Interval {
 public:
  Interval(const Call& call, std::size_t index, By by, bool reverse) : by_(by), reverse_(reverse) {
    if (by == By::Rank) {
      start_ = call.integer(index);
      stop_ = call.integer(index + 1);
    } else {
      min_ = parse(call.args[reverse ? index + 1 : index]);
      max_ = parse(call.args[reverse ? index : index + 1]);
    }
  }

  Ranks ranks_in(const Collection& set) const {
    if (set.empty()) return {};
    if (by_ == By::Rank) {
      const Ranks ranks = Ranks::of_indexes(start_, stop_, set.size());
      return reverse_ ? Ranks{set.size() - ranks.end, set.size() - ranks.first} : ranks;
    }
    const std::size_t first = count_below(set, min_, min_.exclusive);
    return {first, std::max(first, count_below(set, max_, !max_.exclusive))};
  }

 private:
  struct Bound {
    bool exclusive = false;
    double score = 0;  // for a lexicographic bound, infinite if it is - or +
    std::string_view member{};
  };

  Bound parse(std::string_view text) const {
    const bool exclusive = text.starts_with('(');
    if (by_ == By::Score) {
      const auto score = resp::parse_lenient_double(text.substr(exclusive ? 1 : 0));
      if (!score) refuse("min or max is not a float");
      return {exclusive, *score};
    }
    if (text == "-" || text == "+") return {.score = text == "-" ? -HUGE_VAL : HUGE_VAL};
    if (!exclusive && !text.starts_with('[')) refuse("min or max not valid string range item");
    return {exclusive, 0, text.substr(1)};
  }

  std::size_t count_below(const Collection& set, const Bound& bound, bool or_equal) const {
    if (by_ == By::Score) {
      if (or_equal && bound.score == HUGE_VAL) return set.size();
      const double score = or_equal ? std::nextafter(bound.score, HUGE_VAL) : bound.score;
      return rank_of(set, encode_score(score), "");
    }
    if (std::isinf(bound.score)) return bound.score < 0 ? 0 : set.size();
    // A lexicographic range is defined only if all scores are equal.
    return rank_of(set, Ranked(set.at(set.size())).score,
                   std::string(bound.member).append(or_equal ? 1 : 0, '\0'));
  }

  By by_;
  bool reverse_;
  std::int64_t start_ = 0;
  std::int64_t stop_ = 0;
  Bound min_;
  Bound max_;
};

template <By kBy>
void zcount(Call& call) {
  const Interval interval(call, 2, kBy, false);
  call.txn.reply_count(interval.ranks_in(open_sorted(call)).size());
}

template <By kBy>
void zremrange(Call& call) {
  const Interval interval(call, 2, kBy, false);
  Collection set = open_sorted(call);
  const Ranks ranks = interval.ranks_in(set);
  remove_ranks(set, ranks);
  call.txn.reply_count(ranks.size());
}

struct RangeOptions {
  /// An option may set `by` and `reverse` only if the command's name has not.
  void parse(const Call& call, std::size_t first) {
    for (std::size_t i = first; i < call.args.size(); ++i) {
      if (!stores && call.is(i, "withscores")) {
        with_scores = true;
      } else if (call.is(i, "limit") && i + 2 < call.args.size()) {
        offset = call.integer(++i);
        limit = call.integer(++i);
      } else if (!reverse && call.is(i, "rev")) {
        reverse = true;
      } else {
        require_syntax(!by);
        by = call.choice(i, "byscore", "bylex") ? By::Lex : By::Score;
      }
    }
    if (limit != -1 && by.value_or(By::Rank) == By::Rank)
      refuse("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    if (with_scores && by == By::Lex)
      refuse("syntax error, WITHSCORES not supported in combination with BYLEX");
  }

  Ranks limited(Ranks ranks) const {
    if (by.value_or(By::Rank) == By::Rank) return ranks;
    // As unsigned numbers, a negative offset skips everything and a negative limit is none.
    const std::size_t skipped = std::min(static_cast<std::size_t>(offset), ranks.size());
    const std::size_t count = std::min(static_cast<std::size_t>(limit), ranks.size() - skipped);
    const std::size_t first =
        reverse.value_or(false) ? ranks.end - skipped - count : ranks.first + skipped;
    return {first, first + count};
  }

  bool stores = false;
  std::optional<By> by{};
  std::optional<bool> reverse{};
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t limit = -1;
};

void select_range(Call& call, RangeOptions options) {
  const std::size_t key = options.stores ? 2 : 1;
  options.parse(call, key + 3);
  const bool reverse = options.reverse.value_or(false);
  const Interval interval(call, key + 1, options.by.value_or(By::Rank), reverse);
  Collection set = open_sorted(call, key);
  const Ranks ranks = options.limited(interval.ranks_in(set));
  if (!options.stores)
    return reply_range(call, set, ranks, reverse, scores_if(call, options.with_scores));
  if (is_large_part(set, ranks)) {
    keep_ranks(set, ranks, true);
    return set.store_as(call.args[1]);
  }
  Collection part(call, ValueType::SortedSet);
  set.for_each(by_score(set, ranks), false, [&](Entry entry) {
    part.put(part.find(Ranked(entry).member), Ranked(entry).score);
  });
  part.store_as(call.args[1]);
}

template <bool kStores>
void zrange(Call& call) {
  select_range(call, {.stores = kStores});
}

template <By kBy, bool kFrom>
void zrange_by(Call& call) {
  select_range(call, {.by = kBy, .reverse = kFrom == kMax});
}

void pop_ranks(Call& call, Collection& set, bool from_max, std::size_t count, Scores scores) {
  const Ranks ranks = Ranks::at_end(from_max, count, set.size());
  reply_range(call, set, ranks, from_max, scores);
  remove_ranks(set, ranks);
}

template <bool kFrom>
void zpop(Call& call) {
  const auto count = call.pop_count();
  Collection set = open_sorted(call);
  pop_ranks(call, set, kFrom, count.value_or(1), count ? scores_if(call, true) : Scores::Flat);
}

template <bool kFrom>
void bzpop(Call& call) {
  call.check_timeout(call.args.size() - 1);
  auto found = first_existing(call, ValueType::SortedSet, {1, call.args.size() - 1});
  if (!found) return call.txn.reply_null_array();
  const Ranks ranks = Ranks::at_end(kFrom, 1, found->second.size());
  call.txn.reply_array(3);
  call.txn.reply_value(found->first);
  reply_ranks(call, found->second, ranks, false, Scores::Flat);
  remove_ranks(found->second, ranks);
}

template <bool kBlocking>
void zmpop(Call& call) {
  const MultiPop request(call, kBlocking, "min", "max");
  auto found = first_existing(call, ValueType::SortedSet, request.keys);
  if (!found) return call.txn.reply_null_array();
  call.txn.reply_array(2);
  call.txn.reply_value(found->first);
  pop_ranks(call, found->second, request.from_back, request.count, Scores::Paired);
}

enum class Output : std::uint8_t { Reply, Store, Count };

/// The arguments of ZUNION and its relatives.
struct Combination {
  Combination(Call& call, SetOperation operation, Output output) {
    std::size_t i = output == Output::Store ? 2 : 1;
    const std::int64_t keys = call.integer(i++);
    if (keys < 1) {
      std::string name(call.args[0]);
      for (char& letter : name) letter |= 'a' - 'A';
      refuse(fmt::format("at least 1 input key is needed for '{}' command", name));
    }
    require_syntax(static_cast<std::size_t>(keys) <= call.args.size() - i);
    for (; std::ssize(operands) < keys; ++i) {
      const auto found = call.txn.find(call.args[i]);
      const bool is_set = found && found->type == ValueType::Set;
      operands.push_back({{call, is_set ? ValueType::Set : ValueType::SortedSet, call.args[i]}});
    }
    const bool has_weights = operation != SetOperation::Difference && output != Output::Count;
    for (; i < call.args.size(); ++i) {
      const std::size_t left = call.args.size() - i - 1;
      if (has_weights && call.is(i, "weights") && left >= operands.size()) {
        for (Operand& operand : operands)
          operand.weight = score_argument(call, ++i, "weight value is not a float");
      } else if (has_weights && call.is(i, "aggregate") && left > 0) {
        aggregate = Aggregate::Sum;
        if (!call.is(++i, "sum"))
          aggregate = call.choice(i, "min", "max") ? Aggregate::Max : Aggregate::Min;
      } else if (output == Output::Count && call.is(i, "limit") && left > 0) {
        limit = call.at_least(0, ++i, "LIMIT can't be negative");
      } else {
        require_syntax(output == Output::Reply && call.is(i, "withscores"));
        with_scores = true;
      }
    }
  }

  std::vector<Operand> operands;
  Aggregate aggregate = Aggregate::Sum;
  std::size_t limit = 0;
  bool with_scores = false;
};

/// `members` are ordered by key.
Collection make_sorted_set(Call& call, const std::vector<ScoredMember>& members) {
  std::vector<std::string> keys;
  keys.reserve(members.size());
  for (const ScoredMember& each : members) {
    call.charge(each.key.size());
    keys.push_back(score_key(encode_score(each.score), member_of({each.key})));
  }
  std::vector<Entry> entries;
  entries.reserve(2 * keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i)
    entries.push_back({members[i].key, Ranked({keys[i]}).score});
  for (const std::string& key : keys) entries.push_back({key});
  std::ranges::sort(entries.begin() + std::ssize(keys), entries.end(), {}, &Entry::key);
  return {call, ValueType::SortedSet, entries};
}

void combine_sorted(Call& call, SetOperation operation, Output output) {
  Combination request(call, operation, output);
  auto members = combine(call, operation, request.operands, request.aggregate, request.limit);
  if (output == Output::Count) return call.txn.reply_count(members.size());
  call.charge(16 * members.size() * std::bit_width(members.size()));
  if (output == Output::Store) return make_sorted_set(call, members).store_as(call.args[1]);
  std::ranges::sort(members, {}, [](const ScoredMember& each) {
    return std::pair(each.score, member_of({each.key}));
  });
  const Scores scores = scores_if(call, request.with_scores);
  call.txn.reply_array(members.size() * (scores == Scores::Flat ? 2 : 1));
  for (const ScoredMember& each : members)
    reply_scored(call, member_of({each.key}), each.score, scores);
}

template <SetOperation kOperation, Output kOutput>
void zcombine(Call& call) {
  combine_sorted(call, kOperation, kOutput);
}

constexpr auto kSortedSetCommands = std::to_array<Command>({
    {"zadd", -4, kOneKey, kWrite, run<zadd<false>>},
    {"zincrby", 4, kOneKey, kWrite, run<zadd<true>>},
    {"zrem", -3, kOneKey, kWrite, run<on<remove_members, ValueType::SortedSet>>},
    {"zremrangebyrank", 4, kOneKey, kWrite, run<zremrange<By::Rank>>},
    {"zremrangebyscore", 4, kOneKey, kWrite, run<zremrange<By::Score>>},
    {"zremrangebylex", 4, kOneKey, kWrite, run<zremrange<By::Lex>>},
    {"zpopmin", -2, kOneKey, kWrite, run<zpop<kMin>>},
    {"zpopmax", -2, kOneKey, kWrite, run<zpop<kMax>>},
    {"zmpop", -4, {.count_at = 1}, kWrite, run<zmpop<false>>},
    {"bzpopmin", -3, {1, -2}, kWrite | kBlocking, run<bzpop<kMin>>},
    {"bzpopmax", -3, {1, -2}, kWrite | kBlocking, run<bzpop<kMax>>},
    {"bzmpop", -5, {.count_at = 2}, kWrite | kBlocking, run<zmpop<true>>},
    {"zcard", 2, kOneKey, kLookup, run<on<reply_size, ValueType::SortedSet>>},
    {"zscore", 3, kOneKey, kLookup, run<zscore<false>>},
    {"zmscore", -3, kOneKey, kLookup, run<zscore<true>>},
    {"zrank", 3, kOneKey, kLookup, run<zrank<kMin>>},
    {"zrevrank", 3, kOneKey, kLookup, run<zrank<kMax>>},
    {"zcount", 4, kOneKey, kRead, run<zcount<By::Score>>},
    {"zlexcount", 4, kOneKey, kRead, run<zcount<By::Lex>>},
    {"zrange", -4, kOneKey, kRead, run<zrange<false>>},
    {"zrangestore", -5, kTwoKeys, kWrite, run<zrange<true>>},
    {"zrevrange", -4, kOneKey, kRead, run<zrange_by<By::Rank, kMax>>},
    {"zrangebyscore", -4, kOneKey, kRead, run<zrange_by<By::Score, kMin>>},
    {"zrevrangebyscore", -4, kOneKey, kRead, run<zrange_by<By::Score, kMax>>},
    {"zrangebylex", -4, kOneKey, kRead, run<zrange_by<By::Lex, kMin>>},
    {"zrevrangebylex", -4, kOneKey, kRead, run<zrange_by<By::Lex, kMax>>},
    {"zrandmember", -2, kOneKey, kLogged, run<on<random_members, ValueType::SortedSet>>},
    {"zscan", -3, kOneKey, kRead, run<on<scan_members, ValueType::SortedSet>>},
    {"zunion", -3, {.count_at = 1}, kRead, run<zcombine<SetOperation::Union, Output::Reply>>},
    {"zinter",
     -3,
     {.count_at = 1},
     kRead,
     run<zcombine<SetOperation::Intersection, Output::Reply>>},
    {"zdiff", -3, {.count_at = 1}, kRead, run<zcombine<SetOperation::Difference, Output::Reply>>},
    {"zintercard",
     -3,
     {.count_at = 1},
     kRead,
     run<zcombine<SetOperation::Intersection, Output::Count>>},
    {"zunionstore", -4, {1, 1, 1, 2}, kWrite, run<zcombine<SetOperation::Union, Output::Store>>},
    {"zinterstore",
     -4,
     {1, 1, 1, 2},
     kWrite,
     run<zcombine<SetOperation::Intersection, Output::Store>>},
    {"zdiffstore",
     -4,
     {1, 1, 1, 2},
     kWrite,
     run<zcombine<SetOperation::Difference, Output::Store>>},
});

}  // namespace
}  // namespace collections

Commands sorted_set_commands() {
  return collections::kSortedSetCommands;
}

}  // namespace ovid::agents::redis
