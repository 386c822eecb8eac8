#include "core/store/reading.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "core/base/check.hpp"
#include "core/store/recovery.hpp"

namespace ovid::store {

namespace {

/// What is behind a segment's last complete transaction.
enum class Behind {
  Nothing,  ///< zeros, or the end of the file
  Closed,   ///< the mark that there is a next segment
  Torn,     ///< parts of the next transaction, or bytes that mean nothing
  Damage,   ///< something that was written when the next transaction had been complete
};

/// `reader` has stopped in this file.
Behind behind(std::string_view file, const ValueReader& reader) {
  Position position = reader.position();
  const std::uint32_t next = low_half(reader.last().transaction + 1);
  Behind found = Behind::Nothing;
  if (position.offset > reader.end())
    found = Behind::Torn;
  else if (const auto mark = decode_value(file, position); mark && mark->kind == Kind::Closed)
    return Behind::Closed;
  for (; position.offset + kValueHeaderBytes <= file.size(); position.offset += kValueStep) {
    if (checksum_at(file, position.offset) == 0) continue;
    found = Behind::Torn;
    const std::optional<ValueHeader> value = decode_value(file, position);
    if (value && (value->transaction != next || value->kind == Kind::Closed)) return Behind::Damage;
  }
  return found;
}

}  // namespace

std::optional<Refusal> Reading::run() {
  for (std::size_t i = 0; i < files_.size(); ++i)
    if (const auto segment = segment_of(files_[i].name)) parts_.push_back({*segment, i});
  base::check(has_store(files_), "there is a store");
  if (parts_.empty()) return check_mark();
  std::ranges::sort(parts_, {}, &Part::segment);
  if (auto refusal = read_headers()) return refusal;
  for (std::size_t i = 0; i < parts_.size(); ++i)
    if (auto refusal = read_values(i)) return refusal;
  return check_mark();
}

std::optional<Refusal> Reading::check_mark() const {
  const std::optional<Mark> mark = mark_in(files_);
  if (!mark) {
    if (std::ranges::count(files_, kMarkFile, &File::name) > 0) return damage(kMarkFile, 0);
    if (version_of(file(last()).bytes) == 1) return {};
    return Refusal{std::string(kMarkFile) + " is missing"};
  }
  if (parts_.empty() || last().segment < mark->segment)
    return Refusal{file_name(mark->segment) + " is missing"};
  if (last().segment > mark->segment || end_.transaction >= mark->transaction) return {};
  return Refusal{damage(file(last()).name, torn_ ? torn_->offset : last().end).why + ": only " +
                 std::to_string(end_.transaction) + " of " + std::to_string(mark->transaction) +
                 " durable transactions remain"};
}

std::optional<Refusal> Reading::read_headers() {
  if (auto refusal = read_header(parts_.back())) return refusal;
  // A crash may have come before earlier segments were removed, or while they were.
  std::uint64_t segment = parts_.back().header.needed;
  std::erase_if(parts_, [segment](const Part& part) { return part.segment < segment; });
  for (Part& part : parts_) {
    if (part.segment != segment) return Refusal{file_name(segment) + " is missing"};
    if (auto refusal = read_header(part)) return refusal;
    ++segment;
  }
  return {};
}

std::optional<Refusal> Reading::read_header(Part& part) const {
  const std::string& name = file(part).name;
  const auto decoded = decode_segment(file(part).bytes);
  if (const auto* const bad = std::get_if<BadSegment>(&decoded)) {
    if (*bad == BadSegment::Damaged) return damage(name, 0);
    return Refusal{name + " was written by another version of Ovid", false};
  }
  part.header = std::get<SegmentHeader>(decoded);
  if (part.header.segment != part.segment)
    return Refusal{name + " is a copy of " + file_name(part.header.segment)};
  const Identity& whole = last().header.identity;
  if (part.header.identity != whole)
    return Refusal{name + " belongs to " + text_of(part.header.identity) + ", and " +
                   file(last()).name + " to " + text_of(whole)};
  return {};
}

std::optional<Refusal> Reading::read_values(std::size_t index) {
  Part& part = parts_[index];
  ValueReader reader(file(part).bytes, part.header);
  std::vector<std::pair<ValueHeader, Value>> transaction;
  last_number_ = std::max(last_number_, part.header.number);
  while (const std::optional<ValueReader::Read> read = reader.next()) {
    transaction.push_back({read->header, {read->header.number, part.file, read->value}});
    if (!read->header.last) continue;
    for (const auto& [header, value] : transaction) {
      live_.add(header, value);
      last_number_ = std::max(last_number_, value.number);
    }
    transaction.clear();
  }
  part.end = reader.end();
  end_ = reader.last();
  return index + 1 < parts_.size() ? check_next(part, parts_[index + 1], reader)
                                   : check_end(part, reader);
}

std::optional<Refusal> Reading::check_next(const Part& part, const Part& next,
                                           const ValueReader& reader) {
  const Behind what = behind(file(part).bytes, reader);
  if (reader.last() != next.header.before) {
    if (what != Behind::Closed) return damage(file(part).name, reader.position().offset);
    return Refusal{file(next).name + " does not continue " + file(part).name};
  }
  if (what != Behind::Closed && part.segment + 1 == last().segment)
    unmarked_ = {file(part).name, part.end,
                 encode_closed(end_, {part.segment, part.header.salt, part.end})};
  return {};
}

std::optional<Refusal> Reading::check_end(const Part& part, const ValueReader& reader) {
  const std::uint64_t offset = reader.position().offset;
  if (reader.last().transaction < part.header.complete) return damage(file(part).name, offset);
  switch (behind(file(part).bytes, reader)) {
    case Behind::Nothing:
      return {};
    case Behind::Closed:
      return Refusal{file_name(part.segment + 1) + " is missing"};
    case Behind::Torn:
      torn_ = {file(part).name, offset};
      return {};
    case Behind::Damage:
      return damage(file(part).name, offset);
  }
  return {};
}

Contents Reading::contents() {
  Contents contents{.identity = last().header.identity,
                    .agents = live_.take(),
                    .torn = torn_,
                    .last = end_,
                    .last_number = last_number_,
                    .last_salt = last().header.salt};
  contents.segments = segments_of(contents.agents);
  return contents;
}

Segments Reading::segments_of(const std::map<AgentNumber, AgentValues>& agents) const {
  std::map<std::size_t, AgentBytes> live;  // by file
  for (const auto& [agent, values] : agents) {
    std::vector<std::uint64_t> bytes(files_.size());
    if (values.checkpoint)
      bytes[values.checkpoint->file] += bytes_on_disk(values.checkpoint->bytes.size());
    for (const Value& value : values.appended)
      bytes[value.file] += bytes_on_disk(value.bytes.size());
    for (std::size_t i = 0; i < bytes.size(); ++i)
      if (bytes[i] > 0) live[i][agent] = bytes[i];
  }
  Segments segments(parts_.front().segment);
  for (const Part& part : parts_) {
    if (part.segment != segments.last().number) segments.begin_next();
    segments.add(part.end - encoded_bytes(part.header), live[part.file]);
  }
  return segments;
}

}  // namespace ovid::store
