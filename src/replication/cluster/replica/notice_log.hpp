#pragma once

// The recent notices of a group (agent::kListeners), numbered in the order of its log. Every
// replica keeps them in memory, so that a listener can continue with a new leader.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "replication/cluster/replica/message.hpp"

namespace ovid::cluster {

class NoticeLog {
 public:
  explicit NoticeLog(std::uint64_t next = 0) : first_(next) {}

  /// The number of the next notice.
  std::uint64_t end() const { return first_ + notices_.size(); }

  void add(const std::string& text, base::Time now) {
    notices_.push_back({text, now});
    bytes_ += cost_of(text);
    for (; bytes_ > kBytesMax || notices_.front().added + kAgeMax < now; ++first_) {
      if (notices_.size() == 1) return;
      bytes_ -= cost_of(notices_.front().text);
      notices_.pop_front();
    }
  }

  /// Borrows from the log. A listener that is new, or too far behind, skips to the end.
  Notices read(const Listen& request, base::Time now) const {
    Notices reply{request.group, request.id, request.next.value_or(end())};
    if (reply.first < first_ ||
        (reply.first < end() && notices_[reply.first - first_].added + kAgeMax < now))
      reply.first = end();
    for (std::size_t i = reply.first - first_, bytes = 0; i < notices_.size() && bytes < kReadBytes;
         ++i)
      bytes += cost_of(reply.texts.emplace_back(notices_[i].text));
    return reply;
  }

 private:
  static constexpr std::size_t kBytesMax = std::size_t{16} << 20;
  static constexpr std::size_t kReadBytes = std::size_t{2} << 20;
  static constexpr base::Duration kAgeMax = std::chrono::seconds(30);

  struct Notice {
    std::string text;
    base::Time added;
  };

  static std::size_t cost_of(std::string_view text) { return text.size() + sizeof(Notice); }

  std::deque<Notice> notices_;
  std::uint64_t first_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::cluster
