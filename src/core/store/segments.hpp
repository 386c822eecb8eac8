#pragma once
// The files that a log consists of, and how many of their bytes are still needed.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "core/store/identity.hpp"

namespace ovid::store {

/// Bytes on the disk, with the headers of the values and without the segment's own.
using AgentBytes = std::map<AgentNumber, std::uint64_t>;

struct Segment {
  std::uint64_t number = 0;
  std::uint64_t bytes = 0;  ///< of all values
  AgentBytes live{};        ///< of the values that are not obsolete
};

/// The segments in order; their numbers ascend by one. A value is live until a later checkpoint of
/// its agent makes it obsolete.
class Segments {
 public:
  explicit Segments(std::uint64_t first = 1) : all_{{first}} {}

  const std::deque<Segment>& all() const { return all_; }
  const Segment& last() const { return all_.back(); }
  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t live_bytes() const { return live_bytes_; }
  std::uint64_t obsolete_bytes() const { return bytes_ - live_bytes_; }
  /// The first segment with live values, or the last segment if there is no live value.
  const Segment& first_needed() const;

  void begin_next() { all_.push_back({all_.back().number + 1}); }
  /// Values were written to the last segment.
  void add(std::uint64_t bytes, const AgentBytes& live);
  /// All values of this agent in all segments are obsolete.
  void make_obsolete(AgentNumber agent);
  /// The live values of this segment have been copied.
  void make_obsolete(std::uint64_t segment);
  /// Forgets the first segment, which has no live value.
  void remove_first();

 private:
  std::deque<Segment> all_;  // never empty
  std::uint64_t bytes_ = 0;
  std::uint64_t live_bytes_ = 0;
};

}  // namespace ovid::store
