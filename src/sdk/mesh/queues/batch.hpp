#pragma once

// Messages pass between the program's threads and the node's thread in batches, so that a small
// message needs no allocation on one thread that another must free.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/wire/body.hpp"
#include "ovid/base/bytes.hpp"

namespace ovid::mesh {

/// This is what a message counts towards the limits. It covers the bookkeeping of the links too.
constexpr std::size_t cost_of(std::size_t bytes) {
  return bytes + bytes / 64 + 96;
}

/// A batch is a queue of messages in one buffer. A long message has a batch to itself, and all but
/// its last part lie in a head. So only the program's threads ever copy it whole.
class Batch {
 public:
  /// A part fills its records, so that the links can take one part at a time.
  static constexpr std::size_t kPartBytes = 518 * wire::kPieceBytesMax;
  static_assert(kPartBytes <= wire::kContentsBytesMax);

  static Batch of(std::string_view message) {
    // malloc maps a block above 32 MiB on its own. Smaller ones could add up to a gigabyte that
    // a single free() on the node's thread returns to the kernel.
    constexpr std::size_t kBlockParts = 32;
    base::Rope head;
    while (message.size() > kPartBytes) {
      const std::size_t parts = std::min((message.size() - 1) / kPartBytes, kBlockParts);
      const base::Bytes block = base::Bytes::of(std::string(message.substr(0, parts * kPartBytes)));
      for (std::size_t part = 0; part < parts; ++part)
        head.push_back(block.without_first(part * kPartBytes).first(kPartBytes));
      message.remove_prefix(block.size());
    }
    return of(std::move(head), message);
  }
  static Batch of(base::Rope head, std::string_view rest) {
    Batch batch;
    batch.bytes_ = rest;
    batch.count(base::size_of(head) + rest.size());
    batch.head_ = std::move(head);
    return batch;
  }

  bool has_room(std::size_t bytes) const { return cost_ + cost_of(bytes) <= kCostMax; }
  void push(std::string_view message) {
    bytes_ += message;
    count(message.size());
  }

  std::size_t size() const { return sizes_.size() - popped_; }
  /// Returns the sizes of the messages that are left.
  std::span<const std::uint32_t> sizes() const { return std::span(sizes_).subspan(popped_); }
  /// Returns the cost of all messages that were pushed.
  std::size_t cost() const { return cost_; }
  /// Returns the next message without its head, which goes to `head`.
  std::string pop(base::Rope& head) {
    const std::size_t size = sizes_[popped_++];
    if (sizes_.size() > 1) return bytes_.substr(std::exchange(offset_, offset_ + size), size);
    head = std::move(head_);
    return std::move(bytes_);
  }

  bool has_head() const { return !head_.empty(); }
  /// Moves the first part of the head to a batch that has no messages.
  Batch split() {
    Batch part;
    part.head_ = {head_.front()};
    head_.erase(head_.begin());
    return part;
  }
  /// Calls visit(bytes, goes_on) for each part and message. No message may have been popped.
  template <typename Visit>
  void for_each(const Visit& visit) const {
    for (const base::Bytes& part : head_) visit(part.view(), true);
    std::string_view rest = bytes_;
    for (const std::size_t size : sizes_) {
      const std::string_view message = rest.substr(0, size);
      visit(message, false);
      rest.remove_prefix(message.size());
    }
  }

 private:
  static constexpr std::size_t kCostMax = std::size_t{32} << 10;

  void count(std::size_t bytes) {
    sizes_.push_back(static_cast<std::uint32_t>(bytes));
    cost_ += cost_of(bytes);
  }

  base::Rope head_;
  std::string bytes_;
  std::vector<std::uint32_t> sizes_;
  std::size_t cost_ = 0;
  std::size_t popped_ = 0;
  std::size_t offset_ = 0;  // The next message begins here.
};

/// Returns the whole message, and frees each part of its head as soon as that is copied.
inline std::string joined(base::Rope head, std::string_view rest) {
  std::string message;
  message.reserve(base::size_of(head) + rest.size());
  for (base::Bytes& part : head) message += std::exchange(part, {}).view();
  message += rest;
  return message;
}

}  // namespace ovid::mesh
