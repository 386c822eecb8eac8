#include "core/record/format.hpp"

#include <algorithm>

#include "core/base/little_endian.hpp"
#include "core/record/numbers.hpp"

namespace ovid::record {
namespace {

constexpr std::string_view kMagic = "OVR";
constexpr char kVersion = 1;

std::uint64_t number_of(observe::WallTime time) {
  return folded(time.time_since_epoch().count());
}
observe::WallTime wall_time(std::uint64_t number) {
  return observe::WallTime(std::chrono::nanoseconds(unfolded(number)));
}

/// Whether the bytes are the beginning of what every segment begins with.
bool may_begin(std::string_view bytes) {
  const std::size_t common = std::min(bytes.size(), kMagic.size());
  return bytes.substr(0, common) == kMagic.substr(0, common);
}

Header decode_header(Input& from) {
  Header header;
  header.node = {static_cast<std::uint16_t>(from.number())};
  header.nodes = unfolded(from.number());
  header.incarnation = {from.number()};
  header.began = wall_time(from.number());
  header.at = base::Time(base::Duration(unfolded(from.number())));
  header.wall = wall_time(from.number());
  return header;
}

}  // namespace

std::string encode(const Header& header, std::string_view schema, std::uint32_t segment_bytes) {
  std::string bytes(kMagic);
  bytes += kVersion;
  bytes.resize(kHeaderAt);
  base::put(bytes.data() + kSizeAt, segment_bytes);
  base::put(bytes.data() + kNumberAt, header.number);
  append_number(bytes, header.node.value);
  append_number(bytes, folded(header.nodes));
  append_number(bytes, header.incarnation.value);
  append_number(bytes, number_of(header.began));
  append_number(bytes, folded(header.at.time_since_epoch().count()));
  append_number(bytes, number_of(header.wall));
  append_text(bytes, schema);
  return bytes;
}

void set_size(std::string& segment) {
  base::put(segment.data() + kSizeAt, static_cast<std::uint32_t>(segment.size()));
}

bool is_recording(std::string_view bytes) {
  return bytes.starts_with(kMagic);
}

Decoded decode_segment(std::string_view bytes) {
  if (!may_begin(bytes)) return {NoSegment::Foreign};
  if (bytes.size() > kMagic.size() && bytes[kMagic.size()] != kVersion)
    return {NoSegment::OtherVersion};
  if (bytes.size() < kHeaderAt) return {NoSegment::Incomplete, bytes.size()};
  const std::size_t size = base::get<std::uint32_t>(bytes.data() + kSizeAt);
  if (size < kHeaderAt) return {NoSegment::Foreign};
  Segment segment;
  segment.is_cut = size > bytes.size();
  segment.bytes = std::min(size, bytes.size());
  const auto number = base::get<std::uint64_t>(bytes.data() + kNumberAt);
  Input from(bytes.substr(kHeaderAt, segment.bytes - kHeaderAt));
  segment.header = decode_header(from);
  segment.header.number = number;
  segment.schema = from.text();
  segment.entries = from.rest();
  if (number != 0 && from.ok()) return {segment, segment.bytes};
  if (number != 0 && !segment.is_cut) return {NoSegment::Foreign};
  return {NoSegment::Incomplete, segment.bytes};
}

}  // namespace ovid::record
