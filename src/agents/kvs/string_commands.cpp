// The commands on strings.

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <utility>

#include "agents/kvs/command.hpp"
#include "agents/kvs/first_level.hpp"
#include "agents/kvs/floats.hpp"
#include "agents/kvs/rules.hpp"

namespace ovid::agents::redis {
namespace {
namespace strings {

using String = std::optional<std::string_view>;

/// False for another type.
bool reply_string(std::string_view key, Transaction& txn) {
  String value;
  if (!txn.find_string(key, value)) return false;
  txn.reply_value(value);
  return true;
}

void get(const Arguments& args, Transaction& txn) {
  reply_string(args[1], txn);
}

/// The options of SET and GETEX that concern the deadline. Only one kind may be given.
struct ExpiryOption {
  /// Consumes the option at `index`, if it is one. `plain` is the one without an operand.
  bool take(const Arguments& args, std::size_t& index, std::string_view plain) {
    constexpr std::array<std::pair<std::string_view, TimeUnit>, 4> kUnits{
        {{"ex", kSeconds},
         {"px", kMilliseconds},
         {"exat", kUnixSeconds},
         {"pxat", kUnixMilliseconds}}};
    const auto accepts = [&](std::string_view option) {
      if (!is_keyword(args[index], option) || (!name.empty() && name != option)) return false;
      name = option;
      return true;
    };
    for (const auto& [option, its_unit] : kUnits) {
      if (index + 1 == args.size() || !accepts(option)) continue;
      unit = its_unit;
      operand = args[++index];
      return true;
    }
    return accepts(plain);
  }
  /// False after an error reply.
  bool resolve(const Arguments& args, Transaction& txn) {
    if (operand) deadline = deadline_argument(args, *operand, unit, true, txn);
    return !operand || deadline;
  }
  bool is_plain() const { return !name.empty() && !operand; }

  std::string_view name{};
  TimeUnit unit{};
  String operand{};
  std::optional<Deadline> deadline{};
};

void set(const Arguments& args, Transaction& txn) {
  bool if_absent = false;
  bool if_present = false;
  bool returns_old = false;
  String expected;
  ExpiryOption expiry;
  for (std::size_t i = 3; i < args.size(); ++i) {
    const bool has_operand = i + 1 < args.size();
    if (is_keyword(args[i], "nx") && !if_present && !expected)
      if_absent = true;
    else if (is_keyword(args[i], "xx") && !if_absent && !expected)
      if_present = true;
    else if (is_keyword(args[i], "ifeq") && has_operand && !if_absent && !if_present && !expected)
      expected = args[++i];
    else if (is_keyword(args[i], "get"))
      returns_old = true;
    else if (rules_of(txn.settings().level).has_first_commands_only && has_operand &&
             is_one_of(args[i], "ex px exat pxat"))
      return txn.reply(first_level::kNoExpiry);
    else if (!expiry.take(args, i, "keepttl"))
      return txn.reply(resp::kSyntaxError);
  }
  if (!expiry.resolve(args, txn)) return;
  const auto old = args.size() > 3 ? txn.find(args[1]) : std::nullopt;
  if (old && old->is_collection() && (returns_old || expected)) return txn.reply(resp::kWrongType);
  const bool applies = expected ? old && old->string == *expected : old ? !if_absent : !if_present;
  if (returns_old && old)
    txn.reply_value(old->string);
  else if (returns_old || !applies)
    txn.reply_null();
  else
    txn.reply(resp::kOk);
  if (old && expiry.is_plain()) expiry.deadline = old->deadline;
  if (applies) txn.put(args[1], {.string = args[2], .deadline = expiry.deadline});
}

template <TimeUnit kUnit>
void setex(const Arguments& args, Transaction& txn) {
  const auto deadline = deadline_argument(args, args[2], kUnit, true, txn);
  if (!deadline) return;
  txn.put(args[1], {.string = args[3], .deadline = deadline});
  txn.reply(resp::kOk);
}

void setnx(const Arguments& args, Transaction& txn) {
  const bool absent = !txn.find(args[1]);
  if (absent) txn.put_string(args[1], args[2]);
  txn.reply_count(absent ? 1 : 0);
}

void getset(const Arguments& args, Transaction& txn) {
  if (reply_string(args[1], txn)) txn.put_string(args[1], args[2]);
}

void getdel(const Arguments& args, Transaction& txn) {
  if (reply_string(args[1], txn)) txn.erase(args[1]);
}

void getex(const Arguments& args, Transaction& txn) {
  ExpiryOption expiry;
  for (std::size_t i = 2; i < args.size(); ++i)
    if (!expiry.take(args, i, "persist")) return txn.reply(resp::kSyntaxError);
  const auto old = txn.find(args[1]);
  if (!old || old->is_collection()) return get(args, txn);
  if (!expiry.resolve(args, txn)) return;
  txn.reply_value(old->string);
  if (expiry.deadline && txn.now().until(*expiry.deadline) <= 0)
    txn.erase(args[1]);
  else if (expiry.deadline || (expiry.is_plain() && old->deadline))
    txn.set_deadline(args[1], expiry.deadline);
}

template <int kSign>
void increment(const Arguments& args, Transaction& txn) {
  const auto amount = integer_argument(args.size() > 2 ? args[2] : "1", txn);
  if (!amount) return;
  if (kSign < 0 && amount == std::numeric_limits<std::int64_t>::min())
    return txn.reply_error("ERR decrement would overflow");
  const Value old = txn.find(args[1]).value_or(Value{.string = "0"});
  if (old.is_collection()) return txn.reply(resp::kWrongType);
  // No integer has 21 characters, so the rest of a long value need not be read.
  const auto number = integer_argument(old.string.substr(0, 21), txn);
  if (!number) return;
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*number, kSign * *amount, &sum))
    return txn.reply_error("ERR increment or decrement would overflow");
  const std::string text = std::to_string(sum);
  txn.put(args[1], {.string = text, .deadline = old.deadline});
  txn.reply_integer(sum);
}

void incrbyfloat(const Arguments& args, Transaction& txn) {
  String old;
  if (!txn.find_string(args[1], old)) return;
  const auto number = resp::parse_long_double(old.value_or("0"));
  const auto amount = resp::parse_long_double(args[2]);
  if (!number || !amount) return txn.reply_error("ERR value is not a valid float");
  if (!std::isfinite(*number + *amount))
    return txn.reply_error("ERR increment would produce NaN or Infinity");
  const std::string text = resp::format_long_double(*number + *amount);
  txn.charge(64 * text.size());
  txn.update_string(args[1], text);
  txn.reply_value(text);
}

void append(const Arguments& args, Transaction& txn) {
  String old;
  if (!txn.find_string(args[1], old)) return;
  std::string value(old.value_or(""));
  txn.update_string(args[1], value += args[2]);
  txn.reply_count(value.size());
}

void length(const Arguments& args, Transaction& txn) {
  if (String value; txn.find_string(args[1], value)) txn.reply_count(value.value_or("").size());
}

void getrange(const Arguments& args, Transaction& txn) {
  const auto first = integer_argument(args[2], txn);
  const auto last = first ? integer_argument(args[3], txn) : std::nullopt;
  String found;
  if (!last || !txn.find_string(args[1], found)) return;
  const std::string_view value = found.value_or("");
  const auto offset = [&](std::int64_t index) {
    return static_cast<std::size_t>(index < 0 ? std::max<std::int64_t>(index + std::ssize(value), 0)
                                              : index);
  };
  const std::size_t end = std::min(offset(*last) + 1, value.size());
  const bool is_empty = offset(*first) >= end || (*first < 0 && *first > *last);
  txn.reply_value(is_empty ? "" : value.substr(offset(*first), end - offset(*first)));
}

void setrange(const Arguments& args, Transaction& txn) {
  const auto number = integer_argument(args[2], txn);
  if (!number) return;
  if (*number < 0) return txn.reply_error("ERR offset is out of range");
  String old;
  if (!txn.find_string(args[1], old)) return;
  if (args[3].empty()) return txn.reply_count(old.value_or("").size());
  const auto offset = static_cast<std::size_t>(*number);
  if (!txn.check_size(offset + args[3].size())) return;
  std::string value(old.value_or(""));
  value.resize(std::max(value.size(), offset + args[3].size()));
  txn.update_string(args[1], value.replace(offset, args[3].size(), args[3]));
  txn.reply_count(value.size());
}

void mget(const Arguments& args, Transaction& txn) {
  txn.reply_array(args.size() - 1);
  for (std::size_t i = 1; i < args.size(); ++i) {
    const auto value = txn.find(args[i]);
    txn.reply_value(value && !value->is_collection() ? String(value->string) : std::nullopt);
  }
}

template <bool kIfAbsent>
void mset(const Arguments& args, Transaction& txn) {
  if (args.size() % 2 == 0) return txn.reply(resp::arity_error(kIfAbsent ? "msetnx" : "mset"));
  for (std::size_t i = 1; kIfAbsent && i < args.size(); i += 2)
    if (txn.find(args[i])) return txn.reply_count(0);
  for (std::size_t i = 1; i < args.size(); i += 2) txn.put_string(args[i], args[i + 1]);
  txn.reply(kIfAbsent ? ":1\r\n" : resp::kOk);
}

/// A part of a common subsequence that is contiguous in both strings.
struct Match {
  std::size_t in_first = 0;
  std::size_t in_second = 0;
  std::size_t size = 0;
};

/// The parts of a longest common subsequence, the last one first.
std::vector<Match> common_subsequence(std::string_view first, std::string_view second) {
  const std::size_t width = second.size() + 1;
  std::vector<std::uint32_t> lengths((first.size() + 1) * width);  // for each pair of prefixes
  const auto at = [&](std::size_t i, std::size_t j) -> std::uint32_t& {
    return lengths[i * width + j];
  };
  for (std::size_t i = 1; i <= first.size(); ++i)
    for (std::size_t j = 1; j <= second.size(); ++j)
      at(i, j) = first[i - 1] == second[j - 1] ? at(i - 1, j - 1) + 1
                                               : std::max(at(i - 1, j), at(i, j - 1));
  std::vector<Match> matches;
  for (std::size_t i = first.size(), j = second.size(); i > 0 && j > 0;) {
    std::size_t size = 0;
    for (; i > 0 && j > 0 && first[i - 1] == second[j - 1]; --i, --j) ++size;
    if (size > 0)
      matches.push_back({i, j, size});
    else
      --(at(i - 1, j) > at(i, j - 1) ? i : j);
  }
  return matches;
}

void reply_matches(const std::vector<Match>& matches, bool with_sizes, Transaction& txn) {
  txn.reply_array(matches.size());
  for (const Match& match : matches) {
    txn.reply_array(with_sizes ? 3 : 2);
    for (const std::size_t start : {match.in_first, match.in_second}) {
      txn.reply_array(2);
      txn.reply_count(start);
      txn.reply_count(start + match.size - 1);
    }
    if (with_sizes) txn.reply_count(match.size);
  }
}

void lcs(const Arguments& args, Transaction& txn) {
  const Value first = txn.find(args[1]).value_or(Value{});
  const Value second = txn.find(args[2]).value_or(Value{});
  if (first.is_collection() || second.is_collection())
    return txn.reply_error("ERR The specified keys must contain string values");
  bool wants_length = false;
  bool wants_matches = false;
  bool with_sizes = false;
  std::optional<std::int64_t> size_min = 0;
  for (std::size_t i = 3; i < args.size(); ++i) {
    if (is_keyword(args[i], "len"))
      wants_length = true;
    else if (is_keyword(args[i], "idx"))
      wants_matches = true;
    else if (is_keyword(args[i], "withmatchlen"))
      with_sizes = true;
    else if (is_keyword(args[i], "minmatchlen") && i + 1 < args.size())
      size_min = integer_argument(args[++i], txn);
    else
      return txn.reply(resp::kSyntaxError);
    if (!size_min) return;
  }
  if (wants_length && wants_matches)
    return txn.reply_error("ERR If you want both the length and indexes, please just use IDX.");
  txn.charge(16 * (first.string.size() + 1) * (second.string.size() + 1));
  if (txn.failed()) return;
  std::vector<Match> matches = common_subsequence(first.string, second.string);
  std::string common;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match)
    common += first.string.substr(match->in_first, match->size);
  if (wants_length) return txn.reply_count(common.size());
  if (!wants_matches) return txn.reply_value(common);
  std::erase_if(matches, [&](const Match& match) { return std::cmp_less(match.size, *size_min); });
  txn.reply_map(2);
  txn.reply_value("matches");
  reply_matches(matches, with_sizes, txn);
  txn.reply_value("len");
  txn.reply_count(common.size());
}

constexpr Flags kOneWrite = kWrite | kNoUndo;
constexpr KeySpec kPairs{1, -1, 2};

constexpr auto kRows = std::to_array<Command>({
    {"get", 2, kOneKey, kLookup, get},
    {"set", -3, kOneKey, kOneWrite, set},
    {"setnx", 3, kOneKey, kOneWrite, setnx},
    {"setex", 4, kOneKey, kOneWrite, setex<kSeconds>},
    {"psetex", 4, kOneKey, kOneWrite, setex<kMilliseconds>},
    {"getset", 3, kOneKey, kWrite, getset},
    {"getdel", 2, kOneKey, kOneWrite, getdel},
    {"getex", -2, kOneKey, kWrite, getex},
    {"incr", 2, kOneKey, kOneWrite, increment<1>},
    {"decr", 2, kOneKey, kOneWrite, increment<-1>},
    {"incrby", 3, kOneKey, kOneWrite, increment<1>},
    {"decrby", 3, kOneKey, kOneWrite, increment<-1>},
    {"incrbyfloat", 3, kOneKey, kWrite, incrbyfloat},
    {"append", 3, kOneKey, kOneWrite, append},
    {"strlen", 2, kOneKey, kLookup, length},
    {"getrange", 4, kOneKey, kLookup, getrange},
    {"substr", 4, kOneKey, kLookup, getrange},
    {"setrange", 4, kOneKey, kWrite, setrange},
    {"mget", -2, kAllKeys, kLookup, mget},
    {"mset", -3, kPairs, kWrite, mset<false>},
    {"msetnx", -3, kPairs, kWrite, mset<true>},
    {"lcs", -3, kTwoKeys, kRead, lcs},
});

}  // namespace strings
}  // namespace

Commands string_commands() {
  return strings::kRows;
}

}  // namespace ovid::agents::redis
