#include "core/link/assembly.hpp"

#include <algorithm>
#include <utility>

namespace ovid::link {
namespace {

/// malloc maps a block of this size on its own, so a freed part leaves the process at once.
constexpr std::size_t kPartBytesMax = std::size_t{33} << 20;

}  // namespace

std::optional<std::string_view> Assembly::add_piece(const wire::Record& record) {
  ended_too_long_ = false;
  if (!std::exchange(unfinished_, record.goes_on)) {
    message_ = {};
    bytes_ = 0;
  }
  bytes_ += record.contents.size();
  too_long_ = bytes_ > bytes_max_;
  if (too_long_) {
    message_ = {};
    head_.clear();
  } else {
    const std::size_t part_max = head_.empty() ? wire::kContentsBytesMax : message_.capacity();
    if (record.contents.size() > part_max - message_.size()) {
      head_.push_back(std::exchange(message_, {}));
      message_.reserve(std::min(bytes_, kPartBytesMax));
    }
    message_ += record.contents;
  }
  if (unfinished_) return std::nullopt;
  ended_too_long_ = std::exchange(too_long_, false);
  if (ended_too_long_) return std::nullopt;
  if (!head_.empty()) head_.push_back(std::exchange(message_, {}));
  return message_;
}

}  // namespace ovid::link
