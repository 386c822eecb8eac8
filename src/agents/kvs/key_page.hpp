#pragma once

// Keys are kept in small pages. A snapshot shares the pages instead of copying them, so their
// layout and the hash function are a stored format:
//
//   page  = tag 1*entry               ; one hash slot, ordered by hash and then by key
//   entry = hash key-size value-size kind key [deadline] [string / packed]
//
// The numbers are little-endian, of 32, 32, 24 and 8 bits; value-size includes the 64-bit deadline.
// The kind is the ValueType, plus 8 with a deadline, plus 16 if that is in Unix time, plus 32 for a
// packed collection (packed.hpp). Level 1 has only kind 0. The elements of the other collections
// are in pieces of their own (keyspace.hpp).

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include "agents/kvs/packed.hpp"
#include "core/base/little_endian.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::agents {

/// Returns the 64-bit FNV-1a, folded.
inline std::uint32_t key_hash(std::string_view key) {
  const std::uint64_t hash = base::fnv1a(key);
  return static_cast<std::uint32_t>(hash ^ (hash >> 32));
}

/// A view of one entry.
class PageEntry {
 public:
  explicit PageEntry(const char* at) : at_(at) {}

  std::uint32_t hash() const { return word(0); }
  std::size_t size() const { return kHeaderBytes + word(1) + value_size(); }
  std::string_view key() const { return {at_ + kHeaderBytes, word(1)}; }
  /// Returns whether the key has a collection whose elements are outside the page.
  bool is_large() const { return (kind() & kTypeBits) != 0 && (kind() & kPacked) == 0; }
  /// The value of a large collection has only its type and its deadline.
  Value value() const {
    Value value{static_cast<ValueType>(kind() & kTypeBits)};
    std::string_view rest(key().end(), value_size());
    if ((kind() & kHasDeadline) != 0) {
      value.deadline = {(kind() & kUnixDeadline) != 0 ? Clock::Unix : Clock::Elapsed,
                        static_cast<std::int64_t>(base::get<std::uint64_t>(rest.data()))};
      rest.remove_prefix(kDeadlineBytes);
    }
    ((kind() & kPacked) != 0 ? value.packed : value.string) = rest;
    return value;
  }

  static std::size_t size_of(std::string_view key, const Value& value) {
    return kHeaderBytes + key.size() + (value.deadline ? kDeadlineBytes : 0) + value.string.size() +
           value.packed.size();
  }
  static void write(char* to, std::uint32_t hash, std::string_view key, const Value& value) {
    std::size_t kind = static_cast<std::size_t>(value.type) | (value.packed.empty() ? 0 : kPacked);
    if (value.deadline)
      kind |= kHasDeadline | (value.deadline->clock == Clock::Unix ? kUnixDeadline : 0);
    const std::size_t value_size = size_of({}, value) - kHeaderBytes;
    base::put(to, hash);
    base::put(to + 4, static_cast<std::uint32_t>(key.size()));
    base::put(to + 8, static_cast<std::uint32_t>(value_size | kind << kKindShift));
    to += kHeaderBytes + key.copy(to + kHeaderBytes, key.size());
    if (value.deadline) base::put(to, static_cast<std::uint64_t>(value.deadline->ms));
    const std::string_view rest = value.packed.empty() ? value.string : value.packed;
    rest.copy(to + value_size - rest.size(), rest.size());
  }
  /// Appends this entry's key with another value.
  void append_to(std::string& page, const Value& value) const {
    const std::size_t offset = page.size();
    page.resize(offset + size_of(key(), value));
    write(&page[offset], hash(), key(), value);
  }

  /// Removes the first entry and returns it.
  static PageEntry take(std::string_view& entries) {
    const PageEntry entry(entries.data());
    entries.remove_prefix(entry.size());
    return entry;
  }
  /// Returns the entries of a page. Throws std::runtime_error if it is malformed.
  static std::string_view validated(std::string_view page) {
    std::string_view left = page.substr(1);
    std::uint32_t previous = 0;
    do {
      const PageEntry entry(left.data());
      if (left.size() < kHeaderBytes || left.size() < entry.size() || entry.hash() < previous ||
          ((entry.kind() & kHasDeadline) != 0 && entry.value_size() < kDeadlineBytes))
        throw std::runtime_error("malformed page in a snapshot of kvs");
      if ((entry.kind() & kPacked) != 0) packed::validate(entry.value().type, entry.value().packed);
      previous = take(left).hash();
    } while (!left.empty());
    return page.substr(1);
  }

 private:
  static constexpr std::size_t kHeaderBytes = 12;
  static constexpr std::size_t kDeadlineBytes = 8;
  static constexpr unsigned kKindShift = 24;
  static constexpr unsigned kTypeBits = 7;
  static constexpr unsigned kHasDeadline = 8;
  static constexpr unsigned kUnixDeadline = 16;
  static constexpr unsigned kPacked = 32;

  std::uint32_t word(std::size_t index) const { return base::get<std::uint32_t>(at_ + 4 * index); }
  std::size_t value_size() const { return word(2) & ((1U << kKindShift) - 1); }
  unsigned kind() const { return word(2) >> kKindShift; }

  const char* at_;
};

}  // namespace ovid::agents
