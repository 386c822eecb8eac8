#pragma once
// What the processes of nodes have recorded, in memory, as all views of a run read it.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/observe/event.hpp"
#include "core/observe/names.hpp"
#include "core/observe/stamp.hpp"
#include "core/record/entry.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::record {
class Run;
}

namespace ovid::view {

/// The recording was cut off together with its process, which was killed or has crashed. (Or the
/// process runs on, and this is a copy of its recording.)
struct Crashed {
  bool operator==(const Crashed&) const = default;
};

struct Told {
  observe::Stamp stamp;
  std::variant<observe::Event, record::Unknown, record::Missing, Crashed> what;
};

/// As in a recording; those that are no event of a node are "events_lost" and "crashed".
std::string_view name_of(const Told& told);
/// In one line, for people, without the peer.
std::string text_of(const Told& told, const observe::Names& names = {});
std::optional<base::NodeId> peer_of(const Told& told);

/// Which records of its session with the peer an event is about; `first` is 0 if it is about none.
struct Records {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
};
Records records_of(const Told& told);

/// One process of a node.
struct Process {
  base::NodeId node;
  std::vector<Told> events;  ///< in the order in which they happened
};

/// The events of all processes are numbered through: those of the first process first.
struct Run {
  std::vector<Process> processes;
  /// The promise whose breaking ended a simulated run.
  struct Broken {
    observe::WallTime at{};
    std::string why;
  };
  std::optional<Broken> broken;
  std::vector<std::string> damage;  ///< a line for each recording that cannot be read to its end
  observe::Names names{};
};

/// Number of an event in its run.
using EventNumber = std::uint32_t;

Run read(const record::Run& recorded);

}  // namespace ovid::view
