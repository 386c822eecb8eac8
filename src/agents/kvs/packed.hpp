#pragma once

// A collection that fits into one small page of a Sequence is kept in the entry of its key. From
// kPackedLevel on, snapshots have it there too, so this is a stored format:
//
//   packed = entries bytes page-size 1*entry *rank
//
// The three numbers describe the Sequence, and have 16 bits, little-endian. The entries are those
// of its page. A sorted set has its members only once. In its order by score, each of them is
// replaced by a byte with its rank among the entries.

#include <cstddef>
#include <string>
#include <string_view>

#include "agents/kvs/value.hpp"

namespace ovid::agents::packed {

/// Returns an empty string if the collection is too large.
std::string pack(ValueType type, const Sequence& collection);
/// Throws std::runtime_error unless the functions below accept these bytes.
void validate(ValueType type, std::string_view bytes);

Sequence unpack(ValueType type, std::string_view bytes);
/// Returns Sequence::bytes() of the collection.
std::size_t counted_bytes(std::string_view bytes);
/// Returns Sequence::page_bytes() of the collection.
std::size_t page_bytes(std::string_view bytes);

}  // namespace ovid::agents::packed
