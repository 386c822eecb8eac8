#pragma once
// Counts dropped messages by reason and reports them to the stream.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <optional>
#include <string_view>
#include <utility>

#include "core/observe/stream.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::observe {

/// The stream is borrowed.
class Drops {
 public:
  explicit Drops(Stream& stream) : stream_(stream) {}

  /// One more. `peer` is that of the event (link_events.hpp); `describe` says what was wrong with
  /// the message. It is called only when the drop is worth a line (event.hpp), so that a flood of
  /// wrong messages costs no formatting.
  template <std::invocable Describe>
  void count(std::optional<base::NodeId> peer, DropReason reason, const Describe& describe) {
    Dropped dropped{peer, reason, {}, ++counts_[static_cast<std::size_t>(reason)]};
    if (!stream_.wants<Dropped>()) return;
    if (is_worth_a_line(dropped.count)) dropped.what = describe();
    stream_.tell(std::move(dropped));
  }
  /// The same for a description that is a constant.
  void count(std::optional<base::NodeId> peer, DropReason reason, std::string_view what) {
    count(peer, reason, [what] { return what; });
  }
  std::uint64_t count_of(DropReason reason) const {
    return counts_[static_cast<std::size_t>(reason)];
  }
  /// How many were counted, for all reasons.
  std::uint64_t total() const {
    return std::accumulate(counts_.begin(), counts_.end(), std::uint64_t{0});
  }

 private:
  Stream& stream_;
  std::array<std::uint64_t, kDropReasons> counts_{};
};

}  // namespace ovid::observe
