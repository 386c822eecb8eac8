#pragma once
// A recording in memory, for those who need not fear that their process is killed: the simulator,
// and whoever collects what others tell.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "core/observe/event.hpp"
#include "core/observe/stamp.hpp"
#include "core/record/encoder.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::record {

/// For one process of a node. Segments are given away when they are complete: while it is used, or
/// by finish().
class Writer {
 public:
  using Output = std::function<void(std::string_view)>;
  static constexpr std::size_t kSegmentBytes = std::size_t{64} << 10;  ///< or little more

  Writer(base::NodeId node, std::int64_t nodes, Output output)
      : encoder_(node, nodes), output_(std::move(output)) {}

  void write(const observe::Stamp& stamp, const observe::Event& event);
  /// For a writer for kNobody.
  void write(const observe::AgentEvent& event);
  /// The last entry, see Closed. Nothing if there is no other.
  void close();
  // Each is the only entry of a writer for kNobody.
  void write_broken(observe::WallTime at, std::string_view why);
  void write_inputs(const Inputs& inputs);
  void write_names(const observe::Names& names);
  void finish();

 private:
  Encoder encoder_;
  const Output output_;
  std::string segment_;  // the present one; empty: none
  std::uint64_t agent_events_ = 0;
};

}  // namespace ovid::record
