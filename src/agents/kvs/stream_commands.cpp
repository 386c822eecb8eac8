// The commands that add, remove and read the entries of streams.

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/command.hpp"
#include "agents/kvs/rules.hpp"
#include "agents/kvs/stream.hpp"

namespace ovid::agents::redis::collections {
namespace {

/// Redis trims approximately by dropping whole nodes of this size.
constexpr std::size_t kNodeEntries = 100;
/// What XREADGROUP returns without COUNT. One XACK can name so many entries.
constexpr std::size_t kDefaultGroupEntries = 30'000;
constexpr std::size_t kDefaultGroupReplyBytes = std::size_t{16} << 20;

/// The options of XADD and XTRIM.
struct Trimming {
  Trimming(const Call& call, bool adds) {
    for (; end < call.args.size(); ++end) {
      const std::size_t more = call.args.size() - end - 1;
      if (const bool by_length = call.is(end, "maxlen");
          more > 0 && (by_length || call.is(end, "minid"))) {
        if (length_max || id_min)
          refuse("syntax error, MAXLEN and MINID options at the same time are not compatible");
        if (more > 1 && (call.args[end + 1] == "~" || call.args[end + 1] == "="))
          is_approximate = call.args[++end] == "~";
        if (by_length)
          length_max = not_negative(call, ++end, "MAXLEN");
        else
          id_min = StreamId::parse(call.args[++end]);
      } else if (more > 0 && call.is(end, "limit")) {
        limit = not_negative(call, ++end, "LIMIT");
      } else if (adds && call.is(end, "nomkstream")) {
        creates = false;
      } else {
        require_syntax(adds);
        break;
      }
    }
    if (limit > 0U && !length_max && !id_min)
      refuse("syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (!adds && !length_max && !id_min)
      refuse("syntax error, XTRIM must be called with a trimming strategy");
    if (limit && !is_approximate)
      refuse("syntax error, LIMIT cannot be used without the special ~ option");
  }

  static std::size_t not_negative(const Call& call, std::size_t index, std::string_view name) {
    if (call.integer(index) < 0) refuse(fmt::format("The {} argument must be >= 0.", name));
    return entry_count(call, index);
  }

  std::size_t apply(Stream& stream) const {
    if (!length_max && !id_min) return 0;
    const std::size_t length = stream.length();
    std::size_t count =
        id_min ? stream.range(*id_min).first : length - std::min(length, *length_max);
    if (is_approximate) count = limited({0, count}, limit.value_or(100 * kNodeEntries)).end;
    if (is_approximate && count < length) count -= count % kNodeEntries;
    stream.erase({0, count});
    return count;
  }

  std::optional<std::size_t> length_max, limit;
  std::optional<StreamId> id_min;
  bool is_approximate = false;
  bool creates = true;
  std::size_t end = 2;  // of the options
};

void xadd(Call& call) {
  const Trimming options(call, true);
  const std::string_view given = options.end < call.args.size() ? call.args[options.end] : "*";
  const bool counts_on =
      given == "*" || (given.ends_with("-*") && given.find('-') == given.size() - 2);
  StreamId id = given == "*" ? StreamId()
                             : StreamId::parse(given.substr(0, given.size() - (counts_on ? 2 : 0)));
  if (options.end + 3 > call.args.size() || (call.args.size() - options.end) % 2 == 0)
    throw Refusal{resp::arity_error("xadd")};
  if (!counts_on && id == StreamId()) refuse("The ID specified in XADD must be greater than 0-0");
  Stream stream(call, call.args[1]);
  if (!stream.exists() && !options.creates) return call.txn.reply_null();
  const auto least = stream.last_id.next();
  if (!least) refuse("The stream has exhausted the last possible ID, unable to add more items");
  if (given == "*") id = std::max(*least, {static_cast<std::uint64_t>(call.txn.now().unix_ms), 0});
  if (counts_on && id.ms == least->ms) id = *least;
  if (id < *least)
    refuse("The ID specified in XADD is equal or smaller than the target stream top item");
  stream.append(
      id, {call.args.begin() + static_cast<std::ptrdiff_t>(options.end) + 1, call.args.end()});
  options.apply(stream);
  stream.save();
  call.txn.wake_readers(call.args[1]);
  call.txn.reply_value(id.text());
}

void xtrim(Call& call) {
  const Trimming options(call, false);
  Stream stream(call, call.args[1]);
  call.txn.reply_count(options.apply(stream));
  if (stream.exists()) stream.save();
}

void xdel(Call& call) {
  Stream stream(call, call.args[1]);
  const std::size_t before = stream.length();
  for (std::size_t i = 2; i < call.args.size() && stream.exists(); ++i) {
    const StreamId id = StreamId::parse(call.args[i]);
    const Ranks found = stream.range(id, id);
    if (found.size() > 0) stream.greatest_deleted_id = std::max(stream.greatest_deleted_id, id);
    stream.erase(found);
  }
  if (stream.exists()) stream.save();
  call.txn.reply_count(before - stream.length());
}

void xlen(Call& call) {
  call.txn.reply_count(Stream(call, call.args[1]).length());
}

template <bool kReverse>
void xrange(Call& call) {
  const StreamId first = StreamId::parse_bound(call.args[kReverse ? 3 : 2], false);
  const StreamId last = StreamId::parse_bound(call.args[kReverse ? 2 : 3], true);
  std::size_t count = SIZE_MAX;
  for (std::size_t i = 4; i < call.args.size(); i += 2) {
    require_syntax(call.is(i, "count") && i + 1 < call.args.size());
    count = entry_count(call, i + 1);
  }
  const Stream stream(call, call.args[1]);
  if (count == 0 && stream.exists()) return call.txn.reply_null_array();
  const Ranks all = stream.range(first, last);
  count = std::min(count, all.size());
  call.txn.reply_array(count);
  stream.reply_entries(
      kReverse ? Ranks{all.end - count, all.end} : Ranks{all.first, all.first + count}, kReverse);
}

void xsetid(Call& call) {
  const StreamId id = StreamId::parse(call.args[2]);
  std::optional<std::int64_t> added;
  StreamId deleted;
  for (std::size_t i = 3; i < call.args.size(); i += 2) {
    require_syntax(i + 1 < call.args.size());
    if (call.choice(i, "maxdeletedid", "entriesadded"))
      added = call.integer(i + 1);
    else
      deleted = StreamId::parse(call.args[i + 1]);
    if (added.value_or(0) < 0) refuse("entries_added must be positive");
    if (id < deleted)
      refuse("The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
  }
  Stream stream(call, call.args[1]);
  if (!stream.exists()) refuse("no such key");
  if (stream.after(id).size() > 0)
    refuse("The ID specified in XSETID is smaller than the target stream top item");
  if (added && static_cast<std::size_t>(*added) < stream.length())
    refuse("The entries_added specified in XSETID is smaller than the target stream length");
  stream.last_id = id;
  stream.entries_added = added.value_or(stream.entries_added);
  if (deleted != StreamId()) stream.greatest_deleted_id = deleted;
  stream.save();
  call.txn.reply(resp::kOk);
}

/// XREAD and XREADGROUP.
class StreamRead {
 public:
  StreamRead(Call& call, bool has_group) : call_(call), txn_(call.txn) {
    const resp::Arguments& args = call.args;
    for (std::size_t i = 1; keys_.first == 0; ++i) {
      require_syntax(i < args.size());
      const std::size_t more = args.size() - i - 1;
      if (more > 0 && call.is(i, "block")) {
        if (!resp::parse_integer(args[++i])) refuse("timeout is not an integer or out of range");
        if (call.integer(i) < 0) refuse("timeout is negative");
      } else if (more > 0 && call.is(i, "count")) {
        count_ = entry_count(call, ++i);
      } else if (more > 0 && call.is(i, "streams")) {
        if (more % 2 != 0)
          refuse(
              "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
              "specified.");
        keys_ = {i + 1, i + 1 + more / 2};
      } else {
        const bool is_group = more > 1 && call.is(i, "group");
        require_syntax(is_group || call.is(i, "noack"));
        if (!has_group)
          refuse(fmt::format(
              "The {} option is only supported by XREADGROUP. You called XREAD instead.",
              is_group ? "GROUP" : "NOACK"));
        needs_acks_ &= is_group;
        if (is_group) group_ = args[++i];
        if (is_group) consumer_ = args[++i];
      }
    }
    if (has_group && !group_) refuse("Missing GROUP option for XREADGROUP");
  }

  void run() {
    std::vector<std::optional<StreamId>> positions;
    for (std::size_t i = keys_.first; i < keys_.end; ++i)
      positions.push_back(position_in(call_.args[i], call_.args[i + keys_.size()]));
    const std::size_t start = txn_.reply_size();
    for (std::size_t i = keys_.first; i < keys_.end; ++i)
      if (!ignores_key(call_, ValueType::Stream, call_.args[i]))
        read(call_.args[i], positions[i - keys_.first]);
    const std::string streams = txn_.take_reply(start);
    if (found_ > 0) return txn_.reply(resp::header(txn_.resp3() ? '%' : '*', found_) + streams);
    if (group_ || txn_.attempt() != Attempt::First) return txn_.reply_null_array();
    txn_.reply(redis::kWaitStatus);
    for (const auto& each : positions) txn_.reply(each->text() + " ");
    txn_.reply("\r\n");
  }

 private:
  /// Nullopt stands for that of the group.
  std::optional<StreamId> position_in(std::string_view key, std::string_view id) const {
    const bool has_waited = txn_.attempt() == Attempt::Repeated;
    if (has_waited && !group_) return StreamId::parse(id);
    if (has_waited && (!txn_.find(key) || ignores_key(call_, ValueType::Stream, key)))
      throw Refusal{resp::error("UNBLOCKED the stream key no longer exists")};
    const Stream stream(call_, key);
    if (group_ && !stream.find_group(*group_))
      throw Refusal{resp::error(
          has_waited ? "NOGROUP the consumer group this client was blocked on no longer exists"
                     : fmt::format("NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP "
                                   "with GROUP option",
                                   key, *group_))};
    if (id == "$" && group_)
      refuse(
          "The $ ID is meaningless in the context of XREADGROUP; use > or the ID of a pending "
          "entry");
    if (id == ">" && !group_)
      refuse(
          "The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    if (id == ">") return std::nullopt;
    return id == "$" ? stream.last_id : StreamId::parse(id);
  }

  void read(std::string_view key, std::optional<StreamId> position) {
    Stream stream(call_, key);
    auto group = group_ ? stream.find_group(*group_) : std::nullopt;
    const bool repeats = group && position;
    Ranks ranks = stream.after(position ? *position : group->last);
    if (repeats)
      ranks = position->next() ? stream.pending(*group, consumer_, *position->next()) : Ranks();
    ranks = limited(ranks, count_);
    if (ranks.size() == 0 && !repeats) return;
    ++found_;
    if (!txn_.resp3()) txn_.reply_array(2);
    txn_.reply_value(key);
    if (redis::rules_of(txn_.settings().level).pages_backlogs) {
      deliver_page(stream, group, ranks, repeats);
    } else {
      txn_.reply_array(ranks.size());
      deliver(stream, group, ranks, repeats);
    }
    if (!group) return;
    if (!repeats) stream.count_skipped(*group);
    stream.put(*group);
    stream.touch_consumer(*group, consumer_);
    stream.save();
  }

  /// Replies with an array of as many entries as the limits allow. Each stream gets at least one,
  /// so that none is starved, or seems to have no more.
  void deliver_page(Stream& stream, std::optional<Stream::Group>& group, Ranks ranks,
                    bool repeats) {
    const std::size_t start = txn_.reply_size();
    std::size_t count = 0;
    const auto is_full = [&] {
      return txn_.is_near_limits() ||
             (group && count_ == 0 &&
              (count >= kDefaultGroupEntries || txn_.reply_size() >= kDefaultGroupReplyBytes));
    };
    for (; count < ranks.size() && (count == 0 || !is_full()); ++count)
      deliver(stream, group, {ranks.first + count, ranks.first + count + 1}, repeats);
    txn_.reply(resp::header('*', count) + txn_.take_reply(start));
  }

  /// With `repeats`, the ranks are those of pending entries.
  void deliver(Stream& stream, std::optional<Stream::Group>& group, Ranks ranks, bool repeats) {
    if (!repeats) stream.reply_entries(ranks);
    if (!group) return;
    for (std::size_t rank = ranks.first; rank < ranks.end; ++rank) {
      const StreamId id = stream.id_at(rank);
      repeats ? repeat(stream, *group, id) : stream.advance(*group, id);
      if (!repeats && needs_acks_)
        stream.put(*group, {id, std::string(consumer_), txn_.now().unix_ms});
    }
  }

  void repeat(Stream& stream, const Stream::Group& group, StreamId id) {
    const Ranks entry = stream.range(id, id);
    if (entry.size() == 0) {
      txn_.reply_array(2);
      txn_.reply_value(id.text());
      return txn_.reply_null_array();
    }
    stream.reply_entries(entry);
    stream.put(group, {id, std::string(consumer_), txn_.now().unix_ms,
                       saturated_sum(stream.find_pending(group, id)->deliveries, 1)});
  }

  Call& call_;
  Transaction& txn_;
  Ranks keys_;
  std::size_t count_ = 0;
  std::optional<std::string_view> group_;
  std::string_view consumer_;
  bool needs_acks_ = true;
  std::size_t found_ = 0;  // streams in the reply
};

template <bool kHasGroup>
void xread(Call& call) {
  StreamRead(call, kHasGroup).run();
}

}  // namespace
}  // namespace ovid::agents::redis::collections

namespace ovid::agents::redis {

Commands stream_commands() {
  using namespace collections;
  constexpr agent::Level kSince = agent::kStreamsLevel;
  static constexpr auto kRows = std::to_array<Command>({
      {"xadd", -5, kOneKey, kWrite, run<xadd>, kSince},
      {"xdel", -3, kOneKey, kWrite, run<xdel>, kSince},
      {"xlen", 2, kOneKey, kLookup, run<xlen>, kSince},
      {"xrange", -4, kOneKey, kRead, run<xrange<false>>, kSince},
      {"xread", -4, {.follow_streams = true}, kBlocking, run<xread<false>>, kSince},
      {"xreadgroup",
       -7,
       {.follow_streams = true},
       kWrite | kBlocking,
       run<consuming<xread<true>>>,
       kSince},
      {"xrevrange", -4, kOneKey, kRead, run<xrange<true>>, kSince},
      {"xsetid", -3, kOneKey, kWrite, run<xsetid>, kSince},
      {"xtrim", -4, kOneKey, kWrite, run<xtrim>, kSince},
  });
  return kRows;
}

}  // namespace ovid::agents::redis
