#include "agents/kvs/keyspace.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <deque>
#include <initializer_list>
#include <stdexcept>
#include <utility>

#include "agents/kvs/key_slot.hpp"
#include "core/base/little_endian.hpp"

namespace ovid::agents {
namespace {

constexpr char kProgressTag = '\1';
constexpr char kCollectionTag = '\3';
constexpr char kCountTag = '\4';
constexpr unsigned kTableTag = 0x80;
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

/// The extent is that of the whole collection, of which an unfinished import has only a part.
base::Bytes collection_header(Database database, std::string_view key, const Value& value,
                              Sequence::Extent extent) {
  const int clock = value.deadline ? 1 + static_cast<int>(value.deadline->clock) : 0;
  std::string header{kCollectionTag, static_cast<char>(database), static_cast<char>(value.type),
                     static_cast<char>(clock)};
  append_numbers(header, value.deadline.value_or(Deadline{}).ms, extent.count, extent.bytes);
  return base::Bytes::of(std::move(header.append(key)));
}

/// Yields the pages of some slots and then their collections. It releases each node as it passes,
/// so that later writes to those keys need no copy.
class SlotReader {
 public:
  explicit SlotReader(bool is_packed) : is_packed_(is_packed) {}

  /// Returns the size of the slot's pieces.
  std::size_t add(Database table, const KeySlot& slot) {
    unread_.push_back({table, slot.root()});
    return slot.usage().piece_bytes + (is_packed_ ? 0 : slot.usage().unpacking_bytes);
  }

  std::optional<base::Bytes> operator()() {
    if (!unread_.empty()) return next_page();
    if (!elements_.empty()) return elements_.take();
    if (collections_.empty() && !deferred_.empty()) list_collections();
    if (collections_.empty()) return std::nullopt;
    auto [header, elements] = take_front(collections_);
    elements_ = elements.stream();
    return std::move(header);
  }

 private:
  struct Subtree {
    Database table;
    KeyNode node;
  };

  template <typename Item>
  static Item take_front(std::deque<Item>& items) {
    Item item = std::move(items.front());
    items.pop_front();
    return item;
  }

  base::Bytes next_page() {
    while (unread_.front().node.is_branch) {
      const auto [table, branch] = take_front(unread_);
      for (std::size_t index = branch.size; index > 0; --index)
        unread_.push_front({table, branch.children()[index - 1]});
    }
    const auto [table, page] = take_front(unread_);
    const bool unpacks = !is_packed_ && !page.visit([](PageEntry, const Value& value) {
      return value.packed.empty();
    });
    if (unpacks || page.large) deferred_.push_back({table, page});
    if (table == 0 && !unpacks) return {page.owned, page.page()};
    std::string copy(1, static_cast<char>(table == 0 ? 0 : kTableTag + table));
    if (!unpacks) return base::Bytes::of(std::move(copy.append(page.entries())));
    page.visit([&](PageEntry entry, Value value) {
      value.packed = {};
      entry.append_to(copy, value);
      return true;
    });
    return base::Bytes::of(std::move(copy));
  }

  void list_collections() {
    const Subtree page = take_front(deferred_);
    page.node.visit([&](PageEntry entry, const Value& value) {
      if (is_packed_ ? !entry.is_large() : !value.is_collection()) return true;
      const Sequence elements = value.elements();
      collections_.emplace_back(
          collection_header(page.table, entry.key(), value, {elements.size(), elements.bytes()}),
          elements);
      return true;
    });
  }

  bool is_packed_;
  std::deque<Subtree> unread_;
  std::deque<Subtree> deferred_;  // The pages that were yielded without their collections.
  std::deque<std::pair<base::Bytes, Sequence>> collections_;  // Those of one such page.
  base::PieceStream elements_;                                // Those of the latest header.
};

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

/// In an export, the watches follow the other keys and precede the collections.
void put_watches_first(std::span<base::Bytes> pieces) {
  const auto is_watch = [](const base::Bytes& piece) {
    return piece.view().starts_with(static_cast<char>(kTableTag + kWatchTable));
  };
  const auto precedes_watches = [&](const base::Bytes& piece) {
    return !is_watch(piece) && !piece.view().starts_with(kCollectionTag) &&
           !piece.view().starts_with(Sequence::kPageTag);
  };
  if (!pieces.empty() && pieces.back().view().starts_with(kCountTag))
    pieces = pieces.first(pieces.size() - 1);
  const auto first = std::partition_point(pieces.begin(), pieces.end(), precedes_watches);
  std::rotate(pieces.begin(), first, std::partition_point(first, pieces.end(), is_watch));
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

base::PieceStream Keyspace::stream(agent::SlotRange slots, PieceFormat format) const {
  base::Rope counts;
  if (format.has_count) {
    std::string piece(1, kCountTag);
    append_numbers(piece, count(slots));
    counts.push_back(base::Bytes::of(std::move(piece)));
  }
  SlotReader reader(format.is_packed);
  std::size_t size = 0;
  for (Database each = 0; each <= kWatchTable; ++each)
    table(each).visit_slots(slots, [&](const KeySlot& slot) { size += reader.add(each, slot); });
  base::PieceStream pieces(counts);
  pieces.append({std::move(reader), size});
  pieces.append(counts);
  return pieces;
}

base::PieceStream Keyspace::stream_progress() const {
  base::PieceStream pieces;
  std::string progress(1, kProgressTag);
  append_numbers(progress, time.elapsed_ms, time.unix_ms, draws, expired_keys);
  if (progress.find_first_not_of('\0', 1) != std::string::npos)
    pieces.append(base::Rope{base::Bytes::of(std::move(progress))});
  if (!incoming_) return pieces;
  pieces.append(
      base::Rope{collection_header(incoming_->database, incoming_->key, incoming_->value.view(),
                                   {incoming_->entries, incoming_->bytes})});
  pieces.append(incoming_->value.sequence.stream());
  return pieces;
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
    // A page that is refused must not stay behind, so that it is refused again.
    Sequence collection = std::exchange(incoming_->value.sequence, {});
    collection.load_page(piece);
    if (collection.size() < incoming_->entries) {
      incoming_->value.sequence = std::move(collection);
      return;
    }
    if (collection.size() == incoming_->entries && collection.bytes() == incoming_->bytes) {
      const ValueType type = incoming_->value.type;
      const std::string small = packed::pack(type, collection);
      if (!small.empty()) packed::validate(type, small);
      const Value value{
          type, {}, small.empty() ? &collection : nullptr, incoming_->value.deadline, small};
      table(incoming_->database).assign(incoming_->key, value);
    }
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
