#pragma once

// Tells an agent that fails at every input of some kind from one that has met a bad request. It
// restarts after each failure, so nothing else in its state shows the difference. Only status and
// metrics depend on this.

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "replication/cluster/machine/instance.hpp"

namespace ovid::cluster {

class FailureStreaks {
 public:
  /// Counted apart, so that a timer that works does not hide calls that fail.
  enum class Source : std::uint8_t { Call, Read, AgentMessage, Timer, OtherEvent };

  static Source source_of(const agent::Event& event);
  void record(Source source, const Step& step);
  /// What follows the name of a failing agent; empty if it is not failing.
  std::string text() const;

  static auto fields(auto& self) { return std::tie(self.streaks_); }

 private:
  struct Streak {
    std::uint64_t length = 0;
    std::string failure{};  ///< the latest

    static auto fields(auto& self) { return std::tie(self.length, self.failure); }
  };

  std::map<Source, Streak> streaks_;
};

}  // namespace ovid::cluster
