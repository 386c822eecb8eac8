#include "agents/entities/records.hpp"

#include <utility>

#include "agents/entities/blake2b.hpp"
#include "core/base/check.hpp"
#include "core/base/little_endian.hpp"
#include "core/base/words.hpp"

namespace ovid::entities {
namespace {

static_assert(static_cast<table::Space>(Space::Provisional) + 1 == table::kSpaces,
              "Provisional is the last space of a table; a further one needs a higher kSpaces");

constexpr std::size_t kNumberBytes = 8;
/// With this bit flipped, negative times sort before positive ones.
constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63;
// These are offsets in the value of a CompactReply.
constexpr std::size_t kCompactRequestAt = sizeof(GenerationId);
constexpr std::size_t kCompactStatusAt = kCompactRequestAt + sizeof(std::uint64_t);
constexpr std::size_t kCompactTextAt = kCompactStatusAt + 1;

std::uint64_t number_at(std::string_view key, std::size_t at) {
  base::check(at + kNumberBytes <= key.size(), "a key holds its number");
  std::uint64_t number = 0;
  for (const char byte : key.substr(at, kNumberBytes))
    number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

std::string terminated(std::string_view first, std::string_view second) {
  std::string text(first);
  ((text += '\0') += second) += '\0';
  return text;
}

std::string in_space(Space space, std::string_view key) {
  return table::prefix_of(static_cast<table::Space>(space), table::slot_of(key));
}

}  // namespace

std::string CompactReply::encode() const {
  std::string value(kCompactTextAt, '\0');
  base::put(value.data(), generation);
  base::put(&value[kCompactRequestAt], reply.request);
  value[kCompactStatusAt] = static_cast<char>(reply.status);
  value += reply.text;
  return value;
}

CompactReply CompactReply::decode(std::string_view value) {
  return {
      generation_of(value),
      {base::get<std::uint64_t>(&value[kCompactRequestAt]),
       static_cast<Status>(value[kCompactStatusAt]), std::string(value.substr(kCompactTextAt))}};
}

GenerationId CompactReply::generation_of(std::string_view value) {
  base::check(value.size() >= kCompactTextAt, "a compact reply has its fixed fields");
  return base::get<GenerationId>(value.data());
}

std::string prefix_of(Space space) {
  return {static_cast<char>(space)};
}

std::string prefix_of(Space space, Partition partition) {
  return table::prefix_of(static_cast<table::Space>(space), slot_of(partition));
}

std::string prefix_of(Space space, const EntityId& entity) {
  return prefix_of(space, partition_of(entity.key)) + terminated(entity.type, entity.key);
}

const table::Table::Usage& usage_of(const table::Table& table, Space space) {
  return table.usage(static_cast<table::Space>(space));
}

Tables tables_of(const table::Table& table, const EntityId& entity) {
  return {table.entries(), prefix_of(Space::Entry, entity)};
}

std::string with_sequence(std::string prefix, std::uint64_t sequence) {
  for (int shift = 56; shift >= 0; shift -= 8) prefix += static_cast<char>(sequence >> shift);
  return prefix;
}

std::string outbox_key(Partition partition, std::uint64_t sequence) {
  return with_sequence(prefix_of(Space::Outbox, partition), sequence);
}

std::string tombstone_key(Partition partition, std::uint64_t sequence) {
  return with_sequence(prefix_of(Space::Dropped, partition), sequence);
}

std::string lane_key(Space space, Partition own, Partition other) {
  return prefix_of(space, own) + static_cast<char>(other);
}

std::string timer_key(const EntityId& entity, std::string_view method, std::string_view arguments) {
  std::string key = prefix_of(Space::Timer, entity);
  ((key += method) += '\0') += arguments;
  return key;
}

std::string task_key(const EntityId& entity, std::uint64_t sequence) {
  return with_sequence(prefix_of(Space::TaskIndex, entity), sequence);
}

std::string parked_prefix(const EntityId& entity, Event::Cause cause) {
  return prefix_of(Space::Parked, entity) + static_cast<char>(cause);
}

std::string queue_of(const Message& message) {
  const Event& event = message.event;
  std::string prefix = parked_prefix(event.entity, event.cause);
  if (event.cause == Event::Cause::Send)
    return prefix + terminated(message.from.type, message.from.key);
  if (event.cause == Event::Cause::Timer) return prefix + terminated(event.method, event.arguments);
  return with_sequence(std::move(prefix), message.sequence);
}

std::string waiting_signal_key(const Event& signal, std::uint64_t arrival) {
  return with_sequence(prefix_of(Space::WaitingSignal, signal.entity) + signal.method + '\0',
                       arrival);
}

std::string index_key(Space index, std::string_view key, base::Duration deadline) {
  return with_sequence(in_space(index, key),
                       static_cast<std::uint64_t>(deadline.count()) ^ kSignBit)
      .append(key.substr(table::kPrefixBytes));
}

std::string compact_reply_key(std::string_view reply_key) {
  return in_space(Space::CompactReply, reply_key) +
         blake2b_128(reply_key.substr(table::kPrefixBytes));
}

std::string generation_key(Partition partition, GenerationId id, base::Duration deadline) {
  return index_key(Space::ReplyGeneration,
                   with_sequence(prefix_of(Space::ReplyGeneration, partition), id), deadline);
}

std::uint64_t sequence_in(std::string_view key) {
  return number_at(key, without_sequence(key).size());
}

std::string_view without_sequence(std::string_view key) {
  base::check(key.size() >= table::kPrefixBytes + kNumberBytes, "a key ends with its sequence");
  return key.substr(0, key.size() - kNumberBytes);
}

EntityId entity_in(std::string_view key) {
  const auto [type, rest] = base::halves_of(key.substr(table::kPrefixBytes), '\0');
  return {std::string(type), std::string(base::halves_of(rest, '\0').first)};
}

Event timer_in(std::string_view key) {
  EntityId entity = entity_in(key);
  key.remove_prefix(prefix_of(Space::Timer, entity).size());
  const auto [method, arguments] = base::halves_of(key, '\0');
  return {Event::Cause::Timer, std::move(entity), std::string(method), std::string(arguments)};
}

base::Duration deadline_in(std::string_view index_key) {
  return base::Duration(
      static_cast<base::Duration::rep>(number_at(index_key, table::kPrefixBytes) ^ kSignBit));
}

GenerationId generation_in(std::string_view key) {
  return static_cast<GenerationId>(sequence_in(key));
}

std::string indexed_key(Space space, std::string_view index_key) {
  return in_space(space, index_key).append(index_key.substr(table::kPrefixBytes + kNumberBytes));
}

}  // namespace ovid::entities
