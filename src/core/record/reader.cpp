#include "core/record/reader.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/observe/budget.hpp"
#include "core/record/codec.hpp"

namespace ovid::record {
namespace {

std::string damaged_at(std::string_view file, std::size_t at) {
  return fmt::format("{} is damaged at byte {}", file, at);
}

std::optional<std::string> complaint(const File& file, std::size_t at, NoSegment found) {
  switch (found) {
    case NoSegment::Foreign:
      return at == 0 ? fmt::format("{} is not a recording", file.name) : damaged_at(file.name, at);
    case NoSegment::OtherVersion:
      return fmt::format("{} is a recording of another version of Ovid", file.name);
    case NoSegment::Incomplete:
      break;
  }
  return std::nullopt;
}

}  // namespace

std::variant<Run, std::string> Run::of(const std::vector<File>& files) {
  Run run;
  for (const File& file : files)
    if (auto wrong = run.add(file)) return *std::move(wrong);
  run.finish();
  return run;
}

std::optional<std::string> Run::add(const File& file) {
  if (file.bytes.empty()) return fmt::format("{} is empty", file.name);
  for (std::size_t at = 0; at < file.bytes.size();) {
    const std::string_view rest = file.bytes.substr(at);
    if (rest.front() == '\0') {  // reserved for a segment that was never begun
      at += std::min(rest.find_first_not_of('\0'), rest.size());
      continue;
    }
    const Decoded decoded = decode_segment(rest);
    if (const auto* segment = std::get_if<Segment>(&decoded.what))
      add(file, at, *segment);
    else if (auto wrong = complaint(file, at, std::get<NoSegment>(decoded.what)))
      return wrong;
    at += decoded.bytes;
  }
  return std::nullopt;
}

void Run::add(const File& file, std::size_t at, const Segment& segment) {
  const Header& header = segment.header;
  auto process = std::find_if(processes_.begin(), processes_.end(), [&](const Process& each) {
    return each.node == header.node && each.began == header.began;
  });
  if (process == processes_.end())
    process = processes_.insert(process, {header.node, header.nodes, {}, header.began, {}});
  if (header.incarnation.value != 0) process->incarnation = header.incarnation;
  process->pieces.push_back({file.name, at, segment});
  process->runs = process->runs || file.is_written;
  if (segment.schema == encoded_schema()) return;
  const observe::Names names = decode_names(segment.schema);
  for (const auto& [node, name] : names.all()) {
    const std::string_view known = names_.find(node);
    if (fmt::format("+{}+", known).find(fmt::format("+{}+", name)) == std::string::npos)
      names_.set(node, known.empty() ? name : fmt::format("{}+{}", known, name));
  }
}

/// Puts everything in order, and takes out the processes that are none.
void Run::finish() {
  const auto key = [](const Process& each) { return std::tuple(each.node, each.began); };
  std::sort(processes_.begin(), processes_.end(),
            [key](const Process& a, const Process& b) { return key(a) < key(b); });
  for (Process& each : processes_)
    std::sort(each.pieces.begin(), each.pieces.end(), [](const auto& a, const auto& b) {
      return a.segment.header.number < b.segment.header.number;
    });
  while (!processes_.empty() && processes_.back().node == kNobody) {
    Reader reader(processes_.back());
    while (auto entry = reader.next())
      if (const auto* broken = std::get_if<Broken>(&entry->what))
        verdict_ = {entry->stamp.wall, broken->why};
      else if (auto* inputs = std::get_if<Inputs>(&entry->what))
        inputs_ = std::move(*inputs);
    others_.push_back(processes_.back());
    processes_.pop_back();
  }
}

std::optional<Entry> Reader::next() {
  if (held_) return std::exchange(held_, std::nullopt);
  auto entry = next_in_pieces();
  if (!entry) return std::nullopt;
  const std::size_t kind = piece_->kind();
  if (seen_.size() <= kind) seen_.resize(kind + 1);
  const std::uint64_t expected = seen_[kind] + 1;
  seen_[kind] = entry->stamp.seq;
  if (entry->stamp.seq <= expected) return entry;
  held_ = std::move(entry);
  const std::uint64_t missing = held_->stamp.seq - expected;
  const std::string name = piece_->kind_name();
  return Entry{held_->stamp, Missing{name, observe::is_uncounted(name, missing) ? 0 : missing}};
}

std::optional<Entry> Reader::next_in_pieces() {
  while (damage_.empty()) {
    if (piece_)
      if (auto entry = piece_->next()) return entry;
    if (piece_ && piece_->is_damaged()) {
      note_damage();
    } else {
      if (pieces_begun_ == process_.pieces.size()) break;
      piece_.emplace(process_.pieces[pieces_begun_++].segment);
    }
  }
  return std::nullopt;
}

void Reader::note_damage() {
  const Process::Piece& piece = process_.pieces[pieces_begun_ - 1];
  damage_ = damaged_at(piece.file, piece.at + piece.segment.bytes - piece_->bytes_left());
}

}  // namespace ovid::record
