#pragma once

// The entries of a group's log. Views borrow from the encoded entry.

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "replication/cluster/layout/layout.hpp"
#include "replication/cluster/machine/group_clock.hpp"

namespace ovid::cluster {

struct Configure {
  static constexpr std::string_view kName = "configure";
  Layout layout;

  static auto fields(auto& self) { return std::tie(self.layout); }
};

struct ChangeVoters {
  static constexpr std::string_view kName = "voters";
  Voters voters;

  static auto fields(auto& self) { return std::tie(self.voters); }
};

/// The entries after this one are executed under the rules of this level.
struct RaiseLevel {
  static constexpr std::string_view kName = "level";
  Level level = kFirstLevel;

  static auto fields(auto& self) { return std::tie(self.level); }
};

/// Stops the agent. Only this version of its code executes the entries from here on, beginning with
/// a restart from the saved state.
struct SwitchVersion {
  static constexpr std::string_view kName = "version";
  AgentVersion version = kFirstAgentVersion;
  std::uint64_t code_hash = 0;  ///< of the leader, which has started from that state on trial

  static auto fields(auto& self) { return std::tie(self.version, self.code_hash); }
};

struct Restart {
  static constexpr std::string_view kName = "restart";
  base::Incarnation incarnation;

  static auto fields(auto& self) { return std::tie(self.incarnation); }
};

struct Request {
  std::uint64_t number = 0;
  Version routed = 0;  ///< the layout that chose this group
  std::string_view text{};
  agent::SlotRange slots{};  ///< The slots that it touches.
  std::uint64_t client = 0;  ///< tells the clients of a box apart; 0 below kLabeledLevel

  static auto fields(auto& self) { return std::tie(self.number, self.routed, self.text); }
  static auto added(auto& self) { return std::tie(self.slots, self.client); }
};

/// Calls that one box forwards. If `incarnation` is new, this only opens a session.
struct Requests {
  static constexpr std::string_view kName = "calls";
  GroupId group = 0;
  BoxNumber box = 0;
  std::uint64_t incarnation = 0;
  std::uint64_t session = 0;
  std::uint64_t attempt =
      0;  ///< grows when the box starts over; the group then repeats its results
  std::uint64_t received = 0;  ///< it needs no results up to this number, except those in `waiting`
  std::set<std::uint64_t> waiting{};
  std::uint64_t after = 0;  ///< the call that must have been executed before these
  std::vector<Request> calls{};

  static auto fields(auto& self) {
    return std::tie(self.group, self.box, self.incarnation, self.session, self.attempt,
                    self.received, self.waiting, self.after, self.calls);
  }
};

/// One side's half of the name of a session between two groups.
struct Side {
  std::uint64_t life = 0;  ///< constant, except in a group without a log
  std::uint64_t count = 0;

  static auto fields(auto& self) { return std::tie(self.life, self.count); }
  bool operator==(const Side&) const = default;
};

struct Numbered {
  std::uint64_t number = 0;
  std::uint16_t port = 0;
  std::string_view text{};
  agent::SlotRange slots{};

  static auto fields(auto& self) { return std::tie(self.number, self.port, self.text); }
  static auto added(auto& self) { return std::tie(self.slots); }
};

/// From one group to another: handshake, heartbeat, acknowledgement and messages.
struct Packet {
  static constexpr std::string_view kName = "packet";
  GroupId group = 0;
  GroupId from = 0;
  Side sender{};
  Side receiver{};
  std::uint64_t received = 0;
  Version resharded = 0;  ///< the sender accepts nothing more that an earlier layout has routed
  Version routed = 0;
  std::uint64_t after = 0;  ///< the message that must have arrived before these
  bool urgent = false;      ///< further messages may be waiting for the acknowledgement
  std::vector<Numbered> messages{};

  static auto fields(auto& self) {
    return std::tie(self.group, self.from, self.sender, self.receiver, self.received,
                    self.resharded, self.routed, self.after, self.urgent, self.messages);
  }
};

/// A message outside of any session. Only the simulator's unreliable network proposes it.
struct Datagram {
  static constexpr std::string_view kName = "datagram";
  GroupId from = 0;
  std::uint64_t life = 0;  ///< of the sender
  std::uint64_t number = 0;
  std::uint16_t port = 0;
  std::string_view text{};
  agent::SlotRange slots{};

  /// Of the `count`th message of a step, for traces.
  static std::uint64_t number_of(std::uint64_t step, std::uint64_t count) {
    return (step << 24) + count;
  }
  static auto fields(auto& self) {
    return std::tie(self.from, self.life, self.number, self.port, self.text, self.slots);
  }
};

struct Expire {
  static constexpr std::string_view kName = "expire";
  GroupId peer = 0;

  static auto fields(auto& self) { return std::tie(self.peer); }
};

struct Fire {
  static constexpr std::string_view kName = "timer";
  agent::TimerId id;
  std::uint64_t serial = 0;

  static auto fields(auto& self) { return std::tie(self.id, self.serial); }
};

struct TerminalInput {
  static constexpr std::string_view kName = "line";
  std::optional<std::string_view> line;  ///< nullopt: the input has ended

  static auto fields(auto& self) { return std::tie(self.line); }
};

/// Consecutive pieces of the slots of a move. A new leader begins again with the first.
struct Import {
  static constexpr std::string_view kName = "import";
  Version move = 0;
  std::vector<std::string_view> pieces{};
  bool first = true;
  bool last = true;
  std::set<std::uint16_t> ports{};        ///< with `first`: of the unanswered calls for these slots
  std::optional<agent::StepTime> time{};  ///< of the exporter, if its agent uses time
  std::uint64_t position = 0;             ///< of the first piece, from 1; 0 below kLabeledLevel

  static auto fields(auto& self) { return std::tie(self.move, self.pieces); }
  static auto added(auto& self) {
    return std::tie(self.first, self.last, self.ports, self.time, self.position);
  }

  /// The position of the entry that continues this one, or 0.
  std::uint64_t next_position() const { return position == 0 ? 0 : position + pieces.size(); }
};

using Entry = std::variant<Requests, Packet, Fire, TerminalInput, Expire, Restart, Import,
                           Configure, ChangeVoters, RaiseLevel, Timestamp, Datagram, SwitchVersion>;

}  // namespace ovid::cluster
