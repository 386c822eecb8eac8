#include "core/record/segment_reader.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "core/record/codec.hpp"

namespace ovid::record {
namespace {

/// Damaged bytes may be any number: an overflow must do no harm.
std::int64_t sum(std::int64_t a, std::uint64_t folded_b) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(a) +
                                   static_cast<std::uint64_t>(unfolded(folded_b)));
}

Inputs take_inputs(Input& from) {
  Inputs inputs;
  inputs.command = from.text();
  inputs.scenario = from.text();
  return inputs;
}

std::vector<std::size_t> places_of(const Schema& theirs) {
  std::vector<std::size_t> places;
  for (const Kind& kind : theirs)
    places.push_back(static_cast<std::size_t>(std::find(schema().begin(), schema().end(), kind) -
                                              schema().begin()));
  return places;
}

}  // namespace

SegmentReader::SegmentReader(const Segment& segment)
    : rest_(segment.entries), is_cut_(segment.is_cut), schema_(&schema()) {
  if (!segment.schema.starts_with(encoded_schema())) {
    own_ = decode_schema(segment.schema);
    damaged_ = !own_;
    if (own_) schema_ = &*own_;
  }
  places_ = places_of(*schema_);
  seen_.resize(schema_->size());
  last_ = {0, segment.header.at, segment.header.wall};
}

std::optional<Entry> SegmentReader::next() {
  if (damaged_ || rest_.empty()) return std::nullopt;
  Input from(rest_);
  const std::uint64_t bytes = from.number();
  Input entry(from.bytes(bytes));
  if (!from.ok()) {
    damaged_ = !is_cut_;
    return std::nullopt;
  }
  if (bytes == 0) return std::nullopt;
  auto taken = take_entry(entry);
  damaged_ = !taken || !entry.ok() || !entry.rest().empty();
  if (damaged_) return std::nullopt;
  rest_ = from.rest();
  return taken;
}

observe::Stamp SegmentReader::take_stamp(bool unexpected, Input& from) {
  const std::uint64_t step = from.number();
  std::uint64_t& seq = seen_[kind_];
  std::int64_t wall = sum(last_.wall.time_since_epoch().count(), step);
  ++seq;
  if (unexpected) {
    seq += static_cast<std::uint64_t>(unfolded(from.number()));
    wall = sum(wall, from.number());
  }
  last_ = {seq, base::Time(base::Duration(sum(last_.at.time_since_epoch().count(), step))),
           observe::WallTime(std::chrono::nanoseconds(wall))};
  return last_;
}

std::optional<Entry> SegmentReader::take_entry(Input& from) {
  const std::uint64_t head = from.number();
  if (head / 2 >= schema_->size()) return std::nullopt;
  kind_ = head / 2;
  Entry entry{take_stamp(head % 2 != 0, from), Closed()};
  const std::size_t place = places_[kind_];
  if (place < kEventKinds)
    entry.what = take_event(place, from);
  else if (place == kBroken)
    entry.what = Broken{std::string(from.text())};
  else if (place == kInputs)
    entry.what = take_inputs(from);
  else if (place == kLeftOut)
    entry.what = Missing{std::string(from.text()), 0};
  else if (place == kAgentEvent)
    entry.what = take_agent_event(entry.stamp, from);
  else if (place != kClosed)
    entry.what = take_unknown(from);
  return entry;
}

Unknown SegmentReader::take_unknown(Input& from) const {
  Unknown unknown{kind_name(), {}};
  for (const Field& field : (*schema_)[kind_].fields)
    unknown.fields.emplace_back(field.name, take_as_text(field, from));
  return unknown;
}

}  // namespace ovid::record
