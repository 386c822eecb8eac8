#pragma once
// Reads the entries of one segment.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/observe/stamp.hpp"
#include "core/record/entry.hpp"
#include "core/record/format.hpp"
#include "core/record/numbers.hpp"
#include "core/record/schema.hpp"

namespace ovid::record {

class SegmentReader {
 public:
  /// The bytes of the segment are borrowed.
  explicit SegmentReader(const Segment& segment);
  SegmentReader(const SegmentReader&) = delete;
  SegmentReader& operator=(const SegmentReader&) = delete;

  /// Nothing at the end, which may be a cut, or where the segment is damaged.
  std::optional<Entry> next();
  bool is_damaged() const { return damaged_; }
  /// How many bytes of entries are left.
  std::size_t bytes_left() const { return rest_.size(); }

  /// The kind of the last entry: its place in the schema, and its name.
  std::size_t kind() const { return kind_; }
  const std::string& kind_name() const { return (*schema_)[kind_].name; }

 private:
  observe::Stamp take_stamp(bool unexpected, Input& from);
  std::optional<Entry> take_entry(Input& from);
  Unknown take_unknown(Input& from) const;

  std::string_view rest_;
  const bool is_cut_;
  bool damaged_ = false;
  std::optional<Schema> own_;  // if it is not that of this program
  const Schema* schema_;
  std::vector<std::size_t> places_;  // by kind: its place in this program's schema, or its size
  std::vector<std::uint64_t> seen_;  // last seq of each kind
  observe::Stamp last_;
  std::size_t kind_ = 0;
};

}  // namespace ovid::record
