// The commands that manage and describe consumer groups and their pending entries.

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/command.hpp"
#include "agents/kvs/stream.hpp"

namespace ovid::agents::redis::collections {
namespace {

using Group = Stream::Group;

/// Redis words the error in two ways.
Group required_group(const Call& call, const Stream& stream, std::size_t key_at) {
  if (auto group = stream.find_group(call.args[key_at + 1])) return *std::move(group);
  throw Refusal{resp::error(fmt::format(
      fmt::runtime(key_at == 1 ? "NOGROUP No such key '{0}' or consumer group '{1}'"
                               : "NOGROUP No such consumer group '{1}' for key name '{0}'"),
      call.args[key_at], call.args[key_at + 1]))};
}

std::int64_t idle_since(Call& call, std::int64_t ms) {
  return std::max<std::int64_t>(call.txn.now().unix_ms - ms, 0);
}

std::int64_t named_integer(const Call& call, std::size_t index, std::string_view name,
                           std::string_view command) {
  if (!resp::parse_integer(call.args[index]))
    refuse(fmt::format("Invalid {} argument for {}", name, command));
  return call.integer(index);
}

[[noreturn]] void refuse_options(const Call& call, std::string_view command) {
  refuse(fmt::format("unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                     call.args[1], command));
}

void xgroup(Call& call) {
  const resp::Arguments& args = call.args;
  const bool creates = call.is(1, "create"), positions = creates || call.is(1, "setid");
  Group group{std::string(args[3])};
  bool makes_stream = false;
  for (std::size_t i = 5; i < args.size(); ++i) {
    if (creates && call.is(i, "mkstream"))
      makes_stream = true;
    else if (!call.is(i, "entriesread") || ++i == args.size())
      refuse_options(call, "XGROUP");
    else if ((group.entries_read = call.integer(i)) < Stream::kUnknown)
      refuse("value for ENTRIESREAD must be positive or -1");
  }
  const std::size_t bytes_before = call.txn.keyspace().bytes();
  Stream stream(call, args[2]);
  if (!stream.exists() && !makes_stream)
    refuse(
        "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
        "the MKSTREAM option to create an empty stream automatically.");
  if (!creates && !call.is(1, "destroy")) required_group(call, stream, 2);
  if (positions) {
    group.last = args[4] == "$"                    ? stream.last_id
                 : !creates && args[4].size() == 1 ? StreamId::parse_bound(args[4], false)
                                                   : StreamId::parse(args[4]);
    if (creates && stream.find_group(group.name))
      throw Refusal{resp::error("BUSYGROUP Consumer Group name already exists")};
    stream.put(group);
    call.txn.reply(resp::kOk);
  } else if (call.is(1, "destroy")) {
    call.txn.reply_count(stream.find_group(group.name) ? 1 : 0);
    stream.remove(group);
  } else if (call.is(1, "delconsumer")) {
    call.txn.reply_count(stream.pending(group, args[4]).size());
    stream.remove_consumer(group, args[4]);
  } else {
    const bool is_new = !stream.has_consumer(group, args[4]);
    if (is_new) stream.touch_consumer(group, args[4]);
    call.txn.reply_count(is_new ? 1 : 0);
  }
  stream.save();
  // A worker may register itself before it begins to drain a full store.
  if (call.is(1, "createconsumer")) call.txn.exempt_growth(bytes_before);
  call.txn.wake_readers(args[2]);
}

void xack(Call& call) {
  Stream stream(call, call.args[1]);
  const auto group = stream.find_group(call.args[2]);
  std::size_t count = 0;
  for (std::size_t i = 3; group && i < call.args.size(); ++i)
    count += stream.acknowledge(*group, StreamId::parse(call.args[i])) ? 1U : 0U;
  if (count > 0) stream.save();
  call.txn.reply_count(count);
}

/// An array of the ranks for which `reply_to` returns true, up to `count`.
void reply_some(Transaction& txn, Ranks ranks, std::size_t count,
                const std::function<bool(std::size_t)>& reply_to) {
  const std::size_t start = txn.reply_size();
  std::size_t replied = 0;
  for (std::size_t rank = ranks.first; rank < ranks.end && replied < count; ++rank)
    replied += reply_to(rank) ? 1U : 0U;
  txn.reply(resp::header('*', replied) + txn.take_reply(start));
}

void summarize_pending(Call& call) {
  const Stream stream(call, call.args[1]);
  const Group group = required_group(call, stream, 1);
  const Ranks all = stream.pending(group);
  call.txn.reply_array(4);
  call.txn.reply_count(all.size());
  for (const std::size_t rank : {all.first, all.end - 1})
    all.size() > 0 ? call.txn.reply_value(stream.id_at(rank).text()) : call.txn.reply_null();
  if (all.size() == 0) return call.txn.reply_null_array();
  reply_some(call.txn, stream.consumers(group), SIZE_MAX, [&](std::size_t rank) {
    const std::string name = stream.consumer_at(group, rank).name;
    const std::size_t count = stream.pending(group, name).size();
    if (count > 0) call.txn.reply(resp::command({name, std::to_string(count)}));
    return count > 0;
  });
}

void xpending(Call& call) {
  const resp::Arguments& args = call.args;
  if (args.size() == 3) return summarize_pending(call);
  require_syntax(args.size() >= 6 && args.size() <= 9);
  const std::size_t at = call.is(3, "idle") ? 5 : 3;
  const std::int64_t idle_min = at == 5 ? call.integer(4) : 0;
  require_syntax(args.size() >= at + 3);
  const std::size_t count = entry_count(call, at + 2);
  const StreamId first = StreamId::parse_bound(args[at], false),
                 last = StreamId::parse_bound(args[at + 1], true);
  const Stream stream(call, args[1]);
  const Group group = required_group(call, stream, 1);
  const auto consumer = args.size() > at + 3 ? std::optional(args[at + 3]) : std::nullopt;
  reply_some(call.txn, stream.pending(group, consumer, first, last), count, [&](std::size_t rank) {
    const Stream::Pending entry = stream.find_pending(group, stream.id_at(rank)).value();
    const std::int64_t idle = idle_since(call, entry.delivered_ms);
    if (idle >= idle_min)
      call.txn.reply(fmt::format("*4\r\n{}{}:{}\r\n:{}\r\n", resp::bulk(entry.id.text()),
                                 resp::bulk(entry.consumer), idle, entry.deliveries));
    return idle >= idle_min;
  });
}

/// What XCLAIM and XAUTOCLAIM share.
struct Claim {
  void take(Stream& stream, const Group& group, StreamId id) {
    if (stream.range(id, id).size() == 0) {
      if (stream.acknowledge(group, id)) deleted.push_back(id);
      return;
    }
    const auto before = stream.find_pending(group, id);
    if (before ? idle_since(call, before->delivered_ms) < idle_min : !forces) return;
    stream.touch_consumer(group, call.args[3]);
    stream.put(group, {id, std::string(call.args[3]), delivered_ms,
                       deliveries >= 0
                           ? deliveries
                           : saturated_sum(before ? before->deliveries : 1, only_ids ? 0 : 1)});
    claimed.push_back(id);
  }

  void reply(const Stream& stream) const {
    call.txn.reply_array(claimed.size());
    for (const StreamId id : claimed)
      only_ids ? call.txn.reply_value(id.text()) : stream.reply_entries(stream.range(id, id));
  }

  Call& call;
  std::int64_t idle_min = 0;
  std::int64_t delivered_ms = call.txn.now().unix_ms;
  std::int64_t deliveries = -1;
  bool forces = false;
  bool only_ids = false;
  std::vector<StreamId> claimed{}, deleted{};
};

void xclaim(Call& call) {
  const resp::Arguments& args = call.args;
  Stream stream(call, args[1]);
  Group group = required_group(call, stream, 1);
  Claim claim{call, named_integer(call, 4, "min-idle-time", "XCLAIM")};
  const std::int64_t now = claim.delivered_ms;
  std::vector<StreamId> ids;
  std::size_t i = 5;
  for (; i < args.size() && StreamId::try_parse(args[i]); ++i)
    ids.push_back(StreamId::parse(args[i]));
  for (; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (call.is(i, "force"))
      claim.forces = true;
    else if (call.is(i, "justid"))
      claim.only_ids = true;
    else if (has_value && call.is(i, "idle"))
      claim.delivered_ms =
          now - std::max<std::int64_t>(named_integer(call, ++i, "IDLE option", "XCLAIM"), 0);
    else if (has_value && call.is(i, "time"))
      claim.delivered_ms = named_integer(call, ++i, "TIME option", "XCLAIM");
    else if (has_value && call.is(i, "retrycount"))
      claim.deliveries = named_integer(call, ++i, "RETRYCOUNT option", "XCLAIM");
    else if (has_value && call.is(i, "lastid"))
      group.last = std::max(group.last, StreamId::parse(args[++i]));
    else
      refuse(fmt::format("Unrecognized XCLAIM option '{}'", args[i]));
  }
  if (claim.delivered_ms < 0 || claim.delivered_ms > now) claim.delivered_ms = now;
  for (const StreamId id : ids) claim.take(stream, group, id);
  stream.put(group);
  stream.save();
  claim.reply(stream);
}

void xautoclaim(Call& call) {
  constexpr std::size_t kScannedPerEntry = 10;
  Claim claim{call, named_integer(call, 4, "min-idle-time", "XAUTOCLAIM")};
  const StreamId first = StreamId::parse_bound(call.args[5], false);
  std::size_t count = 100;
  for (std::size_t i = 6; i < call.args.size(); ++i) {
    if (call.choice(i, "count", "justid")) {
      claim.only_ids = true;
      continue;
    }
    require_syntax(++i < call.args.size());
    if ((count = call.at_least(1, i, "COUNT must be > 0")) > kIntegerMax / 16)
      refuse("COUNT must be > 0");
  }
  Stream stream(call, call.args[1]);
  const Group group = required_group(call, stream, 1);
  Ranks left = stream.pending(group, {}, first);
  for (std::size_t scanned = 0; left.size() > 0 && scanned < count * kScannedPerEntry &&
                                claim.claimed.size() + claim.deleted.size() < count;
       ++scanned) {
    const StreamId id = stream.id_at(left.first);
    claim.take(stream, group, id);
    left = id.next() ? stream.pending(group, {}, *id.next()) : Ranks();
  }
  call.txn.reply_array(3);
  call.txn.reply_value((left.size() > 0 ? stream.id_at(left.first) : StreamId()).text());
  claim.reply(stream);
  call.txn.reply_array(claim.deleted.size());
  for (const StreamId id : claim.deleted) call.txn.reply_value(id.text());
  stream.save();
}

/// The replies of XINFO. With `full`, they nest up to so many entries of each kind.
struct StreamInfo {
  Transaction& field(std::string_view name) const {
    call.txn.reply_value(name);
    return call.txn;
  }
  void number(std::string_view name, std::optional<std::int64_t> value) const {
    value ? field(name).reply_integer(*value) : field(name).reply_null();
  }

  void pending(const Group& group, std::optional<std::string_view> consumer) const {
    const Ranks all = stream.pending(group, consumer);
    field(full ? "pel-count" : "pending").reply_count(all.size());
    if (!full) return;
    reply_some(field("pending"), limited(all, *full), SIZE_MAX, [&](std::size_t rank) {
      const Stream::Pending entry = stream.find_pending(group, stream.id_at(rank)).value();
      call.txn.reply(fmt::format(
          "*{}\r\n{}{}:{}\r\n:{}\r\n", consumer ? 3 : 4, resp::bulk(entry.id.text()),
          consumer ? "" : resp::bulk(entry.consumer), entry.delivered_ms, entry.deliveries));
      return true;
    });
  }

  void consumers(const Group& group) const {
    reply_some(call.txn, stream.consumers(group), SIZE_MAX, [&](std::size_t rank) {
      const auto [name, seen_ms] = stream.consumer_at(group, rank);
      call.txn.reply_map(full ? 4 : 3);
      field("name").reply_value(name);
      if (full) number("seen-time", seen_ms);
      pending(group, name);
      if (!full) number("idle", idle_since(call, seen_ms));
      return true;
    });
  }

  void groups() const {
    reply_some(call.txn, stream.groups(), SIZE_MAX, [&](std::size_t rank) {
      const Group group = stream.group_at(rank);
      call.txn.reply_map(full ? 7 : 6);
      field("name").reply_value(group.name);
      if (!full) field("consumers").reply_count(stream.consumers(group).size());
      if (!full) pending(group, {});
      field("last-delivered-id").reply_value(group.last.text());
      number("entries-read", group.entries_read == Stream::kUnknown
                                 ? std::nullopt
                                 : std::optional(group.entries_read));
      number("lag", stream.lag_of(group));
      if (!full) return true;
      pending(group, {});
      field("consumers");
      consumers(group);
      return true;
    });
  }

  void whole() const {
    const std::size_t length = stream.length();
    call.txn.reply_map(full ? 9 : 10);
    field("length").reply_count(length);
    for (const char* absent : {"radix-tree-keys", "radix-tree-nodes"}) number(absent, 0);
    field("last-generated-id").reply_value(stream.last_id.text());
    field("max-deleted-entry-id").reply_value(stream.greatest_deleted_id.text());
    number("entries-added", stream.entries_added);
    field("recorded-first-entry-id").reply_value(stream.first_id().text());
    if (full) {
      field("entries").reply_array(limited({0, length}, *full).size());
      stream.reply_entries(limited({0, length}, *full));
      field("groups");
      return groups();
    }
    field("groups").reply_count(stream.groups().size());
    for (const bool is_last : {false, true}) {
      field(is_last ? "last-entry" : "first-entry");
      length > 0 ? stream.reply_entries(Ranks::at_end(is_last, 1, length)) : call.txn.reply_null();
    }
  }

  Call& call;
  const Stream stream{call, call.args[2]};
  std::optional<std::size_t> full{};
};

void xinfo(Call& call) {
  const std::size_t size = call.args.size();
  StreamInfo info{call};
  if (!info.stream.exists()) refuse("no such key");
  if (call.is(1, "groups")) return info.groups();
  if (call.is(1, "consumers")) return info.consumers(required_group(call, info.stream, 2));
  if (size > 3 && !(call.is(3, "full") && (size == 4 || (size == 6 && call.is(4, "count")))))
    refuse_options(call, "XINFO");
  if (size > 3) info.full = size == 6 && call.integer(5) >= 0 ? entry_count(call, 5) : 10;
  info.whole();
}

}  // namespace
}  // namespace ovid::agents::redis::collections

namespace ovid::agents::redis {

Commands consumer_group_commands() {
  using namespace collections;
  constexpr agent::Level kSince = agent::kStreamsLevel;
  static constexpr auto kGroupForms = std::to_array<Subcommand>(
      {{"create", -5}, {"setid", -5}, {"destroy", 4}, {"createconsumer", 5}, {"delconsumer", 5}});
  static constexpr auto kInfoForms =
      std::to_array<Subcommand>({{"stream", -3}, {"groups", 3}, {"consumers", 4}});
  static constexpr auto kRows = std::to_array<Command>({
      {"xack", -4, kOneKey, kWrite, run<xack>, kSince},
      {"xautoclaim", -6, kOneKey, kWrite, run<consuming<xautoclaim>>, kSince},
      {"xclaim", -6, kOneKey, kWrite, run<consuming<xclaim>>, kSince},
      {"xgroup", -2, {2, 2}, kWrite, run<xgroup>, kSince, kGroupForms},
      {"xinfo", -2, {2, 2}, kLogged, run<xinfo>, kSince, kInfoForms},
      {"xpending", -3, kOneKey, kLogged, run<xpending>, kSince},
  });
  return kRows;
}

}  // namespace ovid::agents::redis
