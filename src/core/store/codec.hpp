#pragma once
// The bytes of a segment, all numbers little-endian. A segment begins with a header that names the
// store it belongs to; values follow, each with a header of its own and filled up with zeros to a
// multiple of 4 bytes.
//
// Checksums are XXH3 (64 bits; of a value's contents 32 of them). That of a value's header covers
// the segment's number and salt, the header's place in the segment, and the checksum of the value
// before it. So a valid header says that everything before it has been there, whatever can be read
// there now.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/store/identity.hpp"

namespace ovid::store {

/// Version 2 has the same bytes as version 1, and requires a mark (mark.hpp) beside it.
inline constexpr std::uint32_t kVersion = 2;
inline constexpr std::size_t kValueHeaderBytes = 32;
/// Values begin at multiples of this.
inline constexpr std::size_t kValueStep = 4;
inline constexpr std::size_t kValueBytesMax = (std::size_t{1} << 28) - 1;

/// A place in the log: after a value and the transaction that it belongs to.
struct Place {
  std::uint64_t transaction = 0;  ///< they are counted from 1
  std::uint64_t checksum = 0;     ///< of the value's header
  bool operator==(const Place&) const = default;
};

struct SegmentHeader {
  Identity identity{};
  std::uint64_t segment = 0;  ///< they are counted from 1
  std::uint64_t needed = 0;   ///< the first segment with live values when this one began
  std::uint64_t salt = 0;
  Place before{};  ///< end of the segment before
  /// When the file got its name, the transactions up to this one were on the disk.
  std::uint64_t complete = 0;
  std::uint64_t number = 0;  ///< the largest number of a value before this segment
  bool operator==(const SegmentHeader&) const = default;
};

/// Always the same number of bytes for the same identity, a multiple of 8. (Tests pretend to be
/// another version.)
std::string encode(const SegmentHeader& header, std::uint32_t version = kVersion);
std::size_t encoded_bytes(const SegmentHeader& header);

/// What is wrong with the beginning of a segment.
enum class BadSegment {
  Damaged,
  OtherVersion,  ///< the header is as another version of Ovid has written it
};
std::variant<SegmentHeader, BadSegment> decode_segment(std::string_view file);
/// Of a file whose header is intact.
std::uint32_t version_of(std::string_view file);
/// The salt in a header that may be damaged.
std::uint64_t salt_in(std::string_view file);

enum class Kind : std::uint8_t {
  Append = 1,
  Checkpoint = 2,
  /// No value: the last thing in a segment once the next one is on the disk.
  Closed = 3,
};

/// The part of a number that a value's header has room for.
constexpr std::uint32_t low_half(std::uint64_t number) {
  return static_cast<std::uint32_t>(number);
}

struct ValueHeader {
  std::uint32_t before = 0;       ///< low half of the checksum of the header before this one
  std::uint32_t contents = 0;     ///< checksum of the value
  std::uint32_t transaction = 0;  ///< low half
  std::uint64_t number = 0;  ///< the same in all segments to which the value is moved; below 2^48
  std::uint32_t bytes = 0;   ///< at most kValueBytesMax
  AgentNumber agent{};
  Kind kind = Kind::Append;
  bool last = false;  ///< of its transaction
  bool operator==(const ValueHeader&) const = default;
};

/// Where a value's header is: checksums depend on it.
struct Position {
  std::uint64_t segment = 0;
  std::uint64_t salt = 0;
  std::uint64_t offset = 0;  ///< in the segment's file
};

/// Bytes that a value takes in a segment.
constexpr std::uint64_t bytes_on_disk(std::uint64_t value_bytes) {
  return kValueHeaderBytes + (value_bytes + kValueStep - 1) / kValueStep * kValueStep;
}

std::uint32_t checksum_of(std::string_view value);
/// Writes kValueHeaderBytes at `to`. Returns the checksum.
std::uint64_t encode(const ValueHeader& header, const Position& position, char* to);
/// The mark Kind::Closed behind the last value, which ends at this place.
std::string encode_closed(const Place& last, const Position& position);
/// The header that encode() has written there.
ValueHeader encoded_at(const char* from);
/// Reads the header at the position. Nothing if no valid one is there.
std::optional<ValueHeader> decode_value(std::string_view file, const Position& position);
/// The checksum in the header at this offset.
std::uint64_t checksum_at(std::string_view file, std::uint64_t offset);

/// "0000000001.log", and "0000000001.new" while the file is not complete. Nothing for other names.
std::string file_name(std::uint64_t segment);
std::string new_file_name(std::uint64_t segment);
std::optional<std::uint64_t> segment_of(std::string_view file_name);
std::optional<std::uint64_t> segment_of_new(std::string_view file_name);

}  // namespace ovid::store
