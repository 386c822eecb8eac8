#pragma once
// Records a simulated run (record/format.hpp): what happens in each process of each node, and the
// promise that was broken. Wall time is the time since the run began; all nodes have the same.

#include <array>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "core/observe/event.hpp"
#include "core/record/writer.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::sim {

/// Owned by the world. Changes nothing.
class Recording {
 public:
  /// `output` gets the recording in pieces.
  Recording(std::int64_t nodes, record::Writer::Output output)
      : nodes_(nodes), output_(std::move(output)) {}

  /// In the node's `life`-th process; `local` is the time on its clock.
  void happened(base::NodeId node, int life, base::Time local, base::Time now,
                const observe::Event& event);
  void happened(const observe::AgentEvent& event) { agents_.write(event); }
  /// The node's process lives at the end of the run.
  void lives(base::NodeId node);
  void broken(base::Time now, std::string_view why);
  /// Call last.
  void finish();

 private:
  struct Process {
    int life;
    record::Writer writer;
    std::array<std::uint64_t, record::kEventKinds> counts{};  // by kind
  };

  const std::int64_t nodes_;
  const record::Writer::Output output_;
  std::map<base::NodeId, Process> processes_;
  record::Writer agents_{record::kNobody, nodes_, output_};
};

}  // namespace ovid::sim
