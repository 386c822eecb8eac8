#pragma once

// Puts the events of a box's agents and callers into the recording of its node.

#include <functional>
#include <optional>
#include <span>

#include "platform/zeromq/now.hpp"
#include "replication/cluster/machine/tracer.hpp"
#include "runtime/server/node/node_recording.hpp"

namespace ovid::app {

class AgentRecording final : public cluster::TraceSink {
 public:
  /// The recording is borrowed, and begins later.
  explicit AgentRecording(std::optional<NodeRecording>& recording) : recording_(recording) {}

  bool wants_steps() override { return recording_ && recording_->has_time_for_steps(); }
  void charge(const std::function<void()>& work) override {
    const base::Time began = net::now();
    work();
    if (recording_) recording_->spend_on_steps(net::now() - began);
  }
  void take(std::span<observe::AgentEvent> events, bool is_replay) override {
    if (recording_ && !is_replay) recording_->take(events);
  }

 private:
  std::optional<NodeRecording>& recording_;
};

}  // namespace ovid::app
