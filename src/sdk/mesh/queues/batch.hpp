#pragma once

// Messages pass between the program's threads and the node's thread in batches, so that a small
// message needs no allocation on one thread that another must free.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ovid::mesh {

/// This is what a message counts towards the limits. It covers the bookkeeping of the links too.
constexpr std::size_t cost_of(std::size_t bytes) {
  return bytes + bytes / 64 + 96;
}

/// Returns whether a message does not fit into a batch that already has this cost.
constexpr bool fills_batch(std::size_t bytes, std::size_t cost = 0) {
  constexpr std::size_t kBatchCostMax = std::size_t{32} << 10;
  return cost + cost_of(bytes) > kBatchCostMax;
}

/// A message that owns its memory. Only one above wire::kContentsBytesMax has several parts.
using Parts = std::vector<std::string>;

inline std::size_t size_of(const Parts& parts) {
  std::size_t bytes = 0;
  for (const std::string& part : parts) bytes += part.size();
  return bytes;
}

/// Returns the whole message, and frees each part as soon as that is copied.
inline std::string joined(Parts parts) {
  if (parts.size() == 1) return std::move(parts.front());
  std::string message;
  message.reserve(size_of(parts));
  for (std::string& part : parts) message += std::string(std::move(part));
  return message;
}

/// A queue of messages for the inbox: short ones in one buffer, or the parts of one long message.
class Batch {
 public:
  Batch() = default;
  explicit Batch(Parts message) : parts_(std::move(message)) { count(size_of(parts_)); }

  bool has_room(std::size_t bytes) const { return parts_.empty() && !fills_batch(bytes, cost_); }
  void push(std::string_view message) {
    bytes_ += message;
    count(message.size());
  }

  std::size_t size() const { return sizes_.size() - popped_; }
  /// Returns the sizes of the messages that are left.
  std::span<const std::uint32_t> sizes() const { return std::span(sizes_).subspan(popped_); }
  /// Returns the cost of all messages that were pushed.
  std::size_t cost() const { return cost_; }
  /// Returns the next message, unless it goes to `parts`.
  std::string pop(Parts& parts) {
    const std::size_t size = sizes_[popped_++];
    if (sizes_.size() > 1) return bytes_.substr(std::exchange(offset_, offset_ + size), size);
    parts = std::move(parts_);
    return std::move(bytes_);
  }

 private:
  void count(std::size_t bytes) {
    sizes_.push_back(static_cast<std::uint32_t>(bytes));
    cost_ += cost_of(bytes);
  }

  Parts parts_;
  std::string bytes_;
  std::vector<std::uint32_t> sizes_;
  std::size_t cost_ = 0;
  std::size_t popped_ = 0;
  std::size_t offset_ = 0;  // The next message begins here.
};

}  // namespace ovid::mesh
