#pragma once

// Messages pass between the program's threads and the node's thread in batches, so that a small
// message needs no allocation on one thread that another must free.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ovid::mesh {

/// This is what a message counts towards the limits. It covers the bookkeeping of the links too.
constexpr std::size_t cost_of(std::size_t bytes) {
  return bytes + bytes / 64 + 96;
}

/// A batch is a queue of messages in one buffer. A long message has a batch to itself.
class Batch {
 public:
  bool has_room(std::size_t bytes) const { return cost_ + cost_of(bytes) <= kCostMax; }
  void push(std::string_view message) {
    bytes_ += message;
    sizes_.push_back(static_cast<std::uint32_t>(message.size()));
    cost_ += cost_of(message.size());
  }

  std::size_t size() const { return sizes_.size() - popped_; }
  /// Returns the cost of all messages that were pushed.
  std::size_t cost() const { return cost_; }
  std::string pop() {
    const std::size_t size = sizes_[popped_++];
    if (sizes_.size() == 1) return std::move(bytes_);
    return bytes_.substr(std::exchange(offset_, offset_ + size), size);
  }
  /// No message may have been popped.
  template <typename Visit>
  void for_each(const Visit& visit) const {
    std::string_view rest = bytes_;
    for (const std::size_t size : sizes_) {
      visit(rest.substr(0, size));
      rest.remove_prefix(size);
    }
  }

 private:
  static constexpr std::size_t kCostMax = std::size_t{32} << 10;

  std::string bytes_;
  std::vector<std::uint32_t> sizes_;
  std::size_t cost_ = 0;
  std::size_t popped_ = 0;
  std::size_t offset_ = 0;  // The next message begins here.
};

}  // namespace ovid::mesh
