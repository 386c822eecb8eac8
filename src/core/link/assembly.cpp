#include "core/link/assembly.hpp"

#include <utility>

namespace ovid::link {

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
    if (record.contents.size() > wire::kContentsBytesMax - message_.size()) {
      head_.push_back(std::exchange(message_, {}));
      message_.reserve(wire::kContentsBytesMax);
    }
    message_ += record.contents;
  }
  if (unfinished_) return std::nullopt;
  ended_too_long_ = std::exchange(too_long_, false);
  if (ended_too_long_) return std::nullopt;
  return message_;
}

}  // namespace ovid::link
