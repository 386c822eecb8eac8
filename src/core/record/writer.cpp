#include "core/record/writer.hpp"

#include "core/record/format.hpp"

namespace ovid::record {

void Writer::write(const observe::Stamp& stamp, const observe::Event& event) {
  if (segment_.size() >= kSegmentBytes) finish();
  std::string_view entry = encoder_.encode(stamp, event);
  if (segment_.empty()) {
    // The encoder has seen the event, so the header has the incarnation if this is the event that
    // tells it.
    segment_ = encoder_.begin_segment(0, stamp);
    entry = encoder_.encode(stamp, event);
  }
  segment_ += entry;
}

void Writer::write(const observe::AgentEvent& event) {
  const base::Duration at = event.at.value_or(base::Duration());
  const observe::Stamp stamp{++agent_events_, base::Time(at), observe::WallTime(at)};
  if (segment_.size() >= kSegmentBytes) finish();
  if (segment_.empty()) segment_ = encoder_.begin_segment(0, stamp);
  segment_ += encoder_.encode(stamp, event);
}

void Writer::close() {
  if (!segment_.empty()) segment_ += encoder_.encode_closed();
}

void Writer::write_broken(observe::WallTime at, std::string_view why) {
  segment_ = encoder_.begin_segment(0, {0, {}, at});
  segment_ += encoder_.encode_broken(why);
}

void Writer::write_inputs(const Inputs& inputs) {
  segment_ = encoder_.begin_segment(0, {});
  segment_ += encoder_.encode_inputs(inputs);
}

void Writer::write_names(const observe::Names& names) {
  if (!names.empty()) segment_ = encoder_.begin_segment(0, {}, names);
}

void Writer::finish() {
  if (segment_.empty()) return;
  set_size(segment_);
  output_(segment_);
  segment_.clear();
}

}  // namespace ovid::record
