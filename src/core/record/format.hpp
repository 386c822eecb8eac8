#pragma once
// The format of recordings (*.ovr). A recording is one segment after the other. Each segment can be
// read without the others, and says which process of which node it is about, so that recordings
// may be joined by putting one behind the other.
//
//   segment   "OVR" and the version (1), its size in bytes (32 bits, little-endian), its number in
//             the recording of its process (64 bits, little-endian, from 1), header, entries
//   header    node, nodes of the grid, incarnation, begin of the recording, and time on the node's
//             own and on the wall clock before the first entry, as numbers; the schema as a text,
//             which in a service ends with the id and the name of each box
//   entry     bytes that follow, kind * 2 + unexpected, time since the entry before, (if it is
//             unexpected: how far its seq and its wall time are from what was expected,) its fields
//
// Numbers and texts are those of numbers.hpp; what can be negative is folded. Times are in
// nanoseconds. Expected are the next seq of the kind, in this segment, and the same step of both
// clocks. An entry of 0 bytes ends a segment before its size does.
//
// A segment whose number is 0 is not complete: whoever wrote it was ended in that moment.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "core/observe/stamp.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::record {

inline constexpr std::size_t kSizeAt = 4;     ///< where a segment has its size
inline constexpr std::size_t kNumberAt = 8;   ///< and its number
inline constexpr std::size_t kHeaderAt = 16;  ///< and its header
inline constexpr std::string_view kFileEnding = ".ovr";

/// The node of a segment that no node has written: it contains how to do a simulated run again, or
/// the promise that was broken in it.
inline constexpr base::NodeId kNobody{0xffff};

struct Header {
  std::uint64_t number = 1;
  base::NodeId node;
  std::int64_t nodes = 0;         ///< of the grid
  base::Incarnation incarnation;  ///< 0: not known yet
  observe::WallTime began{};      ///< the recording; tells the processes of a node apart
  base::Time at{};
  observe::WallTime wall{};
  bool operator==(const Header&) const = default;
};

/// The beginning of a segment of this size, up to its first entry.
std::string encode(const Header& header, std::string_view schema, std::uint32_t segment_bytes);
/// For a segment that is complete, and was begun with another size.
void set_size(std::string& segment);

/// Views of the file it was read from.
struct Segment {
  Header header;
  std::string_view schema;
  std::string_view entries;
  std::size_t bytes = 0;  ///< in the file; with `is_cut` fewer than it once had
  bool is_cut = false;
};

/// What stands where a segment should begin.
enum class NoSegment {
  Foreign,       ///< something else
  OtherVersion,  ///< a segment of another version of the format
  Incomplete,    ///< a segment without a number, or cut before its first entry
};

/// Whether a file that begins so is meant to be a recording.
bool is_recording(std::string_view bytes);

struct Decoded {
  std::variant<Segment, NoSegment> what;
  std::size_t bytes = 0;  ///< that it takes; more than 0 unless it is foreign or of another version
};
Decoded decode_segment(std::string_view bytes);

}  // namespace ovid::record
