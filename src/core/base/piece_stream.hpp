#pragma once

// A large state has too many pieces to list, or to free, within one turn of the loop. A stream
// holds a frozen copy of the state and yields its pieces on demand.

#include <cstddef>
#include <functional>
#include <list>
#include <optional>
#include <utility>

#include "core/base/check.hpp"
#include "ovid/base/bytes.hpp"

namespace ovid::base {

/// A stream releases whatever it has yielded, so reading it frees a discarded state gradually. A
/// copy of a stream continues independently from the same position.
class PieceStream {
 public:
  /// Returns the next piece in bounded time, or nullopt at the end.
  using Source = std::function<std::optional<Bytes>()>;

  PieceStream() = default;
  /// The pieces of the source must have exactly this many bytes.
  PieceStream(Source source, std::size_t bytes) : next_(source()), bytes_(bytes) {
    if (next_) sources_.push_back(std::move(source));
  }
  /// A rope converts implicitly.
  PieceStream(Rope pieces) {
    const std::size_t bytes = size_of(pieces);
    *this = {[left = std::move(pieces), at = std::size_t{0}]() mutable {
               return at < left.size() ? std::optional(std::move(left[at++])) : std::nullopt;
             },
             bytes};
  }

  bool empty() const { return sources_.empty(); }
  /// Returns the exact size of the remaining pieces.
  std::size_t bytes() const { return empty() ? 0 : bytes_; }

  /// Removes the first piece and returns it. The stream must not be empty.
  Bytes take() {
    check(!empty(), "a stream that is read has a piece");
    Bytes piece = *std::exchange(next_, std::nullopt);
    while (!empty() && !(next_ = sources_.front()())) sources_.pop_front();
    check(empty() ? piece.size() == bytes_ : piece.size() <= bytes_, "a stream knows its size");
    bytes_ -= piece.size();
    return piece;
  }
  /// Takes all pieces, in a time that grows with their number.
  Rope take_all() {
    Rope pieces;
    while (!empty()) pieces.push_back(take());
    return pieces;
  }

  void append(PieceStream rest) {
    if (rest.empty()) return;
    bytes_ = bytes() + rest.bytes_;
    if (empty())
      next_ = std::move(rest.next_);
    else
      sources_.emplace_back(
          [first = std::move(rest.next_)]() mutable { return std::exchange(first, std::nullopt); });
    sources_.splice(sources_.end(), rest.sources_);
  }

 private:
  std::optional<Bytes> next_;  // The first source's latest piece.
  std::list<Source> sources_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::base
