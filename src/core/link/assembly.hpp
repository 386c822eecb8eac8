#pragma once
// Puts the pieces of long messages together again. A pure value of one session.

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/wire/body.hpp"

namespace ovid::link {

/// Holds at most one unfinished message, of at most `bytes_max` bytes.
class Assembly {
 public:
  explicit Assembly(std::size_t bytes_max = wire::kContentsBytesMax, bool gives_parts = false)
      : bytes_max_(bytes_max), gives_parts_(gives_parts) {}

  /// The next record of the session. Returns the message that it completes: a view into the record
  /// or into this object, valid until the next call; nullopt if the message goes on or is too long.
  /// `following` holds the later records of the same body, which show how much memory to reserve.
  std::optional<std::string_view> add(const wire::Record& record,
                                      std::span<const wire::Record> following = {}) {
    if (!record.goes_on && !unfinished_) [[likely]]
      return record.contents;
    return add_piece(record, following);
  }
  /// With `gives_parts`, add() returns an empty view for a message of several records, and the
  /// caller must take its memory from here. Only a message above wire::kContentsBytesMax has
  /// several parts, so that no record causes a longer copy.
  std::vector<std::string>& parts() { return parts_; }
  /// Forgets the message that add() returned last.
  void release() {
    if (!unfinished_ && !message_.empty()) message_ = {};
  }
  /// Whether the record that was added last has ended a message that was too long for delivery.
  bool ended_too_long() const { return ended_too_long_; }

 private:
  std::optional<std::string_view> add_piece(const wire::Record& record,
                                            std::span<const wire::Record> following);

  std::size_t bytes_max_;
  bool gives_parts_;
  std::size_t bytes_ = 0;  // The size of the last message of several records, so far.
  std::vector<std::string> parts_;
  std::string message_;  // the pieces so far, or the last whole one
  bool unfinished_ = false;
  bool too_long_ = false;  // the unfinished one: nothing of it is kept
  bool ended_too_long_ = false;
};

}  // namespace ovid::link
