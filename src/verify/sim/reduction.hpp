#pragma once
// The part of a service's run that a shrunk counterexample keeps.
//
// A seed plans its calls and its message faults before the run, each with a number and a time, so
// leaving one out does not move the others. Times in that plan are called planned; a run without
// some intervals of the plan has shorter, actual times.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/base/time.hpp"

namespace ovid::sim {

struct CallId {
  std::size_t slot = 0;     ///< in the plan, which gives it a caller and a time
  std::size_t request = 0;  ///< among those of the caller's workload

  bool operator==(const CallId&) const = default;
};

/// The random number that has decided what a fault did to one message.
struct Draw {
  std::size_t fault = 0;
  std::uint64_t number = 0;  ///< in the fault's random stream
  base::Duration at{};       ///< when the message was sent; planned, in whole microseconds

  bool operator==(const Draw&) const = default;
};

struct Reduction {
  struct Interval {
    base::Duration first{};
    base::Duration end{};

    bool operator==(const Interval&) const = default;
  };

  std::optional<std::vector<CallId>> calls{};                ///< by slot; nullopt: all
  std::optional<std::vector<std::size_t>> message_faults{};  ///< ascending; nullopt: all
  std::vector<Interval> cuts{};  ///< of planned time, in whole ms; ascending and disjoint
  bool plain = false;            ///< fast disks and links, and no faults but those listed
  std::uint64_t variant = 0;     ///< other than 0: other random latencies and timers
  /// By fault. A message gets the draw that is nearest in time, and so keeps its fate if earlier
  /// ones are left out. A fault without any draws its numbers in order.
  std::vector<Draw> draws{};

  /// A time inside a cut maps to the moment of that cut.
  base::Duration actual(base::Duration planned) const;
  base::Duration planned(base::Duration actual) const;
  /// Whether one cut contains both planned times.
  bool omits(base::Duration first, base::Duration last) const;
  /// Also leaves out this interval of actual time.
  void cut(Interval actual);

  bool operator==(const Reduction&) const = default;
};

/// One word for `--case`, such as "c12.5,c40.9,m17,d17.2.9140250,t600-9100,p".
std::string text_of(const Reduction& reduction);
std::optional<Reduction> parse_reduction(std::string_view text);

/// The planned calls and message faults that took effect in a run, with actual times.
struct Usage {
  struct Call {
    CallId id{};
    base::Duration at{};
    std::string text{};
  };
  struct Fault {
    std::size_t number = 0;
    base::Duration at{};
    base::Duration end{};
    std::string text{};
  };

  std::vector<Call> calls{};
  std::vector<Fault> message_faults{};
  std::vector<Draw> draws{};
  std::uint64_t steps = 0;  ///< of agents, on all replicas
};

}  // namespace ovid::sim
