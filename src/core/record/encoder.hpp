#pragma once
// Writes the bytes of a recording (format.hpp), for whoever keeps them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/observe/event.hpp"
#include "core/observe/stamp.hpp"
#include "core/record/codec.hpp"
#include "core/record/entry.hpp"
#include "core/record/format.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::record {

/// For one process of a node. What is returned is valid until the next call.
class Encoder {
 public:
  Encoder(base::NodeId node, std::int64_t nodes) {
    header_.node = node;
    header_.nodes = nodes;
    header_.number = 0;
  }

  /// Begins the next segment, which has this size; the stamp is that of its first entry.
  std::string_view begin_segment(std::uint32_t bytes, const observe::Stamp& first,
                                 const observe::Names& names = {});
  // Entries, for the present segment.
  std::string_view encode(const observe::Stamp& stamp, const observe::Event& event);
  std::string_view encode(const observe::Stamp& stamp, const observe::AgentEvent& event);
  std::string_view encode_closed();
  /// From here on, events of these kinds may be missing.
  std::string_view encode_left_out(const observe::Stamp& stamp, std::string_view kinds);
  std::string_view encode_broken(std::string_view why);
  std::string_view encode_inputs(const Inputs& inputs);

 private:
  void begin_entry(const observe::Stamp& stamp, std::size_t kind);
  std::string_view finish_entry();

  Header header_;  // of the present segment
  observe::Stamp last_;
  std::array<std::uint64_t, kAgentEvent + 1> seen_{};  // last seq of each kind, in this segment
  std::string bytes_;
};

}  // namespace ovid::record
