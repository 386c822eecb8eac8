#pragma once
// Gives each event of a node its stamp, and hands both to those who tell others about them: the
// feed, a recording.

#include <array>
#include <cstdint>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "core/observe/stamp.hpp"
#include "core/observe/stream.hpp"

namespace ovid::observe {

/// Gets events while they happen: what they tell has not left the node yet. Called on the node's
/// thread. Must not call node or stream; may ask the chronicle for other kinds, but not for none.
class Sink {
 public:
  virtual ~Sink() = default;
  virtual void take(const Stamp& stamp, const Event& event) = 0;
};

/// The present time on both clocks of the driver.
struct Moment {
  base::Time at{};
  WallTime wall{};
};

/// One for each process of a node. Outlives the node, like the stream. Sinks are borrowed.
class Chronicle final : private Reader {
 public:
  using Clock = std::function<Moment()>;

  /// The stream is borrowed.
  Chronicle(Stream& stream, Clock clock) : stream_(stream), clock_(std::move(clock)) {}

  /// From now on the sink gets events of these kinds. Those of the kinds that are `counted` only
  /// get their numbers, so that a sink without time for them sees later how many it has missed.
  /// With none of either, it gets nothing any more. Events that no sink wants or counts are not
  /// made; one missing number stands for all of a kind.
  void give(Sink& sink, Kinds kinds, Kinds counted = {});
  Stream& stream() const { return stream_; }

 private:
  struct Subscription {
    Sink* sink;
    Kinds kinds;
    Kinds counted;
  };

  void read(const Event& event) override;
  /// One number of each of these kinds is for the events that are not made from now on.
  void leave_gaps(Kinds kinds);

  Stream& stream_;
  const Clock clock_;
  std::vector<Subscription> subscriptions_;
  Kinds wanted_;                                                    // by some sink
  Kinds heard_;                                                     // wanted or counted
  std::array<std::uint64_t, std::variant_size_v<Event>> counts_{};  // by kind
};

}  // namespace ovid::observe
