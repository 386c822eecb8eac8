#pragma once

// What the commands on hashes, lists, sets and sorted sets share. A command edits a copy of a
// collection and then saves it, so an error that ends it early leaves no change. The entries of
// each type are a stored format:
//
//   list         key: empty                   value: the element     in list order
//   set          key: position member         value: empty           ordered by key
//   hash         key: position field          value: the value       ordered by key, unless small
//   sorted set   key: position member         value: score           ordered by key, and then
//                key: %x80 score member       value: empty           each member again
//   stream       see stream.hpp
//
// A position is a big-endian 31-bit hash, and the cursor of a scan. A score is a double in eight
// bytes that order as the numbers do.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agents/kvs/resp.hpp"
#include "agents/kvs/transaction.hpp"

namespace ovid::agents::redis::collections {

using Entry = Sequence::Entry;

inline constexpr std::int64_t kIntegerMax = std::numeric_limits<std::int64_t>::max();
/// Up to this size a scan returns a collection at once, and a hash keeps the order of insertion.
inline constexpr std::size_t kSmallSize = 128;
inline constexpr std::size_t kPositionBytes = 4;
inline constexpr std::size_t kScoreBytes = 8;
inline constexpr char kScoreMark = '\x80';

/// Ends a command with an error reply. Never leaves `run`.
struct Refusal {
  std::string reply;
};
[[noreturn]] void refuse(std::string_view message);
void require_syntax(bool holds);

/// The ranks [first, end).
struct Ranks {
  std::size_t first = 0;
  std::size_t end = 0;

  /// From inclusive indexes, of which negative ones count from the end.
  static Ranks of_indexes(std::int64_t start, std::int64_t stop, std::size_t size);
  /// Up to `count` ranks at one end of `size`.
  static Ranks at_end(bool back, std::size_t count, std::size_t size);
  std::size_t size() const { return end - first; }
};

/// One command in progress. Arguments are named by their index.
class Call {
 public:
  Call(const resp::Arguments& arguments, Transaction& transaction)
      : args(arguments), txn(transaction) {}

  bool is(std::size_t index, std::string_view keyword) const;
  /// Whether the argument is `yes`. It must otherwise be `no`.
  bool choice(std::size_t index, std::string_view no, std::string_view yes) const;
  std::int64_t integer(std::size_t index) const;
  /// An integer that can be negated.
  std::int64_t signed_count(std::size_t index) const;
  std::size_t at_least(std::int64_t min, std::size_t index, std::string_view error) const;
  /// The optional last argument of LPOP, SPOP and ZPOPMIN.
  std::optional<std::size_t> pop_count() const;
  /// Validates the timeout of a blocking command. It is the gateway that waits.
  void check_timeout(std::size_t index) const;

  /// Ends the command if the transaction has failed, which bounds every loop.
  void charge(std::size_t work);

  void reply_score(std::optional<double> score);

  /// Returns a copy of a collection. Views of its present entries survive changes to the copy, and
  /// its destruction, at least until the key is written.
  Sequence elements_of(const Value& value);

  const resp::Arguments& args;
  Transaction& txn;

 private:
  std::map<std::string_view, Sequence> unpacked_;  // The key is the page, so equal ones are shared.
};

/// The function of a row of the command table.
template <void (*kCommand)(Call&)>
void run(const resp::Arguments& args, Transaction& txn) {
  try {
    Call call(args, txn);
    kCommand(call);
  } catch (const Refusal& refusal) {
    txn.charge(4096);
    txn.reply(refusal.reply);
  }
}

/// Marks a command with which a worker takes a job. It must succeed in a full store, although it
/// records who has the job.
template <void (*kCommand)(Call&)>
void consuming(Call& call) {
  const std::size_t bytes_before = call.txn.keyspace().bytes();
  kCommand(call);
  call.txn.exempt_growth(bytes_before);
}

/// A copy of a key's value, which charges every access to the call. A missing key is empty.
class Collection {
 public:
  Collection(Call& call, ValueType type, const std::vector<Entry>& entries = {});
  /// Refuses a key of another type.
  Collection(Call& call, ValueType type, std::string_view key);

  ValueType type() const { return type_; }
  /// In elements. The ranks from here on are a sorted set's order by score.
  std::size_t size() const { return entries_.size() / (type_ == ValueType::SortedSet ? 2 : 1); }
  bool empty() const { return entries_.size() == 0; }

  Entry at(std::size_t rank) const;
  std::size_t lower_bound(std::string_view key) const;
  void visit(Ranks ranks, bool reverse, const Sequence::Visitor& visitor) const;
  void for_each(Ranks ranks, bool reverse, const std::function<void(Entry)>& action) const;
  void insert(std::size_t rank, Entry entry);
  void replace(std::size_t rank, Entry entry);
  void erase(Ranks ranks);
  void assign(const std::vector<Entry>& entries);

  struct Place {
    std::string key{};
    std::size_t rank = 0;                     ///< where it is, or belongs
    std::optional<std::string_view> value{};  ///< if it is there
  };
  /// For all types but lists.
  Place find(std::string_view member) const;
  void put(const Place& place, std::string_view value);
  bool remove(std::string_view member);

  /// Writes it back if it has changed. The key keeps its deadline, or is deleted if it is empty.
  void save();
  /// Replaces whatever `key` holds, and replies with the size.
  void store_as(std::string_view key);

 private:
  void charge_edit(Entry entry);

  Call* call_;
  ValueType type_;
  std::string_view key_;
  Sequence entries_;
  bool changed_ = false;
};

std::string_view member_of(Entry entry);
std::string encode_score(double score);
double decode_score(std::string_view bytes);
/// The key of a member in the order by score.
std::string score_key(std::string_view encoded_score, std::string_view member);

/// The arguments of LMPOP, ZMPOP and their blocking forms.
struct MultiPop {
  MultiPop(const Call& call, bool blocking, std::string_view front, std::string_view back);

  Ranks keys;
  bool from_back = false;
  std::size_t count = 1;
};
/// Whether a client that has been waiting goes on to wait, although the key now has another type.
bool ignores_key(Call& call, ValueType type, std::string_view key);
/// The first of these arguments whose key exists, with its value.
std::optional<std::pair<std::string_view, Collection>> first_existing(Call& call, ValueType type,
                                                                      Ranks keys);

// The commands that differ only in their type.
void reply_size(Call& call, ValueType type);
void remove_members(Call& call, ValueType type);
void scan_members(Call& call, ValueType type);
void random_members(Call& call, ValueType type);

template <void (*kCommand)(Call&, ValueType), ValueType kType>
void on(Call& call) {
  kCommand(call, kType);
}

}  // namespace ovid::agents::redis::collections
