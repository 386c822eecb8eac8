#pragma once

// A reply that exceeds one message stays in the leader's box until the caller's box has pulled it,
// piece by piece. It therefore never fills a link, or delays other messages by more than a piece.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "replication/cluster/replica/message.hpp"

namespace ovid::cluster {

class ParkedReplies {
 public:
  static bool is_large(const Result& result) {
    return result.text.size() > agent::kContentsBytesMax;
  }

  /// Returns the result to send instead. `first` is the request for the first piece.
  Result park(std::string text, const Pull& first, base::Time now) {
    if (bytes_ + text.size() > kBytesMax)
      return {Outcome::Unknown, "too many large replies are in transit"};
    bytes_ += text.size();
    replies_.emplace(first.id, Reply{std::move(text), now});
    return {Outcome::Parked, encode(first)};
  }

  /// Returns the encoded Piece.
  std::string serve(const Pull& pull, base::Time now) {
    const auto found = replies_.find(pull.id);
    if (found == replies_.end() || pull.offset >= found->second.text.size())
      return tagged(Piece{pull.id});
    found->second.used = now;
    const std::string_view rest = std::string_view(found->second.text).substr(pull.offset);
    const bool is_last = rest.size() <= kPieceBytes;
    std::string piece = tagged(Piece{pull.id, rest.substr(0, kPieceBytes), is_last});
    if (is_last) bytes_ -= replies_.extract(found).mapped().text.size();
    return piece;
  }

  bool empty() const { return replies_.empty(); }

  void expire(base::Time now) {
    std::erase_if(replies_, [&](const auto& each) {
      const bool is_abandoned = each.second.used + kIdleMax < now;
      if (is_abandoned) bytes_ -= each.second.text.size();
      return is_abandoned;
    });
  }

 private:
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;
  static constexpr std::size_t kPieceBytes = std::size_t{256} << 10;
  static constexpr base::Duration kIdleMax = std::chrono::seconds(5);

  struct Reply {
    std::string text;
    base::Time used;
  };

  std::map<std::uint64_t, Reply> replies_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::cluster
