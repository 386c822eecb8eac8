#include "agents/kvs/redis_commands.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "agents/kvs/command.hpp"
#include "agents/kvs/first_level.hpp"
#include "agents/kvs/rules.hpp"
#include "core/agent/callers.hpp"
#include "core/base/numbers.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::agents {
namespace {

using Reach = redis::KeySpec::Reach;

constexpr agent::SlotRange kKeylessSlots{0, 1};
constexpr char kScriptReferenceMark = '\1';
/// By Attempt, and then by the version of the protocol.
constexpr std::array<std::string_view, 6> kVersions{"2", "3", "2f", "3f", "2r", "3r"};
constexpr std::string_view kEnvelopeName = "$1\r\n#\r\n";
constexpr std::string_view kNotOneRequest =
    "-ERR Protocol error: expected one command, or MULTI ... EXEC\r\n";

/// Removes MULTI and EXEC from a transaction. False if the message is none.
bool unwrap_transaction(std::string_view& message) {
  const std::size_t framing = resp::kMulti.size() + resp::kExec.size();
  if (message.size() < framing || message[1] != resp::kMulti[1] ||
      !resp::is_keyword(message.substr(0, resp::kMulti.size()), resp::kMulti) ||
      !resp::is_keyword(message.substr(message.size() - resp::kExec.size()), resp::kExec))
    return false;
  message = message.substr(resp::kMulti.size(), message.size() - framing);
  return true;
}

std::optional<std::string> refusal_of(const redis::Command* command, const resp::Arguments& args,
                                      bool alone, agent::Level level) {
  if (redis::rules_of(level).has_first_commands_only)
    if (auto error = first_level::unknown_command(args)) return error;
  if (command && !alone && command->has(redis::kInternal))
    return resp::error("ERR Command not allowed inside a transaction");
  return redis::check_command(command, args);
}

bool are_unchanged(const std::vector<WatchedKey>& watched, Transaction& transaction) {
  return std::ranges::all_of(watched, [&](const WatchedKey& each) {
    transaction.select(each.database);
    return transaction.is_unchanged(each.key, each.token);
  });
}

/// Overlaps the cache misses of a transaction's lookups, as a group does for a batch of calls.
class KeyPrefetcher {
 public:
  explicit KeyPrefetcher(const KeyTable& table) : table_(table) {}

  void expect(std::string_view key) {
    const std::uint16_t slot = agent::hash_slot(key);
    if (slot != latest_) table_.prefetch(latest_.value_or(slot), slot);
    latest_ = slot;
  }

 private:
  const KeyTable& table_;
  std::optional<std::uint16_t> latest_;
};

/// Each shard has drawn one of its keys, or null.
std::string merge_random_keys(const std::vector<std::string>& replies) {
  std::vector<std::string_view> keys;
  std::uint64_t choice = 0;
  for (const std::string& reply : replies) {
    if (reply.starts_with('-')) return reply;
    if (reply.starts_with('$') && reply != resp::kNull) keys.push_back(reply);
    choice = base::fnv1a(std::to_string(choice) + reply);
  }
  return keys.empty() ? replies.front() : std::string(keys[(choice >> 32) % keys.size()]);
}

}  // namespace

std::string script_reference(std::size_t position) {
  return kScriptReferenceMark + std::to_string(position);
}

Envelope take_envelope(std::string_view& message, agent::Level level) {
  if (!message.substr(message.find('\n') + 1).starts_with(kEnvelopeName)) return {};
  std::string_view rest = message;
  resp::Arguments fields;
  if (!resp::take_command(rest, fields) || fields.size() % 3 != 0) return {};
  const auto database_at = [&](std::size_t index) {
    return base::read_integer<Database>(fields[index], 0, kHiddenDatabase);
  };
  const auto selected = database_at(1);
  if (!selected) return {};
  Envelope envelope{*selected, fields[2] == "3"};
  if (const auto version = std::ranges::find(kVersions, fields[2]) - kVersions.begin();
      redis::rules_of(level).reads_attempts && version < std::ssize(kVersions))
    envelope = {*selected, version % 2 == 1, {}, static_cast<Attempt>(version / 2)};
  for (std::size_t i = 3; i < fields.size(); i += 3) {
    const auto database = database_at(i);
    const auto token = base::numbers::whole<std::uint64_t>(fields[i + 2]);
    if (!database || !token) return {};
    envelope.watched.push_back({*database, std::string(fields[i + 1]), *token});
  }
  message = rest;
  return envelope;
}

std::string encode_envelope(const Envelope& envelope) {
  if (envelope.database == 0 && !envelope.resp3 && envelope.watched.empty() &&
      envelope.attempt == Attempt::None)
    return {};
  std::string text = resp::header('*', 3 + 3 * envelope.watched.size()).append(kEnvelopeName);
  resp::append_bulk(text, std::to_string(envelope.database));
  resp::append_bulk(text,
                    kVersions.at(2 * static_cast<std::size_t>(envelope.attempt) + envelope.resp3));
  for (const WatchedKey& each : envelope.watched) {
    resp::append_bulk(text, std::to_string(each.database));
    resp::append_bulk(text, each.key);
    resp::append_bulk(text, std::to_string(each.token));
  }
  return text;
}

std::optional<StoreStatistics> parse_statistics(std::string_view reply) {
  if (!resp::take_header(reply, '*')) return std::nullopt;
  bool is_complete = true;
  const auto next = [&] {
    const auto number = resp::take_header(reply, ':');
    is_complete &= number.has_value();
    return number.value_or(0);
  };
  StoreStatistics all;
  std::set<std::uint64_t> shards;  // one shard answers for each of its ranges of slots
  while (is_complete && !reply.empty()) {
    const bool is_new = shards.insert(next()).second;
    for (std::uint64_t* const sum : {&all.used_bytes, &all.capacity, &all.expired_keys})
      if (const std::uint64_t number = next(); is_new) *sum += number;
    for (StoreStatistics::Counts& counts : all.databases) {
      counts.keys += next();
      counts.expires += next();
    }
  }
  return is_complete ? std::optional(all) : std::nullopt;
}

agent::Scope redis_scope(std::string_view message, agent::Level level) {
  const redis::Rules rules = redis::rules_of(level);
  const Envelope envelope = rules.reads_envelopes ? take_envelope(message) : Envelope{};
  const bool is_transaction = unwrap_transaction(message);
  const bool may_split = !is_transaction && envelope.watched.empty();
  std::optional<agent::SlotRange> slots;
  for (const WatchedKey& each : envelope.watched) redis::include_key(slots, each.key);
  bool read_only = true;
  for (resp::Arguments args; resp::take_command(message, args);) {
    const redis::Command* const command = redis::find_command(args[0], level);
    if (!command || !command->accepts(args)) break;
    if (rules.has_first_commands_only && first_level::unknown_command(args)) break;
    read_only &= !command->has(redis::kWrite | redis::kLogged);
    if (may_split && command->keys.reach == Reach::Keyspace)
      return {{}, agent::Split::All, read_only};
    if (may_split && command->keys.reach == Reach::Cursor) {
      const auto cursor = redis::parse_cursor(args[1], level).value_or(0);
      return {{KeyTable::slot_of(KeyTable::clamp(cursor))}, agent::Split::First, read_only};
    }
    redis::include_slots(slots, *command, args);
  }
  return {slots.value_or(kKeylessSlots), agent::Split::Never, read_only};
}

std::string execute_redis(std::string_view message, Transaction& transaction) {
  const agent::Level level = transaction.settings().level;
  const redis::Rules rules = redis::rules_of(level);
  const std::string_view whole = message;
  const Envelope envelope = rules.reads_envelopes ? take_envelope(message, level) : Envelope{};
  const bool alone = !unwrap_transaction(message);
  resp::Arguments args;
  const redis::Command* command = nullptr;
  std::size_t commands = 0;
  redis::Flags flags = 0;
  KeyPrefetcher prefetcher(transaction.keyspace().table(envelope.database));
  for (std::string_view left = message; !left.empty() || (alone && commands == 0); ++commands) {
    if (!resp::take_command(left, args) || (alone && !left.empty()))
      return std::string(kNotOneRequest);
    command = redis::find_command(args[0], level);
    if (auto error = refusal_of(command, args, alone, level)) return *std::move(error);
    flags |= command->flags;
    if (!alone && command->has(redis::kLookup)) prefetcher.expect(args[1]);
  }
  if ((flags & (redis::kWrite | redis::kLogged)) == 0) transaction.set_read_only();
  if (alone && (flags & redis::kNoUndo) != 0) transaction.disable_rollback();
  if ((flags & redis::kMayPublish) != 0 && !transaction.settings().owns_all_slots &&
      redis_scope(whole, level).slots != kKeylessSlots)
    transaction.forbid_publishing();
  transaction.set_resp3(envelope.resp3);
  transaction.set_attempt(envelope.attempt);
  if (!are_unchanged(envelope.watched, transaction)) {
    transaction.reply_null_array();
    return transaction.finish();
  }
  if (!alone) transaction.reply_array(commands);
  std::map<std::string, std::string_view, std::less<>> scripts;  // by their references
  Database database = envelope.database;
  for (std::size_t position = 0; position < commands && !transaction.failed(); ++position) {
    if (!alone && resp::take_command(message, args)) command = redis::find_command(args[0]);
    if (!alone && rules.resolves_script_references && command->name.starts_with("eval")) {
      if (const auto earlier = scripts.find(args[1]); earlier != scripts.end())
        args[1] = earlier->second;
      else
        scripts[script_reference(position)] = args[1];
    }
    transaction.select(database);
    command->run(args, transaction);
    if (command->name == "select") database = transaction.database();
  }
  return transaction.finish();
}

std::string merge_redis(const std::vector<std::string>& replies) {
  if (!replies.empty() && (replies[0].starts_with('$') || replies[0].starts_with('_')))
    return merge_random_keys(replies);
  char type = '+';
  std::size_t sum = 0;
  std::string elements;
  for (std::string_view reply : replies) {
    if (reply == resp::kOk) continue;
    type = reply.starts_with(':') ? ':' : '*';
    const auto count = resp::take_header(reply, type);
    if (!count) return std::string(reply);
    sum += *count;
    if (resp::header_size(sum) + elements.size() + reply.size() > agent::kLargeReplyBytesMax)
      return reply_too_long_error(agent::kLargeReplyBytesMax);
    elements += reply;
  }
  return type == '+' ? std::string(resp::kOk) : resp::header(type, sum) + elements;
}

}  // namespace ovid::agents
