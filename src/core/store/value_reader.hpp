#pragma once
// Reads a segment's values one after the other, as long as nothing is missing or damaged.

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/store/codec.hpp"

namespace ovid::store {

class ValueReader {
 public:
  struct Read {
    ValueHeader header;
    std::string_view value;
  };

  /// The header is that of this file.
  ValueReader(std::string_view file, const SegmentHeader& header)
      : file_(file),
        position_{header.segment, header.salt, encoded_bytes(header)},
        end_(position_.offset),
        last_(header.before) {}

  /// The next value if it is valid and the successor of the one before.
  std::optional<Read> next();

  /// Where next() reads.
  const Position& position() const { return position_; }
  /// The end of the last transaction that is complete.
  std::uint64_t end() const { return end_; }
  const Place& last() const { return last_; }

 private:
  std::string_view file_;
  Position position_;
  std::uint64_t end_;
  Place last_;
  std::optional<std::uint64_t> incomplete_;  // checksum in the transaction that has begun
};

}  // namespace ovid::store
