#include "core/record/encoder.hpp"

#include <variant>

#include "core/record/numbers.hpp"

namespace ovid::record {

std::string_view Encoder::begin_segment(std::uint32_t bytes, const observe::Stamp& first,
                                        const observe::Names& names) {
  if (header_.number++ == 0) header_.began = first.wall;
  header_.at = first.at;
  header_.wall = first.wall;
  last_ = first;
  seen_ = {};
  return bytes_ = record::encode(header_, encoded_schema() + record::encode(names), bytes);
}

/// Leaves room for the number of bytes that follow.
void Encoder::begin_entry(const observe::Stamp& stamp, std::size_t kind) {
  const base::Duration step = stamp.at - last_.at;
  const std::uint64_t seq = seen_[kind] + 1;
  const observe::WallTime wall = last_.wall + step;
  const bool unexpected = stamp.seq != seq || stamp.wall != wall;
  bytes_.assign(kNumberBytesMax, '\0');
  append_number(bytes_, kind * 2 + (unexpected ? 1 : 0));
  append_number(bytes_, folded(step.count()));
  if (unexpected) {
    append_number(bytes_, folded(static_cast<std::int64_t>(stamp.seq - seq)));
    append_number(bytes_, folded((stamp.wall - wall).count()));
  }
  last_ = stamp;
  seen_[kind] = stamp.seq;
}

std::string_view Encoder::finish_entry() {
  char length[kNumberBytesMax];
  const std::size_t bytes = put_number(length, bytes_.size() - kNumberBytesMax);
  bytes_.replace(kNumberBytesMax - bytes, bytes, length, bytes);
  return std::string_view(bytes_).substr(kNumberBytesMax - bytes);
}

std::string_view Encoder::encode(const observe::Stamp& stamp, const observe::Event& event) {
  if (const auto* drawn = std::get_if<observe::IncarnationDrawn>(&event))
    header_.incarnation = drawn->incarnation;
  begin_entry(stamp, event.index());
  append_fields(bytes_, event);
  return finish_entry();
}

std::string_view Encoder::encode(const observe::Stamp& stamp, const observe::AgentEvent& event) {
  begin_entry(stamp, kAgentEvent);
  append_agent_event(bytes_, event);
  return finish_entry();
}

std::string_view Encoder::encode_closed() {
  begin_entry({1, last_.at, last_.wall}, kClosed);
  return finish_entry();
}

std::string_view Encoder::encode_left_out(const observe::Stamp& stamp, std::string_view kinds) {
  begin_entry({seen_[kLeftOut] + 1, stamp.at, stamp.wall}, kLeftOut);
  append_text(bytes_, kinds);
  return finish_entry();
}

std::string_view Encoder::encode_broken(std::string_view why) {
  begin_entry({1, last_.at, last_.wall}, kBroken);
  append_text(bytes_, why);
  return finish_entry();
}

std::string_view Encoder::encode_inputs(const Inputs& inputs) {
  begin_entry({1, last_.at, last_.wall}, kInputs);
  append_text(bytes_, inputs.command);
  append_text(bytes_, inputs.scenario);
  return finish_entry();
}

}  // namespace ovid::record
