#pragma once
// How an agent of a service file appears in traces and diagrams.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/event.hpp"

namespace ovid::agent {

/// An optional second base class of an Agent. Called between steps, and only while somebody traces.
/// Without it, messages are shown as they are, timers by number, and no fields.
class Describing {
 public:
  using Fields = std::vector<std::pair<std::string, std::string>>;

  virtual ~Describing() = default;
  /// A message, request or reply that this agent sends or receives.
  virtual std::string describe_message(std::string_view contents) const {
    return std::string(contents);
  }
  /// A timer that is set.
  virtual std::string describe_timer(TimerId id) const { return std::to_string(id.value); }
  /// Names and values. A trace shows those that a step has changed.
  virtual Fields describe_fields() const { return {}; }
};

}  // namespace ovid::agent
