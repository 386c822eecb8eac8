#include "agents/kvs/keyspace.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <initializer_list>
#include <stdexcept>
#include <utility>

#include "core/base/little_endian.hpp"

namespace ovid::agents {
namespace {

constexpr char kProgressTag = '\1';
constexpr char kCollectionTag = '\3';
constexpr char kCountTag = '\4';
constexpr unsigned kTableTag = 0x80;
constexpr std::size_t kCollectionHeaderBytes = 4 + 3 * 8;
constexpr std::size_t kProgressBytes = 1 + 4 * 8;

std::size_t lowest_bit(std::uint32_t bits) {
  return static_cast<std::size_t>(std::countr_zero(bits));
}

void require_well_formed(bool holds) {
  if (!holds) throw std::runtime_error("malformed piece in a snapshot of kvs");
}

template <typename... Numbers>
void append_numbers(std::string& piece, Numbers... numbers) {
  for (const std::uint64_t number : {static_cast<std::uint64_t>(numbers)...}) {
    piece.append(8, '\0');
    base::put(&piece[piece.size() - 8], number);
  }
}

template <typename Number>
Number number_at(std::string_view piece, std::size_t offset) {
  return static_cast<Number>(base::get<std::uint64_t>(&piece[offset]));
}

void share_collection(Database database, std::string_view key, const Value& value,
                      std::size_t entries, std::size_t bytes, base::Rope& pieces) {
  const int clock = value.deadline ? 1 + static_cast<int>(value.deadline->clock) : 0;
  std::string header{kCollectionTag, static_cast<char>(database), static_cast<char>(value.type),
                     static_cast<char>(clock)};
  append_numbers(header, value.deadline.value_or(Deadline{}).ms, entries, bytes);
  pieces.push_back(base::Bytes::of(std::move(header.append(key))));
  value.collection->share_pages(pieces);
}

}  // namespace

PieceHeader::PieceHeader(std::string_view piece) {
  require_well_formed(!piece.empty());
  if (!Keyspace::is_piece(piece)) return;
  if (piece[0] == kCollectionTag) {
    require_well_formed(piece.size() >= kCollectionHeaderBytes);
    kind = Kind::Collection;
    table = static_cast<Database>(piece[1]);
  } else if (piece[0] == Sequence::kPageTag) {
    kind = Kind::CollectionPage;
  } else if (piece[0] == kProgressTag) {
    kind = Kind::Progress;
  } else if (piece[0] == kCountTag) {
    require_well_formed(piece.size() > sizeof count);
    kind = Kind::Count;
    count = number_at<std::uint64_t>(piece, 1);
  } else {
    const unsigned tag = static_cast<unsigned char>(piece[0]);
    require_well_formed(tag == 0 || (tag > kTableTag && tag <= kTableTag + kWatchTable));
    kind = Kind::Keys;
    table = static_cast<Database>(tag % kTableTag);
  }
}

void put_watches_first(std::span<base::Bytes> pieces) {
  std::stable_partition(pieces.begin(), pieces.end(), [](const base::Bytes& piece) {
    return piece.view().starts_with(static_cast<char>(kTableTag + kWatchTable));
  });
}

std::size_t Keyspace::bytes() const {
  std::size_t sum = 0;
  for (std::uint32_t left = used_tables_ & ~(1U << kWatchTable); left != 0; left &= left - 1)
    sum += tables_[lowest_bit(left)].bytes();
  return sum;
}

void Keyspace::swap(Database one, Database other, agent::SlotRange slots) {
  KeyTable spare;
  table(one).move_slots(slots, spare);
  table(other).move_slots(slots, table(one));
  spare.move_slots(slots, table(other));
}

void Keyspace::drop(agent::SlotRange slots) {
  for (KeyTable& each : tables_) {
    KeyTable dropped;
    each.move_slots(slots, dropped);
  }
  if (incoming_ && slots.contains(agent::hash_slot(incoming_->key))) incoming_.reset();
}

void Keyspace::advance(agent::StepTime to) {
  const auto raise = [](std::int64_t& ms, base::Duration duration) {
    ms =
        std::max<std::int64_t>(ms, std::chrono::floor<std::chrono::milliseconds>(duration).count());
  };
  raise(time.elapsed_ms, to.elapsed);
  raise(time.unix_ms, to.unix_time);
}

std::optional<std::int64_t> Keyspace::until_first_deadline() const {
  std::optional<std::int64_t> least;
  for (std::uint32_t left = used_tables_; left != 0; left &= left - 1)
    for (const Clock clock : {Clock::Elapsed, Clock::Unix})
      if (const auto first = tables_[lowest_bit(left)].first_deadline(clock);
          first && (!least || time.until(*first) < *least))
        least = time.until(*first);
  return least;
}

std::uint64_t Keyspace::count(agent::SlotRange slots) const {
  std::uint64_t keys = 0;
  for (Database database = 0; database < kDatabases; ++database)
    keys += table(database).count(slots).keys;
  return keys;
}

base::Rope Keyspace::share(agent::SlotRange slots, bool with_count) const {
  base::Rope pieces;
  if (with_count) {
    std::string piece(1, kCountTag);
    append_numbers(piece, count(slots));
    pieces.push_back(base::Bytes::of(std::move(piece)));
  }
  for (Database database = 0; database <= kWatchTable; ++database)
    table(database).share_pages(slots, static_cast<char>(database == 0 ? 0 : kTableTag + database),
                                pieces);
  for (Database database = 0; database < kWatchTable; ++database)
    table(database).scan_collections(
        slots, [&](KeyTable::Position, std::string_view key, const Value& value) {
          share_collection(database, key, value, value.collection->size(),
                           value.collection->bytes(), pieces);
          return true;
        });
  if (with_count) pieces.push_back(pieces.front());
  return pieces;
}

void Keyspace::share_progress(base::Rope& pieces) const {
  std::string progress(1, kProgressTag);
  append_numbers(progress, time.elapsed_ms, time.unix_ms, draws, expired_keys);
  if (progress.find_first_not_of('\0', 1) != std::string::npos)
    pieces.push_back(base::Bytes::of(std::move(progress)));
  if (incoming_)
    share_collection(incoming_->database, incoming_->key, incoming_->value.view(),
                     incoming_->entries, incoming_->bytes, pieces);
}

void Keyspace::load_header(std::string_view piece, const KeyTable::Rebase& rebase) {
  const auto database = static_cast<Database>(piece[1]);
  const auto type = static_cast<ValueType>(piece[2]);
  const auto clock = static_cast<std::uint8_t>(piece[3]);
  require_well_formed(database < kWatchTable && type != ValueType::String &&
                      type <= ValueType::Stream && clock <= 2);
  incoming_ = Incoming{database,
                       std::string(piece.substr(kCollectionHeaderBytes)),
                       {type},
                       number_at<std::size_t>(piece, 12),
                       number_at<std::size_t>(piece, 20)};
  if (clock == 0) return;
  const Deadline deadline{static_cast<Clock>(clock - 1), number_at<std::int64_t>(piece, 4)};
  incoming_->value.deadline = rebase ? rebase(deadline) : deadline;
}

/// A snapshot that an earlier release has salvaged may have a collection that does not add up.
void Keyspace::load(std::string_view piece, const KeyTable::Rebase& rebase) {
  const PieceHeader header(piece);
  require_well_formed(header.kind != PieceHeader::Kind::Text);
  if (header.kind == PieceHeader::Kind::Collection) {
    load_header(piece, rebase);
  } else if (header.kind == PieceHeader::Kind::CollectionPage) {
    if (!incoming_) return;
    Sequence& collection = incoming_->value.collection;
    collection.load_page(piece);
    if (collection.size() < incoming_->entries) return;
    if (collection.size() == incoming_->entries && collection.bytes() == incoming_->bytes)
      table(incoming_->database).assign(incoming_->key, incoming_->value.view());
    incoming_.reset();
  } else if (header.kind == PieceHeader::Kind::Keys) {
    table(header.table).load_page(piece, rebase);
  }
}

void Keyspace::restore(std::string_view piece) {
  if (!piece.starts_with(kProgressTag)) return load(piece, {});
  require_well_formed(piece.size() >= kProgressBytes);
  time = {number_at<std::int64_t>(piece, 1), number_at<std::int64_t>(piece, 9)};
  draws = number_at<std::uint64_t>(piece, 17);
  expired_keys = number_at<std::uint64_t>(piece, 25);
}

}  // namespace ovid::agents
