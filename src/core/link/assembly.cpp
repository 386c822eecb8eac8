#include "core/link/assembly.hpp"

#include <algorithm>
#include <utility>

namespace ovid::link {
namespace {

/// malloc maps a block of this size on its own, so a freed part leaves the process at once.
constexpr std::size_t kPartBytesMax = std::size_t{33} << 20;

/// Estimates a message's size from the records after its first one. If it does not end in them,
/// assumes at least the size of the previous message.
std::size_t expected_bytes(std::span<const wire::Record> following, std::size_t last_bytes) {
  std::size_t bytes = wire::kPieceBytesMax;
  for (const wire::Record& record : following) {
    bytes += record.contents.size();
    if (!record.goes_on) return bytes;
  }
  return std::max(bytes, last_bytes);
}

}  // namespace

std::optional<std::string_view> Assembly::add_piece(const wire::Record& record,
                                                    std::span<const wire::Record> following) {
  ended_too_long_ = false;
  if (!std::exchange(unfinished_, record.goes_on)) {
    message_.clear();
    message_.reserve(std::min(expected_bytes(following, bytes_), wire::kContentsBytesMax));
    bytes_ = 0;
  }
  bytes_ += record.contents.size();
  too_long_ = bytes_ > bytes_max_;
  if (too_long_) {
    message_ = {};
    parts_.clear();
  } else {
    const std::size_t part_max = parts_.empty() ? wire::kContentsBytesMax : message_.capacity();
    if (record.contents.size() > part_max - message_.size()) {
      parts_.push_back(std::exchange(message_, {}));
      message_.reserve(std::min(bytes_, kPartBytesMax));
    }
    message_ += record.contents;
  }
  if (unfinished_) return std::nullopt;
  ended_too_long_ = std::exchange(too_long_, false);
  if (ended_too_long_) return std::nullopt;
  if (!gives_parts_) return message_;
  // The caller's limits count only the size.
  if (parts_.empty()) message_.shrink_to_fit();
  parts_.push_back(std::exchange(message_, {}));
  return std::string_view();
}

}  // namespace ovid::link
