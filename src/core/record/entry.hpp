#pragma once
// What a recording tells, one entry after the other.

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "core/observe/event.hpp"
#include "core/observe/stamp.hpp"

namespace ovid::record {

/// An event of a kind that this program does not know, or knows with other fields: the recording is
/// from another version of Ovid.
struct Unknown {
  std::string kind;
  std::vector<std::pair<std::string, std::string>> fields;  ///< names and values, as text
  bool operator==(const Unknown&) const = default;
};

/// So many events of a kind are missing before the next event of that kind. They were left out, or
/// their place was needed for later ones.
struct Missing {
  std::string kind;         ///< or several, if it is not known how many are missing
  std::uint64_t count = 0;  ///< 0: not known, and perhaps none
  bool operator==(const Missing&) const = default;
};

/// The last entry, unless the process was killed (or still lives). It has ended in order, has gone
/// on without a recording because the disk was full, or lives at the end of a simulated run.
struct Closed {
  bool operator==(const Closed&) const = default;
};

/// The first promise that was broken in a simulated run, which ended there.
struct Broken {
  std::string why;
  bool operator==(const Broken&) const = default;
};

/// How a simulated run is done again. As nothing else decides what happens in it, these are the
/// inputs of all its nodes.
struct Inputs {
  std::string command;   ///< "ovid sim ..."
  std::string scenario;  ///< the script's text; empty: none
  bool operator==(const Inputs&) const = default;
};

struct Entry {
  observe::Stamp stamp;
  std::variant<observe::Event, Unknown, Missing, Closed, Broken, Inputs, observe::AgentEvent> what;
  bool operator==(const Entry&) const = default;
};

}  // namespace ovid::record
