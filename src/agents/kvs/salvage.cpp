#include "agents/kvs/salvage.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "agents/kvs/keyspace.hpp"
#include "agents/kvs/redis_commands.hpp"

namespace ovid::agents {
namespace {

using PieceKind = PieceHeader::Kind;

/// Pieces that are rewritten keep their format, since an older program may have to read them.
void note_format(std::string_view piece, PieceFormat& format) {
  const PieceKind kind = PieceHeader(piece).kind;
  format.has_count |= kind == PieceKind::Count;
  if (kind != PieceKind::Keys || format.is_packed) return;
  KeyTable::scan_page(piece, [&](KeyTable::Position, std::string_view, const Value& value) {
    format.is_packed = !value.packed.empty();
    return !format.is_packed;
  });
}

void append_snapshot(const Keyspace& keys, agent::SlotRange slots, PieceFormat format,
                     base::Rope& pieces) {
  base::PieceStream stream = keys.stream(slots, format);
  stream.append(keys.stream_progress());
  while (!stream.empty()) pieces.push_back(stream.take());
}

/// The keys that surround gaps, and those that no gap has touched.
class DamagedKeyspace {
 public:
  explicit DamagedKeyspace(std::span<const base::Rope> runs) {
    for (const base::Rope& run : runs) {
      if (&run != runs.data()) {
        keys_.skip_gap();
        follows_gap_ = true;
      }
      for (const base::Bytes& piece : run) add(piece);
    }
    pass(kAfterAllKeys);
  }

  /// Returns how many keys of clients it has taken.
  std::uint64_t take_missing_keys(const base::Rope& donor_pieces) {
    // The text of a JSON store has keys, which cannot be compared with pieces.
    if (std::ranges::any_of(texts_, [](auto& text) { return !text.view().starts_with("1:0,"); }))
      return 0;
    Keyspace donor;
    for (const base::Bytes& piece : donor_pieces)
      if (Keyspace::is_piece(piece.view())) donor.restore(piece.view());
    const std::uint64_t before = keys_.count({});
    for (Database table = 0; table <= kWatchTable; ++table)
      donor.table(table).scan(
          {}, 0, [&](KeyTable::Position position, std::string_view key, const Value& value) {
            if (!keys_.table(table).find(key) &&
                (is_in_gap({table, position}) || collections_.contains({table, std::string(key)})))
              keys_.table(table).assign(key, value);
            return true;
          });
    keys_.draws = std::max(keys_.draws, donor.draws);
    return keys_.count({}) - before;
  }

  void finish(agent::SlotRange slots, MendedPieces& result) const {
    result.pieces = texts_;
    append_snapshot(keys_, slots, format_, result.pieces);
    result.slots = slots_;
    result.is_dropped_exact = count_ || gaps_.empty();
    if (count_) {
      result.dropped = *count_ - std::min(*count_, keys_.count(slots));
      return;
    }
    for (const auto& [table, key] : collections_)
      if (table < kDatabases && !keys_.table(table).find(key)) ++result.dropped;
  }

 private:
  /// Pages of keys are in this order.
  using Place = std::pair<Database, KeyTable::Position>;
  static constexpr Place kAfterAllKeys{kWatchTable + 1, 0};

  void add(const base::Bytes& piece) {
    const PieceHeader header(piece.view());
    note_format(piece.view(), format_);
    if (header.kind == PieceKind::Text) return texts_.push_back(piece);
    if (header.kind == PieceKind::Keys) return add_keys(header.table, piece.view());
    if (header.kind == PieceKind::Count) count_ = header.count;
    if (header.kind == PieceKind::Collection || header.kind == PieceKind::CollectionPage)
      pass(kAfterAllKeys);
    keys_.restore(piece.view());
  }

  /// One by one, because the pages of two attempts at an import may overlap.
  void add_keys(Database table, std::string_view page) {
    KeyTable::scan_page(page, [&](KeyTable::Position at, std::string_view key, const Value& value) {
      pass({table, at});
      const std::uint16_t slot = KeyTable::slot_of(at);
      slots_ = {slots_.end == 0 ? slot : std::min(slots_.first, slot),
                std::max(slots_.end, static_cast<std::uint16_t>(slot + 1))};
      if (!value.is_collection() || !value.packed.empty())
        keys_.table(table).assign(key, value);
      else
        collections_.emplace(table, key);
      return true;
    });
  }

  void pass(Place place) {
    if (std::exchange(follows_gap_, false) && last_ != kAfterAllKeys)
      gaps_.emplace_back(last_, place);
    last_ = place;
  }

  bool is_in_gap(Place place) const {
    return std::ranges::any_of(
        gaps_, [&](const auto& gap) { return gap.first <= place && place <= gap.second; });
  }

  Keyspace keys_;
  base::Rope texts_;                                        // of NumberedStore
  std::set<std::pair<Database, std::string>> collections_;  // Those that key pages list.
  std::vector<std::pair<Place, Place>> gaps_;
  std::optional<std::uint64_t> count_;
  PieceFormat format_;
  agent::SlotRange slots_{0, 0};
  Place last_{};
  bool follows_gap_ = false;
};

bool has_unix_deadline_before(const base::Bytes& piece, std::int64_t ms) {
  bool found = false;
  if (PieceHeader(piece.view()).kind == PieceKind::Keys)
    KeyTable::scan_page(
        piece.view(), [&](KeyTable::Position, std::string_view, const Value& value) {
          found = value.deadline && value.deadline->clock == Clock::Unix && value.deadline->ms < ms;
          return !found;
        });
  return found;
}

/// Releases the pieces one by one, so that the data is in memory only once.
base::Rope without_unix_deadlines_before(base::Rope pieces, std::int64_t ms) {
  Keyspace keys;
  base::Rope kept;
  PieceFormat format;
  for (base::Bytes& each : pieces) {
    const base::Bytes piece = std::exchange(each, {});
    const PieceKind kind = PieceHeader(piece.view()).kind;
    note_format(piece.view(), format);
    kind == PieceKind::Text ? kept.push_back(piece) : keys.restore(piece.view());
  }
  for (Database database = 0; database < kDatabases; ++database)
    for (KeyTable& table = keys.table(database);
         table.first_deadline(Clock::Unix).value_or(Deadline{.ms = ms}).ms < ms;
         ++keys.expired_keys)
      table.assign(table.first_to_expire(Clock::Unix), nullptr);
  append_snapshot(keys, {}, format, kept);
  return kept;
}

}  // namespace

MendedPieces mend_pieces(std::span<const base::Rope> runs, std::span<const base::Rope> donors,
                         agent::SlotRange slots) {
  DamagedKeyspace keys(runs);
  MendedPieces result;
  for (const base::Rope& donor : donors) result.donated.push_back(keys.take_missing_keys(donor));
  keys.finish(slots, result);
  return result;
}

base::Rope shift_deadlines(const base::Rope& pieces, agent::SlotRange slots, std::int64_t ms) {
  Keyspace keys;
  PieceFormat format;
  for (const base::Bytes& piece : pieces) {
    if (!Keyspace::is_piece(piece.view())) continue;
    note_format(piece.view(), format);
    keys.load(piece.view(), [ms](Deadline deadline) {
      if (deadline.clock == Clock::Elapsed) deadline.ms = saturated_sum(deadline.ms, ms);
      return deadline;
    });
  }
  base::Rope shifted;
  append_snapshot(keys, slots, {.is_packed = format.is_packed}, shifted);
  return shifted;
}

std::vector<std::string> stream_keys(const base::Rope& pieces) {
  std::vector<std::string> keys;
  for (const base::Bytes& piece : pieces) {
    const PieceHeader header(piece.view());
    if (header.kind != PieceKind::Keys || header.table >= kDatabases) continue;
    KeyTable::scan_page(piece.view(),
                        [&](KeyTable::Position, std::string_view key, const Value& value) {
                          if (value.type == ValueType::Stream) keys.emplace_back(key);
                          return true;
                        });
  }
  return keys;
}

bool misses_consumer_state(std::string_view message, std::string_view reply) {
  constexpr std::size_t kWordsBeforeIds = 3;
  take_envelope(message);
  resp::Arguments args;
  if (!resp::take_command(message, args)) return false;
  if (reply.starts_with("-NOGROUP ")) return true;
  if (resp::is_keyword(args[0], "multi"))
    return reply.find("\r\n-NOGROUP ") != std::string_view::npos;
  const auto acknowledged = resp::take_header(reply, ':');
  return resp::is_keyword(args[0], "xack") && acknowledged &&
         kWordsBeforeIds + *acknowledged < args.size();
}

void remove_client_state(base::Rope& pieces) {
  base::Rope kept;
  Database table = 0;
  for (base::Bytes& piece : pieces) {
    const PieceHeader header(piece.view());
    if (header.kind != PieceKind::CollectionPage) table = header.table;
    if (table < kDatabases) kept.push_back(std::move(piece));
  }
  pieces = std::move(kept);
}

void reset_unix_time(base::Rope& pieces, base::Duration reached) {
  std::int64_t ms = reached / std::chrono::milliseconds(1);
  base::Rope kept;
  for (base::Bytes& piece : pieces) {
    if (PieceHeader(piece.view()).kind != PieceKind::Progress) {
      kept.push_back(std::move(piece));
      continue;
    }
    Keyspace progress;
    progress.restore(piece.view());
    ms = std::max(ms, std::exchange(progress.time.unix_ms, 0));
    append_snapshot(progress, {}, {}, kept);
  }
  const bool has_expired = std::ranges::any_of(
      kept, [ms](const base::Bytes& piece) { return has_unix_deadline_before(piece, ms); });
  pieces = has_expired ? without_unix_deadlines_before(std::move(kept), ms) : std::move(kept);
}

}  // namespace ovid::agents
