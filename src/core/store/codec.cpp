#include "core/store/codec.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

// The functions themselves, not a library: a node starts without loading one more.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "core/base/check.hpp"
#include "core/base/little_endian.hpp"

namespace ovid::store {

namespace {

using base::get;
using base::put;

// What every version has at the beginning of a segment: magic, version, bytes of the header, and
// the checksum of everything in the header behind this beginning and of the version.
constexpr std::string_view kMagic = "OVIDLOG\n";
constexpr std::size_t kVersionAt = kMagic.size();
constexpr std::size_t kBytesAt = kVersionAt + 4;
constexpr std::size_t kChecksumAt = kBytesAt + 4;
constexpr std::size_t kBeginningBytes = kChecksumAt + 8;

// The fields of version 1 that are followed by both texts of the identity.
constexpr std::size_t kFieldsBytes = 7 * 8 + 4 + 3 * 2;

constexpr std::size_t kTextBytesMax = 0xffff;

// Two numbers of a value's header contain a second one: its kind and whether it is the last are
// above its bytes, its agent is above its number.
constexpr int kKindAt = 28;
constexpr int kLastAt = 31;
constexpr int kAgentAt = 48;

constexpr std::uint64_t filled_up(std::uint64_t bytes) {
  return (bytes + 7) / 8 * 8;
}

std::uint64_t hash(std::string_view bytes, std::uint64_t seed = 0) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

/// Writes numbers one after the other.
class Writer {
 public:
  explicit Writer(char* to) : to_(to) {}
  template <typename T>
  void operator()(T value) {
    put(to_, value);
    to_ += sizeof value;
  }

 private:
  char* to_;
};

/// Reads numbers one after the other. The caller has checked that they are there.
class Reader {
 public:
  explicit Reader(const char* from) : from_(from) {}
  template <typename T>
  void operator()(T& value) {
    value = get<T>(from_);
    from_ += sizeof value;
  }

 private:
  const char* from_;
};

/// The numbers of a segment's header, in their order on the disk.
template <typename Header, typename F>
void for_each_field(Header& header, F&& f) {
  f(header.segment);
  f(header.needed);
  f(header.salt);
  f(header.before.transaction);
  f(header.before.checksum);
  f(header.complete);
  f(header.number);
  f(header.identity.nodes);
  f(header.identity.node);
}

std::uint64_t header_checksum(std::string_view header) {
  return hash(header.substr(kBeginningBytes), get<std::uint64_t>(header.data() + kVersionAt));
}

std::uint64_t checksum_of_header(const char* header, const Position& position) {
  std::array<char, kValueHeaderBytes + 8> covered;
  std::copy_n(header + 8, kValueHeaderBytes - 8, covered.data());
  put(covered.data() + kValueHeaderBytes - 8, position.segment);
  put(covered.data() + kValueHeaderBytes, position.offset);
  return hash({covered.data(), covered.size()}, position.salt);
}

std::string name_of(std::uint64_t segment, std::string_view ending) {
  constexpr std::size_t kDigits = 10;
  const std::string digits = std::to_string(segment);
  std::string name(digits.size() < kDigits ? kDigits - digits.size() : 0, '0');
  return name.append(digits).append(ending);
}

std::optional<std::uint64_t> number_in(std::string_view name, std::string_view ending) {
  std::uint64_t segment = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), segment);
  if (error != std::errc{} || segment == 0 || name_of(segment, ending) != name) return {};
  return segment;
}

}  // namespace

std::size_t encoded_bytes(const SegmentHeader& header) {
  const Identity& identity = header.identity;
  return filled_up(kBeginningBytes + kFieldsBytes + identity.grid.size() + identity.agents.size());
}

std::string encode(const SegmentHeader& header, std::uint32_t version) {
  const Identity& identity = header.identity;
  base::check(identity.grid.size() <= kTextBytesMax && identity.agents.size() <= kTextBytesMax,
              "the names in a store's identity are short");
  std::string bytes(encoded_bytes(header), '\0');
  kMagic.copy(bytes.data(), kMagic.size());
  put(bytes.data() + kVersionAt, version);
  put(bytes.data() + kBytesAt, static_cast<std::uint32_t>(bytes.size()));
  Writer write(bytes.data() + kBeginningBytes);
  for_each_field(header, write);
  write(static_cast<std::uint16_t>(identity.grid.size()));
  write(static_cast<std::uint16_t>(identity.agents.size()));
  char* const texts = bytes.data() + kBeginningBytes + kFieldsBytes;
  identity.grid.copy(texts, identity.grid.size());
  identity.agents.copy(texts + identity.grid.size(), identity.agents.size());
  put(bytes.data() + kChecksumAt, header_checksum(bytes));
  return bytes;
}

std::variant<SegmentHeader, BadSegment> decode_segment(std::string_view file) {
  if (file.size() < kBeginningBytes || !file.starts_with(kMagic)) return BadSegment::Damaged;
  const auto bytes = get<std::uint32_t>(file.data() + kBytesAt);
  if (bytes < kBeginningBytes || bytes > file.size()) return BadSegment::Damaged;
  file = file.substr(0, bytes);
  if (get<std::uint64_t>(file.data() + kChecksumAt) != header_checksum(file))
    return BadSegment::Damaged;
  if (version_of(file) < 1 || version_of(file) > kVersion) return BadSegment::OtherVersion;
  if (bytes < kBeginningBytes + kFieldsBytes) return BadSegment::Damaged;
  SegmentHeader header;
  std::uint16_t grid_bytes = 0;
  std::uint16_t agents_bytes = 0;
  Reader read(file.data() + kBeginningBytes);
  for_each_field(header, read);
  read(grid_bytes);
  read(agents_bytes);
  const std::string_view texts = file.substr(kBeginningBytes + kFieldsBytes);
  if (texts.size() < std::size_t{grid_bytes} + agents_bytes) return BadSegment::Damaged;
  header.identity.grid = texts.substr(0, grid_bytes);
  header.identity.agents = texts.substr(grid_bytes, agents_bytes);
  if (encoded_bytes(header) != bytes) return BadSegment::Damaged;
  return header;
}

std::uint32_t version_of(std::string_view file) {
  return get<std::uint32_t>(file.data() + kVersionAt);
}

std::uint64_t salt_in(std::string_view file) {
  constexpr std::size_t kSaltAt = kBeginningBytes + 2 * 8;
  return file.size() < kSaltAt + 8 ? 0 : get<std::uint64_t>(file.data() + kSaltAt);
}

std::uint32_t checksum_of(std::string_view value) {
  return low_half(hash(value));
}

std::uint64_t encode(const ValueHeader& header, const Position& position, char* to) {
  const auto kind = static_cast<std::uint32_t>(header.kind);
  Writer write(to + 8);
  write(header.before);
  write(header.contents);
  write(header.transaction);
  write(header.bytes | kind << kKindAt | std::uint32_t{header.last} << kLastAt);
  write(header.number | std::uint64_t{header.agent.value} << kAgentAt);
  const std::uint64_t checksum = checksum_of_header(to, position);
  put(to, checksum);
  return checksum;
}

std::string encode_closed(const Place& last, const Position& position) {
  std::string mark(kValueHeaderBytes, '\0');
  encode({.before = low_half(last.checksum),
          .transaction = low_half(last.transaction + 1),
          .kind = Kind::Closed,
          .last = true},
         position, mark.data());
  return mark;
}

ValueHeader encoded_at(const char* from) {
  ValueHeader header;
  std::uint32_t bytes_and_kind = 0;
  std::uint64_t number_and_agent = 0;
  Reader read(from + 8);
  read(header.before);
  read(header.contents);
  read(header.transaction);
  read(bytes_and_kind);
  read(number_and_agent);
  header.bytes = bytes_and_kind & kValueBytesMax;
  header.kind = static_cast<Kind>(bytes_and_kind >> kKindAt & 7);
  header.last = bytes_and_kind >> kLastAt != 0;
  header.number = number_and_agent & ((std::uint64_t{1} << kAgentAt) - 1);
  header.agent.value = static_cast<std::uint16_t>(number_and_agent >> kAgentAt);
  return header;
}

std::optional<ValueHeader> decode_value(std::string_view file, const Position& position) {
  if (position.offset > file.size() || file.size() - position.offset < kValueHeaderBytes) return {};
  const char* const from = file.data() + position.offset;
  if (get<std::uint64_t>(from) != checksum_of_header(from, position)) return {};
  const ValueHeader header = encoded_at(from);
  if (header.kind < Kind::Append || header.kind > Kind::Closed) return {};
  return header;
}

std::uint64_t checksum_at(std::string_view file, std::uint64_t offset) {
  return get<std::uint64_t>(file.data() + offset);
}

std::string file_name(std::uint64_t segment) {
  return name_of(segment, ".log");
}
std::string new_file_name(std::uint64_t segment) {
  return name_of(segment, ".new");
}

std::optional<std::uint64_t> segment_of(std::string_view file_name) {
  return number_in(file_name, ".log");
}
std::optional<std::uint64_t> segment_of_new(std::string_view file_name) {
  return number_in(file_name, ".new");
}

}  // namespace ovid::store
