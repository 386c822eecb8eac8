#pragma once

// The replicated state of a store. Snapshots and moves carry it in pieces, which are a stored
// format. The first byte of a piece tells what it is:
//
//   %x00, %x81-91   a page of keys (key_page.hpp) of database 0, or of table 1 to 17
//   %x03            table type clock deadline entries bytes key: a collection, whose pages follow
//   %x02            a page of that collection (core/table/sequence.hpp)
//   %x01            elapsed-ms unix-ms draws expired-keys: in snapshots only
//   %x04            keys: how many clients' keys there are, from kLabeledLevel on
//
// `table`, `type` and `clock` (0 without a deadline, or 1 + Clock) are bytes, and the other numbers
// have 64 bits, little-endian. All keys come before the collections. The count precedes and
// follows them, so that a salvage can tell how many are missing. From kPackedLevel on, only
// the collections that are not packed have pieces of their own.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "agents/kvs/key_table.hpp"
#include "core/base/piece_stream.hpp"

namespace ovid::agents {

using Database = std::uint8_t;
inline constexpr Database kDatabases = 16;
/// For the gateways' own keys. No command can name it.
inline constexpr Database kHiddenDatabase = 16;
/// Has a string for each watched key, with a database byte and a 64-bit token for each database in
/// which it is watched. A change of the key removes that token.
inline constexpr Database kWatchTable = 17;
inline constexpr std::size_t kWatchEntryBytes = 9;

/// What a piece is.
struct PieceHeader {
  enum class Kind : std::uint8_t { Text, Keys, Collection, CollectionPage, Progress, Count };
  /// Throws std::runtime_error if the piece is malformed.
  explicit PieceHeader(std::string_view piece);

  Kind kind = Kind::Text;
  Database table = 0;       ///< of Keys and Collection
  std::uint64_t count = 0;  ///< of Count
};

/// Says which of the later additions to the format are written. All of them are always read.
struct PieceFormat {
  bool has_count = false;
  bool is_packed = false;
};

/// Reorders the pieces of an export, because a key that expires during an import can end only the
/// watches that have arrived before it.
void put_watches_first(std::span<base::Bytes> pieces);

class Keyspace {
 public:
  KeyTable& table(Database database) {
    used_tables_ |= 1U << database;
    return tables_.at(database);
  }
  const KeyTable& table(Database database) const { return tables_.at(database); }
  /// What counts towards the capacity: all but the watches.
  std::size_t bytes() const;
  void swap(Database one, Database other, agent::SlotRange slots);
  void drop(agent::SlotRange slots);

  void advance(agent::StepTime to);
  /// In milliseconds from `time`. nullopt if no key has a deadline.
  std::optional<std::int64_t> until_first_deadline() const;

  /// Of the databases that clients can select, and including the keys that have expired.
  std::uint64_t count(agent::SlotRange slots) const;

  /// Yields the keys as they are now. The call takes a time that grows only with the slots.
  base::PieceStream stream(agent::SlotRange slots, PieceFormat format = {}) const;
  /// Yields what a snapshot has besides the keys.
  base::PieceStream stream_progress() const;
  base::Rope share(agent::SlotRange slots, PieceFormat format = {}) const {
    return stream(slots, format).take_all();
  }
  /// False for the text that NumberedStore adds to the pieces.
  static bool is_piece(std::string_view piece) {
    return !piece.empty() && (piece[0] < '0' || piece[0] > '9');
  }
  /// Adds the keys of a piece; a collection appears with its last page. Throws std::runtime_error
  /// if the piece is malformed.
  void load(std::string_view piece, const KeyTable::Rebase& rebase);
  /// Loads a piece of this store's own snapshot.
  void restore(std::string_view piece);
  /// Pieces are missing here, so the next pages may be those of another collection.
  void skip_gap() { incoming_.reset(); }

  /// The latest that a logged step has seen. Keys with earlier deadlines have expired.
  StoreTime time;
  std::uint64_t seed = 0;   ///< the agent's incarnation, which differs between shards
  std::uint64_t draws = 0;  ///< of random numbers
  std::uint64_t expired_keys = 0;

 private:
  /// A collection that is being loaded.
  struct Incoming {
    Database database = 0;
    std::string key{};
    RetainedValue value{};
    std::size_t entries = 0;  // once it is complete
    std::size_t bytes = 0;
  };

  void load_header(std::string_view piece, const KeyTable::Rebase& rebase);

  std::array<KeyTable, kWatchTable + 1> tables_;
  std::uint32_t used_tables_ = 0;  // a bit for each; the others are empty
  std::optional<Incoming> incoming_;
};

}  // namespace ovid::agents
