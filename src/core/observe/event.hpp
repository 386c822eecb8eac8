#pragma once
// Anything that happens in a node, as one value: compared, printed, and taken apart field by field.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "core/observe/group_events.hpp"
#include "core/observe/link_events.hpp"
#include "core/observe/node_events.hpp"
#include "core/observe/record_events.hpp"
#include "core/observe/socket_events.hpp"
#include "ovid/base/severity.hpp"

namespace ovid::observe {

using Event =
    std::variant<SessionBegan, SessionEnded, ConnectionMade, ConnectionLost, ConnectionRefused,
                 ConnectionTimedOut, RecordsSent, RecordsDelivered, RecordsAcknowledged,
                 Backpressure, Late, SilenceLimit, SilenceExcused, SecondProcess, NotReached,
                 Dropped, LineRead, Replied, AgentNote, NodeFailed, NodeStarted, OptionRemark,
                 SignalEndsNode, SignalIgnored, ClientDisconnected, LineTooLong, ConnectedToItself,
                 HandshakeMissing, LinkState, EpochDrawn, RecordsOffered, RecordText, LinkFigures,
                 NodeCrashes, IncarnationDrawn, NodeFigures, SocketEvent, GroupFigures, Heartbeat>;

/// The severity of each kind, in the order of the variant; of a kind with several, the highest.
template <typename... E>
constexpr std::array<base::Severity, sizeof...(E)> severities_of(const std::variant<E...>*) {
  return {E::kSeverity...};
}

/// A set of kinds of events.
class Kinds {
 public:
  static_assert(std::variant_size_v<Event> <= 64);

  constexpr Kinds() = default;
  template <typename... E>
  static constexpr Kinds of() {
    return Kinds((bit<E>() | ... | 0));
  }
  static constexpr Kinds all() { return at_least(base::Severity::Trace); }
  /// Kinds of which some events are at least this severe.
  static constexpr Kinds at_least(base::Severity severity) {
    constexpr auto kSeverities = severities_of(static_cast<const Event*>(nullptr));
    Kinds kinds;
    for (std::size_t i = 0; i < kSeverities.size(); ++i)
      kinds.bits_ |= std::uint64_t{kSeverities[i] >= severity} << i;
    return kinds;
  }

  template <typename E>
  constexpr bool has() const {
    return (bits_ & bit<E>()) != 0;
  }
  constexpr bool has(const Event& event) const { return (bits_ >> event.index() & 1) != 0; }
  friend constexpr Kinds operator|(Kinds a, Kinds b) { return Kinds(a.bits_ | b.bits_); }
  friend constexpr Kinds operator-(Kinds a, Kinds b) { return Kinds(a.bits_ & ~b.bits_); }
  constexpr bool operator==(const Kinds&) const = default;

 private:
  constexpr explicit Kinds(std::uint64_t bits) : bits_(bits) {}

  template <typename E, std::size_t Index = 0>
  static constexpr std::uint64_t bit() {
    if constexpr (std::same_as<E, std::variant_alternative_t<Index, Event>>)
      return std::uint64_t{1} << Index;
    else
      return bit<E, Index + 1>();
  }

  std::uint64_t bits_ = 0;
};

/// The kinds that a recording can hold. Heartbeats would crowd out everything else in an idle grid.
inline constexpr Kinds kRecordable = Kinds::all() - Kinds::of<Heartbeat>();

std::string_view name_of(const Event& event);
base::Severity severity_of(const Event& event);
/// The peer that it is about, if it is about one.
std::optional<base::NodeId> peer_of(const Event& event);

/// Whether the log gets a line: of events that repeat, only the 1st, 10th, 100th ... does, so that
/// garbage from outside cannot fill a disk.
bool is_worth_a_line(const Event& event);
/// The same by how often it has happened so far, this time included.
bool is_worth_a_line(std::uint64_t count);

}  // namespace ovid::observe
