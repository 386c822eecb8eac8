#include "agents/entities/host/replies.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "agents/entities/host/shard_records.hpp"
#include "agents/entities/json/numbers.hpp"
#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::entities {
namespace {

/// A reply may outlast its lifetime by one generation, and every generation's sweep reads it.
constexpr int kGenerationsPerLifetime = 16;
/// These bound the expiry in one step to a few milliseconds, and to half of that step's bytes.
constexpr int kExpiryWritesMax = 2048;
constexpr int kExpiryReadsMax = 65536;
constexpr std::size_t kExpiryBytesMax = std::size_t{128} << 10;

base::Duration generation_span(const Limits& limits) {
  using std::chrono::seconds;
  return std::max(std::chrono::floor<seconds>(limits.reply_lifetime / kGenerationsPerLifetime),
                  seconds(1));
}

GenerationId generation_ending_at(base::Duration end) {
  return static_cast<GenerationId>(std::chrono::floor<std::chrono::seconds>(end).count());
}

/// The expiry of one step. It reads the table from before the step, in which only it changes
/// replies, so that the transaction needs no copy.
class ReplyExpiry {
 public:
  explicit ReplyExpiry(ShardRecords& records)
      : records_(records),
        table_(records.access().table()),
        bytes_before_(records.written_bytes()) {}

  base::Duration run() {
    visit_due(Space::ReplyIndex, &ReplyExpiry::forget_indexed);
    visit_due(Space::ReplyGeneration, &ReplyExpiry::advance_generation);
    return wait_;
  }

 private:
  using Entry = table::Table::Entry;

  bool has_budget() const {
    return writes_ < kExpiryWritesMax && reads_ < kExpiryReadsMax &&
           records_.written_bytes() - bytes_before_ < kExpiryBytesMax;
  }
  void erase(std::string_view key) {
    ++writes_;
    records_.erase(std::string(key));
  }

  void visit_due(Space index, void (ReplyExpiry::*visit)(Entry)) {
    const std::string space = prefix_of(index);
    for (std::string from; const auto first = table_.first(space, from);) {
      // Neither a new generation nor the end of a move sets the timer, so the host polls for them.
      wait_ = std::min(wait_, generation_span(records_.host().limits));
      const Partition partition = partition_in(first->key);
      const std::string prefix = prefix_of(index, partition);
      from = after_prefix(prefix);
      if (!records_.serves(partition)) continue;
      const base::Duration now = records_.now(partition);
      for (auto entry = first; entry;
           entry = table_.first(prefix, std::string(entry->key) + '\0')) {
        if (const base::Duration left = deadline_in(entry->key) - now; left > base::Duration()) {
          wait_ = std::min(wait_, left);
          break;
        }
        (this->*visit)(*entry);
        if (has_budget()) continue;
        wait_ = {};
        return;
      }
    }
  }

  void forget_indexed(Entry index) {
    erase(index.key);
    records_.erase(indexed_key(Space::Reply, index.key));
  }

  void advance_generation(Entry entry) {
    auto generation = cluster::decode_stored<ReplyGeneration>(entry.value);
    const Partition partition = partition_in(entry.key);
    const GenerationId id = generation_in(entry.key);
    if (!generation.is_closed) {
      // The calls of the generation may have seen a stale time, but they all precede this step.
      const base::Duration lifetime =
          std::max(generation.lifetime, records_.host().limits.reply_lifetime);
      const base::Duration deadline = records_.now(partition) + lifetime;
      records_.put(generation_key(partition, id, deadline),
                   ReplyGeneration{.lifetime = lifetime, .is_closed = true});
    } else if (auto rest = sweep(partition, id, generation.sweep_from)) {
      generation.sweep_from = *std::move(rest);
      return records_.put(std::string(entry.key), generation);
    }
    erase(entry.key);
  }

  /// Erases the replies of a generation. Returns where to continue if the budget is used up first.
  std::optional<std::string> sweep(Partition partition, GenerationId id, std::string_view from) {
    std::optional<std::string> rest;
    table_.scan(prefix_of(Space::CompactReply, partition), from, [&](Entry reply) {
      if (!has_budget()) {
        rest = reply.key;
        return false;
      }
      ++reads_;
      if (CompactReply::generation_of(reply.value) == id) erase(reply.key);
      return true;
    });
    records_.count_state("generation of replies swept");
    return rest;
  }

  ShardRecords& records_;
  const table::Table& table_;
  const std::size_t bytes_before_;
  int writes_ = 0;
  int reads_ = 0;
  base::Duration wait_ = kNoDeadline;
};

}  // namespace

KeyedCall::KeyedCall(ShardRecords& records, const Event& event, std::string_view idempotency_key)
    : records_(records), event_(event) {
  if (idempotency_key.empty()) return;
  key_ = prefix_of(Space::Reply, event.entity).append(idempotency_key);
  compact_key_ = compact_reply_key(key_);
}

std::uint64_t KeyedCall::request_with(std::string_view arguments) const {
  return base::text_hash(arguments, base::text_hash(event_.method));
}

std::optional<RecordedReply> KeyedCall::find() const {
  const table::Table& table = records_.table();
  if (const auto value = table.find(compact_key_)) return CompactReply::decode(*value).reply;
  if (usage_of(table, Space::Reply).entries == 0) return std::nullopt;
  return read_record<RecordedReply>(table, key_);
}

std::optional<Reply> KeyedCall::earlier_reply() const {
  if (key_.empty()) return std::nullopt;
  auto recorded = find();
  if (!recorded) return std::nullopt;
  records_.count_state("recorded reply repeated");
  // Respelling is slow, so it comes last. Only a reply in Space::Reply may be for rounded numbers.
  if (recorded->request == request_with(event_.arguments) ||
      recorded->request == request_with(with_canonical_numbers(event_.arguments)) ||
      (!records_.table().find(compact_key_) &&
       recorded->request == request_with(with_rounded_numbers(event_.arguments))))
    return Reply{recorded->status, std::move(recorded->text)};
  return Reply{Status::Conflict, "the idempotency key was used with another method or arguments"};
}

void KeyedCall::record(const Reply& reply) {
  if (key_.empty() || !(reply.status == Status::Ok || reply.status == Status::Refused)) return;
  const std::uint64_t request = records_.rules().keeps_exact_numbers
                                    ? request_with(with_canonical_numbers(event_.arguments))
                                    : request_with(event_.arguments);
  RecordedReply recorded{request, reply.status, reply.text};
  if (!records_.rules().has_compact_replies) return record_indexed(recorded);
  records_.add(compact_key_, CompactReply{join_generation(), std::move(recorded)}.encode());
}

void KeyedCall::record_indexed(const RecordedReply& recorded) {
  // With whole seconds, the records of a busy shard expire together.
  const base::Duration now = records_.now(partition_in(key_));
  const base::Duration deadline =
      std::chrono::ceil<std::chrono::seconds>(now + records_.host().limits.reply_lifetime);
  records_.put(key_, recorded);
  records_.add(index_key(Space::ReplyIndex, key_, deadline));
  records_.wake_within(deadline - now);
}

GenerationId KeyedCall::join_generation() {
  const Limits& limits = records_.host().limits;
  const Partition partition = partition_in(key_);
  const base::Duration now = records_.stale_now(partition);
  const base::Duration span = generation_span(limits);
  const base::Duration end = now - (now % span + span) % span + span;
  base::check(end > now, "a reply joins no generation that the timer may have closed");
  const GenerationId id = generation_ending_at(end);
  std::string key = generation_key(partition, id, end);
  const auto open = records_.get<ReplyGeneration>(key);
  if (open && open->lifetime >= limits.reply_lifetime) return id;
  records_.put(std::move(key), ReplyGeneration{.lifetime = limits.reply_lifetime});
  // The timer keeps running while there is a generation. wake_within() would ask for the time.
  if (usage_of(records_.access().table(), Space::ReplyGeneration).entries == 0)
    records_.wake_at_once();
  return id;
}

base::Duration expire_replies(ShardRecords& records) {
  return ReplyExpiry(records).run();
}

void preserve_replies(cluster::Image& image, base::Duration unix_time) {
  const base::Duration age = unix_time - image.time.unix_time;
  if (image.time.unix_time == base::Duration() || age <= base::Duration()) return;
  const table::Table before(image.values);
  table::Table after = before;
  std::vector<std::pair<std::string, std::string_view>> postponed;
  for (const Space index : {Space::ReplyIndex, Space::ReplyGeneration})
    before.scan(prefix_of(index), {}, [&](table::Table::Entry entry) {
      // An open generation gets its lifetime only when the restored group closes it.
      if (index == Space::ReplyGeneration &&
          !cluster::decode_stored<ReplyGeneration>(entry.value).is_closed)
        return true;
      after.put(entry.key, std::nullopt);
      postponed.emplace_back(
          index_key(index, indexed_key(index, entry.key), deadline_in(entry.key) + age),
          entry.value);
      return true;
    });
  for (const auto& [key, value] : postponed) after.put(key, value);
  if (!postponed.empty()) image.values = after.pages();
}

bool repair_generations(table::Table& table, Partition partition, base::Duration now,
                        bool lacks_clock) {
  const table::Table before = table;
  std::set<GenerationId> orphans;
  before.scan(prefix_of(Space::CompactReply, partition), {}, [&](table::Table::Entry reply) {
    orphans.insert(CompactReply::generation_of(reply.value));
    return true;
  });
  const bool has_replies = !orphans.empty();
  before.scan(prefix_of(Space::ReplyGeneration, partition), {}, [&](table::Table::Entry entry) {
    auto generation = cluster::decode_stored<ReplyGeneration>(entry.value);
    generation.sweep_from.clear();  // A lost step may have been a part of the sweep.
    if (!lacks_clock && orphans.erase(generation_in(entry.key)) > 0)
      table.put(entry.key, cluster::encode(generation));
    else
      table.put(entry.key, std::nullopt);
    return true;
  });
  for (const GenerationId id : orphans) {
    // New calls may still join this generation, so it is not closed before its end.
    const std::chrono::seconds ahead(static_cast<std::int32_t>(id - generation_ending_at(now)));
    const base::Duration end = std::chrono::floor<std::chrono::seconds>(now) + ahead;
    table.put(generation_key(partition, id, end), cluster::encode(ReplyGeneration{}));
  }
  return has_replies;
}

}  // namespace ovid::entities
