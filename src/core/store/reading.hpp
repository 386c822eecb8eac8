#pragma once
// Reads all files of a store and finds out which values count, and whether something is missing or
// damaged. Used by read() and open() (recovery.hpp).

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/store/codec.hpp"
#include "core/store/contents.hpp"
#include "core/store/live_values.hpp"
#include "core/store/refusal.hpp"
#include "core/store/steps.hpp"
#include "core/store/value_reader.hpp"

namespace ovid::store {

class Reading {
 public:
  /// A segment among the files.
  struct Part {
    std::uint64_t segment = 0;
    std::size_t file = 0;  ///< place in the list of files
    SegmentHeader header{};
    std::uint64_t end = 0;  ///< of its last complete transaction
  };

  explicit Reading(std::span<const File> files) : files_(files) {}

  /// Why the store cannot be used. The functions below are for the case that it can.
  std::optional<Refusal> run();
  Contents contents();
  const Part& last() const { return parts_.back(); }
  /// The mark that is still to be written at the end of the last segment but one.
  const std::optional<WriteBytes>& unmarked() const { return unmarked_; }

 private:
  std::optional<Refusal> read_headers();
  std::optional<Refusal> read_header(Part& part) const;
  std::optional<Refusal> read_values(std::size_t index);
  std::optional<Refusal> check_next(const Part& part, const Part& next, const ValueReader& reader);
  std::optional<Refusal> check_mark() const;
  std::optional<Refusal> check_end(const Part& part, const ValueReader& reader);
  Segments segments_of(const std::map<AgentNumber, AgentValues>& agents) const;

  const File& file(const Part& part) const { return files_[part.file]; }

  std::span<const File> files_;
  std::vector<Part> parts_;  // ascending
  LiveValues live_;
  std::optional<Torn> torn_;
  std::optional<WriteBytes> unmarked_;
  Place end_;
  std::uint64_t last_number_ = 0;
};

}  // namespace ovid::store
