#pragma once
// Events to and from the bytes of a recording, by way of their own fields().

#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>

#include "core/observe/agent_event.hpp"
#include "core/observe/event.hpp"
#include "core/observe/stamp.hpp"
#include "core/record/numbers.hpp"
#include "core/record/schema.hpp"

namespace ovid::record {

/// A longer text is cut off there, and ends in "...".
inline constexpr std::size_t kTextBytesMax = 1000;
/// The same for the texts of agents.
inline constexpr std::size_t kAgentTextBytesMax = std::size_t{64} << 10;

// The kinds in this program's recordings: those of events, as in the variant; then the end of a
// recording; what only simulations have: a broken promise, and how to do the run again; and that a
// node had no time for events of some kinds; and what agents did.
inline constexpr std::size_t kEventKinds = std::variant_size_v<observe::Event> - 1;
static_assert(
    std::is_same_v<std::variant_alternative_t<kEventKinds, observe::Event>, observe::Heartbeat>,
    "the kind that is not in observe::kRecordable comes last");
inline constexpr std::size_t kClosed = kEventKinds;
inline constexpr std::size_t kBroken = kEventKinds + 1;
inline constexpr std::size_t kInputs = kEventKinds + 2;
inline constexpr std::size_t kLeftOut = kEventKinds + 3;
inline constexpr std::size_t kAgentEvent = kEventKinds + 4;
inline constexpr std::string_view kAgentEventName = "agent_event";
const Schema& schema();
/// The same as it stands in a recording.
const std::string& encoded_schema();

/// Precondition: the event is one of observe::kRecordable.
void append_fields(std::string& to, const observe::Event& event);
/// Precondition: kind < kEventKinds. If the input is not ok afterwards, the event is not whole.
observe::Event take_event(std::size_t kind, Input& from);

/// The entry's stamp has the time.
void append_agent_event(std::string& to, const observe::AgentEvent& event);
observe::AgentEvent take_agent_event(const observe::Stamp& stamp, Input& from);

}  // namespace ovid::record
