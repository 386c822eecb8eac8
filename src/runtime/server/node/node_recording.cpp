#include "runtime/server/node/node_recording.hpp"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "platform/zeromq/now.hpp"

namespace ovid::app {
namespace {

/// To know what recording costs, so many events are taken for as expensive as the last one.
constexpr int kMeasuredOneIn = 16;
/// What it takes to make an event and to remove it.
constexpr base::Duration kMaking = std::chrono::nanoseconds(200);
/// More than that is no work, but another process that had the processor.
constexpr base::Duration kTookMax = std::chrono::microseconds(20);

/// Steps resume when so much time is saved, so that they come in runs.
constexpr base::Duration kStepsPause = std::chrono::milliseconds(50);
constexpr std::string_view kStepKinds = "steps of agent_event";

disk::Recording make(const NodeRecording::Options& options, base::NodeId self) {
  return options.file.empty()
             ? disk::make_next_recording(options.folder, fmt::format("{}", self.value))
             : disk::make_recording(options.file);
}

}  // namespace

NodeRecording::NodeRecording(const Options& options, base::NodeId self, std::int64_t nodes,
                             observe::Chronicle& chronicle,
                             std::function<void(const std::string&)> tell)
    : NodeRecording(make(options, self), options, self, nodes, chronicle, std::move(tell)) {}

NodeRecording::NodeRecording(disk::Recording made, const Options& options, base::NodeId self,
                             std::int64_t nodes, observe::Chronicle& chronicle,
                             std::function<void(const std::string&)> tell)
    : chronicle_(chronicle),
      path_(std::move(made.path)),
      tell_(std::move(tell)),
      encoder_(self, nodes) {
  tape_.emplace(std::move(made.file), (options.mib_max << 20) / disk::Tape::kSegmentBytes);
  chronicle_.give(*this, kKinds);
}

NodeRecording::~NodeRecording() {
  chronicle_.give(*this, {});
  if (tape_) tape_->append_last(encoder_.encode_closed());
}

void NodeRecording::take(const observe::Stamp& stamp, const observe::Event& event) {
  if (!tape_) return;
  const bool has_new_names =
      std::holds_alternative<observe::SessionBegan>(event) && names_ != chronicle_.stream().names();
  if ((has_new_names || !tape_->append(encoder_.encode(stamp, event))) && begin_segment(stamp))
    tape_->append(encoder_.encode(stamp, event));
  if (tape_) keep_to_budget(stamp);
}

bool NodeRecording::has_time_for_steps() {
  if (!tape_) return false;
  const base::Time now = net::now();
  const bool was_without = without_steps_;
  without_steps_ = !steps_budget_.allows(now, was_without ? kStepsPause : base::Duration());
  if (without_steps_ && !was_without) {
    const observe::Stamp stamp{0, now, std::chrono::system_clock::now()};
    if (!tape_->append(encoder_.encode_left_out(stamp, kStepKinds)) && begin_segment(stamp))
      tape_->append(encoder_.encode_left_out(stamp, kStepKinds));
  }
  return !without_steps_;
}

void NodeRecording::take(std::span<observe::AgentEvent> events) {
  observe::Stamp stamp{0, net::now(), std::chrono::system_clock::now()};
  for (observe::AgentEvent& each : events) {
    stamp.seq = ++agent_events_;
    each.at = stamp.wall.time_since_epoch();
    if (tape_ && !tape_->append(encoder_.encode(stamp, each)) && begin_segment(stamp))
      tape_->append(encoder_.encode(stamp, each));
  }
  // Making the events has taken about as long as writing them.
  if (events.front().begins_step()) spend_on_steps(2 * (net::now() - stamp.at));
}

void NodeRecording::keep_to_budget(const observe::Stamp& stamp) {
  if (++taken_ % kMeasuredOneIn != 0) return;
  budget_.spend(std::min(net::now() - stamp.at + kMaking, kTookMax) * kMeasuredOneIn);
  if (budget_.allows(stamp.at) || without_texts_) return;
  without_texts_ = true;
  tape_->append(encoder_.encode_left_out(stamp, "line_read, replied, text_of_record"));
  chronicle_.give(*this, kKinds - observe::kTexts);
}

void NodeRecording::read(const node::Input& input) {
  if (!without_texts_ || !tape_) return;
  const auto* turn = std::get_if<node::TurnBegins>(&input);
  if (!turn || !budget_.allows(turn->now, observe::Budget::kPause)) return;
  without_texts_ = false;
  chronicle_.give(*this, kKinds);
}

bool NodeRecording::begin_segment(const observe::Stamp& first) {
  try {
    const base::Time began = net::now();
    names_ = chronicle_.stream().names();
    tape_->begin_segment(encoder_.begin_segment(disk::Tape::kSegmentBytes, first, names_));
    budget_.spend(std::min(net::now() - began, observe::Budget::kSavedMax));
    return true;
  } catch (const std::system_error& error) {
    tape_->append_last(encoder_.encode_closed());
    tape_.reset();
    chronicle_.give(*this, observe::Kinds::of<observe::NodeFailed>());  // none costs anything now
    tell_(fmt::format("recording {} stopped: {}", path_, error.what()));
    return false;
  }
}

}  // namespace ovid::app
