#include "core/store/log.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/store/recovery.hpp"
#include "core/store/value_reader.hpp"

namespace ovid::store {

namespace {

/// Obsolete bytes that the disk bears in addition to half of the live ones. Two segments
/// are the normal case: one that is being filled, and one whose last live value was just replaced.
constexpr std::size_t kSegmentsBorne = 2;
/// Zeros are written for at least so many transactions.
constexpr std::size_t kTransactionsAhead = 16;
/// A commit waits for the reads of the files that its transaction merges.
constexpr std::size_t kMergedFilesMax = 32;

}  // namespace

Log::Log(const Contents& contents, const Settings& settings, std::uint64_t salt)
    : identity_(contents.identity),
      header_bytes_(encoded_bytes({.identity = identity_})),
      settings_(settings),
      new_salt_(salt),
      salt_(contents.last_salt),
      segments_(contents.segments),
      file_bytes_(contents.last_file_bytes),
      last_(contents.last),
      last_number_(contents.last_number) {
  for (const auto& [agent, values] : contents.agents)
    if (values.checkpoint) checkpoints_[agent] = values.checkpoint->number;
}

void Log::append(AgentNumber agent, std::string_view value) {
  add(agent, ++last_number_, Kind::Append, value);
  std::vector<Part>& parts = parts_[agent];
  if (parts.empty() || parts.back().segment != 0) parts.push_back({.first = last_number_});
  parts.back().last = last_number_;
}

void Log::checkpoint(AgentNumber agent, std::string_view value) {
  segments_.make_obsolete(agent);
  pending_live_.erase(agent);
  parts_.erase(agent);
  checkpoints_[agent] = ++last_number_;
  add(agent, last_number_, Kind::Checkpoint, value);
}

void Log::add(AgentNumber agent, std::uint64_t number, Kind kind, std::string_view value) {
  base::check(value.size() <= kValueBytesMax, "a value has under 256 MiB");
  const std::size_t begin = pending_.size();
  const std::size_t bytes = bytes_on_disk(value.size());
  const std::uint64_t before = has_pending() ? last_pending_checksum_ : last_.checksum;
  Position position = end();
  position.offset += begin;
  pending_.reserve(begin + bytes);
  pending_.resize(begin + kValueHeaderBytes);
  last_pending_checksum_ = encode({.before = low_half(before),
                                   .contents = checksum_of(value),
                                   .transaction = low_half(last_.transaction + 1),
                                   .number = number,
                                   .bytes = static_cast<std::uint32_t>(value.size()),
                                   .agent = agent,
                                   .kind = kind},
                                  position, pending_.data() + begin);
  pending_.append(value);
  pending_.resize(begin + bytes);
  last_pending_ = begin;
  pending_live_[agent] += bytes;
}

Plan Log::seal() {
  base::check(has_pending() && !sealed_, "one plan after the other");
  sealed_ = true;
  const std::uint64_t begin = end().offset;
  const Segment& segment = segments_.last();
  if (moved_bytes_ > 0 || (segment.bytes > 0 && begin + pending_.size() > settings_.segment_bytes))
    return seal_into_next_segment();
  const std::string name = file_name(segment.number);
  std::string values = take_pending(false);
  const std::size_t zeros = zeros_behind(begin + values.size(), values.size());
  return {WriteBytes{name, begin, std::move(values), zeros}, SyncFile{name}};
}

void Log::done() {
  base::check(sealed_, "there is a plan");
  sealed_ = false;
}

Plan Log::seal_into_next_segment() {
  const Position former_end = end();
  const std::uint64_t former = former_end.segment;
  std::string closed = encode_closed(last_, former_end);

  segments_.begin_next();
  salt_ = new_salt_;
  file_bytes_ = 0;
  SegmentHeader header{.identity = identity_,
                       .segment = former + 1,
                       .salt = salt_,
                       .before = last_,
                       .complete = last_.transaction + 1,
                       .number = last_number_};
  std::string values = take_pending(true);
  header.needed = segments_.first_needed().number;

  const std::string name = new_file_name(header.segment);
  const std::size_t zeros = zeros_behind(header_bytes_ + values.size(), values.size());
  Plan plan{CreateFile{name},
            WriteBytes{name, 0, encode(header)},
            WriteBytes{name, header_bytes_, std::move(values), zeros},
            SyncFile{name},
            RenameFile{name, file_name(header.segment)},
            SyncFolder{}};
  if (former >= header.needed) {
    plan.push_back(WriteBytes{file_name(former), former_end.offset, std::move(closed)});
    plan.push_back(SyncFile{file_name(former)});
  }
  for (; segments_.all().front().number < header.needed; segments_.remove_first())
    plan.push_back(RemoveFile{file_name(segments_.all().front().number)});
  moved_bytes_ = 0;
  return plan;
}

std::string Log::take_pending(bool is_new) {
  const Position begin = end();
  const std::uint64_t transaction = last_.transaction + 1;
  std::size_t at = is_new ? 0 : last_pending_;
  std::uint32_t before =
      is_new ? low_half(last_.checksum) : encoded_at(pending_.data() + at).before;
  std::uint64_t checksum = 0;
  while (at < pending_.size()) {
    ValueHeader header = encoded_at(pending_.data() + at);
    header.before = before;
    header.last = at == last_pending_;
    checksum = encode(header, {begin.segment, begin.salt, begin.offset + at}, pending_.data() + at);
    before = low_half(checksum);
    at += bytes_on_disk(header.bytes);
  }
  last_ = {transaction, checksum};
  segments_.add(pending_.size(), pending_live_);
  place_pending_parts();
  pending_live_.clear();
  return std::exchange(pending_, {});
}

void Log::place_pending_parts() {
  for (const auto& [agent, bytes] : pending_live_) {
    std::vector<Part>& parts = parts_[agent];
    if (parts.empty() || parts.back().segment != 0) continue;
    parts.back().segment = segments_.last().number;
    if (parts.size() == 1 || parts[parts.size() - 2].segment != parts.back().segment) continue;
    parts[parts.size() - 2].last = parts.back().last;
    parts.pop_back();
  }
}

Position Log::end() const {
  const Segment& last = segments_.last();
  return {last.number, salt_, header_bytes_ + last.bytes};
}

/// A large transaction gets none: the next one would not gain what it costs to write them.
/// Nor do moved values, because the next move may close the file with its zeros unused.
std::size_t Log::zeros_behind(std::uint64_t end, std::size_t written) {
  if (end <= file_bytes_) return 0;
  const bool pays = moved_bytes_ == 0 && written <= settings_.ahead_bytes / kTransactionsAhead;
  const std::size_t zeros = pays ? zeros_ahead(settings_, end) : 0;
  file_bytes_ = end + zeros;
  return zeros;
}

std::size_t zeros_ahead(const Settings& settings, std::uint64_t end) {
  return end >= settings.segment_bytes
             ? 0
             : std::min<std::size_t>(settings.ahead_bytes, settings.segment_bytes - end);
}

std::optional<std::string> Log::wanted(Gain gain) const {
  base::check(!sealed_, "a segment is moved when nothing else is going on");
  if (moved_bytes_ > 0) {
    const Segment& first = segments_.first_needed();
    if (first.live.empty() || moved_bytes_ + first.bytes > settings_.segment_bytes) return {};
    return file_name(first.number);
  }
  const std::uint64_t borne =
      gain == Gain::Any ? 0 : segments_.live_bytes() / 2 + kSegmentsBorne * settings_.segment_bytes;
  if (segments_.obsolete_bytes() <= borne && !is_purging()) return {};
  return file_name(segments_.first_needed().number);
}

std::optional<Refusal> Log::visit(const Segment& segment, const File& file,
                                  const ValueVisitor& visitor) const {
  base::check(!sealed_, "a segment is read when nothing else is going on");
  base::check(file.name == file_name(segment.number), "the wanted segment is read");
  const auto decoded = decode_segment(file.bytes);
  const auto* const header = std::get_if<SegmentHeader>(&decoded);
  if (!header || header->segment != segment.number || header->identity != identity_)
    return damage(file.name, 0);
  ValueReader reader(file.bytes, *header);
  const std::uint64_t end = reader.end() + segment.bytes;
  while (reader.position().offset < end) {
    const std::optional<ValueReader::Read> read = reader.next();
    if (!read) return damage(file.name, reader.position().offset);
    visitor(read->header, read->value);
  }
  return {};
}

std::string Log::file_of(AgentNumber agent, std::size_t part) const {
  return file_name(parts_.at(agent).at(part).segment);
}

std::optional<Refusal> Log::read_part(AgentNumber agent, std::size_t part, const File& file,
                                      std::vector<std::string>& values) const {
  const Part& wanted = parts_.at(agent).at(part);
  std::map<std::uint64_t, std::string_view> found;  // Moved values may follow later ones.
  auto refusal = visit(
      segments_.all().at(wanted.segment - segments_.all().front().number), file,
      [&](const ValueHeader& value, std::string_view bytes) {
        if (value.agent == agent && value.number >= wanted.first && value.number <= wanted.last)
          found[value.number] = bytes;
      });
  if (refusal) return refusal;
  base::check(found.contains(wanted.first) && found.contains(wanted.last), "a file has its parts");
  for (const auto& [number, bytes] : found) values.emplace_back(bytes);
  return {};
}

std::optional<Refusal> Log::move(const File& file) {
  const Segment segment = segments_.first_needed();
  auto refusal = visit(segment, file, [&](const ValueHeader& value, std::string_view bytes) {
    if (segment.live.contains(value.agent) && value.number >= checkpoints_[value.agent])
      add(value.agent, value.number, value.kind, bytes);
  });
  if (refusal) return refusal;
  for (const auto& [agent, bytes] : segment.live)
    for (Part& part : parts_[agent])
      if (part.segment == segment.number) part.segment = segments_.last().number + 1;
  segments_.make_obsolete(segment.number);
  moved_bytes_ += std::max(file.bytes.size(), settings_.segment_bytes / kMergedFilesMax);
  return {};
}

}  // namespace ovid::store
