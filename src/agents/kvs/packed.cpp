#include "agents/kvs/packed.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <stdexcept>
#include <utility>

#include "agents/kvs/collection.hpp"
#include "core/base/little_endian.hpp"

namespace ovid::agents {
namespace packed {
namespace {

using redis::collections::kPositionBytes;
using redis::collections::kScoreBytes;
using redis::collections::kScoreMark;

/// Every command copies the whole collection, as it copies one page of a larger collection.
constexpr std::size_t kPackedPageBytesMax = 1024;
constexpr std::size_t kHeaderBytes = 6;
constexpr std::size_t kMembersMax = kPackedPageBytesMax / (kPositionBytes + 2 * kScoreBytes);

std::size_t entry_count(std::string_view bytes) {
  return base::get<std::uint16_t>(bytes.data());
}

void require_valid(bool holds) {
  if (!holds) throw std::runtime_error("malformed collection in a snapshot of kvs");
}

/// The first half of a sorted set's entries.
class Members {
 public:
  /// Advances the pointer past them.
  Members(const char*& at, std::size_t count) : count_(count) {
    require_valid(count <= kMembersMax);
    for (std::size_t rank = 0; rank < count; ++rank) {
      const Sequence::Entry entry = Sequence::take_entry(at);
      require_valid(entry.key.size() >= kPositionBytes && entry.value.size() == kScoreBytes);
      members_[rank] = {base::get<std::uint64_t>(entry.value.data()),
                        entry.key.substr(kPositionBytes)};
    }
  }

  /// Replaces the entries of the order by score with ranks.
  void append_ranks(const char* at, std::string& ranks) const {
    for (std::size_t left = count_; left > 0; --left) {
      const std::string_view key = Sequence::take_entry(at).key;
      require_valid(key.size() > kScoreBytes);
      const Member member{base::get<std::uint64_t>(&key[1]), key.substr(1 + kScoreBytes)};
      ranks += static_cast<char>(std::ranges::find(members_, member) - members_.begin());
    }
  }

  /// Restores those entries, and returns a view of the buffer.
  std::string_view expand(std::string_view ranks,
                          std::array<char, kPackedPageBytesMax>& buffer) const {
    char* to = buffer.data();
    for (const char byte : ranks) {
      const auto rank = static_cast<unsigned char>(byte);
      require_valid(rank < count_);
      const auto& [score, name] = members_[rank];
      const std::size_t key_size = 1 + kScoreBytes + name.size();
      require_valid(Sequence::kEntryBytes + key_size <=
                    static_cast<std::size_t>(buffer.end() - to));
      to = Sequence::write_sizes(to, key_size, 0);
      *to = kScoreMark;
      base::put(to + 1, score);
      name.copy(to + 1 + kScoreBytes, name.size());
      to += key_size;
    }
    return {buffer.data(), to};
  }

 private:
  using Member = std::pair<std::uint64_t, std::string_view>;  // The score and the name.

  std::array<Member, kMembersMax> members_;
  std::size_t count_;
};

}  // namespace

std::string pack(ValueType type, const Sequence& collection) {
  const std::string_view page = collection.only_page();
  if (page.empty() || page.size() > kPackedPageBytesMax) return {};
  std::string bytes(kHeaderBytes, '\0');
  bytes.reserve(kHeaderBytes + page.size());
  base::put(&bytes[0], static_cast<std::uint16_t>(collection.size()));
  base::put(&bytes[2], static_cast<std::uint16_t>(collection.bytes()));
  base::put(&bytes[4], static_cast<std::uint16_t>(page.size()));
  if (type == ValueType::SortedSet) {
    const char* at = &page[1];
    const Members members(at, collection.size() / 2);
    members.append_ranks(at, bytes.append(&page[1], at));
  } else {
    bytes.append(page.substr(1));
  }
  return bytes;
}

void validate(ValueType type, std::string_view bytes) {
  require_valid(type != ValueType::String && type <= ValueType::Stream &&
                bytes.size() > kHeaderBytes);
  std::string_view entries = bytes.substr(kHeaderBytes);
  Sequence unpacked;
  if (type == ValueType::SortedSet) {
    const std::size_t count = entry_count(bytes) / 2;
    require_valid(count < entries.size() &&
                  Sequence::measure(entries.substr(0, entries.size() - count)).count == count);
    unpacked = unpack(type, bytes);
    entries = unpacked.only_page().substr(1);
  }
  const Sequence::Extent extent = Sequence::measure(entries);
  require_valid(extent.count == entry_count(bytes) && extent.bytes == counted_bytes(bytes) &&
                1 + entries.size() == page_bytes(bytes));
}

Sequence unpack(ValueType type, std::string_view bytes) {
  const std::string_view entries = bytes.substr(kHeaderBytes);
  const Sequence::Extent extent{entry_count(bytes), counted_bytes(bytes)};
  if (type != ValueType::SortedSet) return Sequence::of_page({entries}, extent);
  const char* at = entries.data();
  const Members members(at, extent.count / 2);
  std::array<char, kPackedPageBytesMax> buffer;
  return Sequence::of_page({{entries.data(), at}, members.expand({at, entries.end()}, buffer)},
                           extent);
}

std::size_t counted_bytes(std::string_view bytes) {
  return base::get<std::uint16_t>(&bytes[2]);
}

std::size_t page_bytes(std::string_view bytes) {
  return base::get<std::uint16_t>(&bytes[4]);
}

}  // namespace packed

Sequence Value::elements() const {
  return sequence ? *sequence : packed::unpack(type, packed);
}

std::size_t Value::bytes() const {
  if (!is_collection()) return string.size();
  return sequence ? sequence->bytes() : packed::counted_bytes(packed);
}

}  // namespace ovid::agents
