#include "core/store/salvage.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "core/store/codec.hpp"
#include "core/store/recovery.hpp"

namespace ovid::store {
namespace {

/// Values are numbered without gaps, so an absent number is a lost value of an unknown agent. Only
/// the numbers from before the first segment are absent for a good reason: they are obsolete.
class Salvager {
 public:
  explicit Salvager(std::span<const File> files) {
    for (const File& file : files) {
      const auto segment = segment_of(file.name);
      if (!segment) continue;
      segments_[*segment] = file.bytes;
      salts_.insert(salt_in(file.bytes));
      const auto decoded = decode_segment(file.bytes);
      if (const auto* header = std::get_if<SegmentHeader>(&decoded)) headers_[*segment] = *header;
    }
    const std::optional<Mark> mark = mark_in(files);
    if (mark) salts_.insert(mark->salt);
    drop_foreign_segments(mark.value_or(Mark()).salt);
    if (mark) marked_ = low_half(mark->transaction);
  }

  Salvage run() {
    Salvage result;
    std::uint64_t expected = 1;
    if (!headers_.empty()) {
      result.identity = headers_.rbegin()->second.identity;
      expected = headers_.rbegin()->second.needed;
    }
    if (headers_.contains(expected)) first_new_ = headers_.at(expected).number + 1;
    segments_.erase(segments_.begin(), segments_.lower_bound(expected));
    for (const auto& [segment, file] : segments_) {
      has_all_moved_ &= segment == std::exchange(expected, segment + 1);
      read_segment(segment, file);
    }
    std::ranges::sort(numbers_);
    numbers_.erase(std::unique(numbers_.begin(), numbers_.end()), numbers_.end());
    for (auto& [agent, values] : found_) result.agents[agent] = with_gaps(std::move(values));
    result.has_end = has_end_;
    std::uint64_t next = has_all_moved_ ? first_new_ : 1;
    for (const std::uint64_t number : numbers_) {
      if (number > next) result.holes.push_back({next, number});
      next = std::max(next, number + 1);
    }
    return result;
  }

 private:
  /// The store is the one that has the most segments, or else the one of the mark.
  void drop_foreign_segments(std::uint64_t marked_salt) {
    std::map<std::string, std::size_t> weights;
    for (const auto& [segment, header] : headers_)
      weights[text_of(header.identity)] += header.salt == marked_salt ? 3 : 2;
    if (weights.size() < 2) return;
    const auto own = std::ranges::max_element(
        weights, [](const auto& left, const auto& right) { return left.second < right.second; });
    for (auto each = headers_.begin(); each != headers_.end();) {
      const bool is_foreign = text_of(each->second.identity) != own->first;
      if (is_foreign) segments_.erase(each->first);
      each = is_foreign ? headers_.erase(each) : std::next(each);
    }
  }

  void read_segment(std::uint64_t segment, std::string_view file) {
    if (const auto header = headers_.find(segment); header != headers_.end()) {
      scan(file, {segment, header->second.salt, encoded_bytes(header->second)});
      return;
    }
    has_all_moved_ = false;
    for (const std::uint64_t salt : salts_)
      if (scan(file, {segment, salt, 0})) return;
  }

  /// False if it has found no value.
  bool scan(std::string_view file, Position at) {
    const std::size_t before = numbers_.size();
    bool in_first_transaction = true;  // That transaction has the moved values.
    while (at.offset + kValueHeaderBytes <= file.size()) {
      const auto header = checksum_at(file, at.offset) == 0 ? std::nullopt : decode_value(file, at);
      if (!header) {
        has_all_moved_ &= !in_first_transaction;
        at.offset += kValueStep;
        continue;
      }
      if (header->kind == Kind::Closed) break;
      const std::string_view bytes = file.substr(at.offset + kValueHeaderBytes, header->bytes);
      const bool is_intact =
          bytes.size() == header->bytes && checksum_of(bytes) == header->contents;
      found_[header->agent].push_back({header->number, header->kind == Kind::Checkpoint,
                                       is_intact ? std::optional(bytes) : std::nullopt});
      numbers_.push_back(header->number);
      in_first_transaction &= !header->last;
      has_end_ |=
          marked_ && header->last && static_cast<std::int32_t>(header->transaction - *marked_) >= 0;
      at.offset += bytes_on_disk(header->bytes);
    }
    has_all_moved_ &= !in_first_transaction;
    return numbers_.size() > before;
  }

  /// Whether a number from `first` up to `end` is absent.
  bool lacks_any(std::uint64_t first, std::uint64_t end) const {
    if (first >= end) return false;
    const auto present =
        std::ranges::lower_bound(numbers_, end) - std::ranges::lower_bound(numbers_, first);
    return static_cast<std::uint64_t>(present) < end - first;
  }

  std::vector<Salvaged> with_gaps(std::vector<Salvaged> values) const {
    std::ranges::sort(values, {}, [](const Salvaged& each) {
      return std::pair(each.number, !each.bytes);  // of two copies, the intact one first
    });
    std::uint64_t checkpoint = 0;
    for (const Salvaged& each : values)
      if (each.is_checkpoint) checkpoint = each.number;
    std::vector<Salvaged> all;
    std::uint64_t previous = 0;
    for (const Salvaged& each : values) {
      if (each.number == previous) continue;
      const bool was_kept = has_all_moved_ && each.number > checkpoint;  // as was the one before
      if (!each.is_checkpoint &&
          lacks_any(std::max(previous + 1, was_kept ? first_new_ : 1), each.number))
        all.push_back({each.number});
      all.push_back(each);
      previous = each.number;
    }
    return all;
  }

  std::map<std::uint64_t, std::string_view> segments_;
  std::map<std::uint64_t, SegmentHeader> headers_;  // those that are intact
  std::set<std::uint64_t> salts_;                   // to try on the others
  std::map<AgentNumber, std::vector<Salvaged>> found_;
  std::vector<std::uint64_t> numbers_;  // of all value headers
  std::uint64_t first_new_ = 1;  // this and all later values were written to the present segments
  std::optional<std::uint32_t> marked_;  // the transaction
  bool has_end_ = false;
  bool has_all_moved_ = true;  // no header is lost of a live value with a lower number
};

}  // namespace

Salvage salvage(std::span<const File> files) {
  return Salvager(files).run();
}

}  // namespace ovid::store
