#include "core/observe/text.hpp"

#include <string_view>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "core/base/shown.hpp"

namespace ovid::observe {
namespace {

/// Why a silence limit is what it is.
std::string path(base::Duration late, base::Duration round_trip) {
  return fmt::format("round trip {:.1f} ms, messages up to {:.1f} ms late", base::in_ms(round_trip),
                     base::in_ms(late));
}

/// Nothing if there is nothing to say about the path.
std::string limit(const SessionEnded& e) {
  if (e.late == base::Duration{} && e.round_trip == base::Duration{}) return {};
  return fmt::format(" (limit {:.1f} ms: {})", base::in_ms(e.limit), path(e.late, e.round_trip));
}

std::string evidence(const SessionEnded& e) {
  if (e.departure == Departure::Farewell) return "the peer has closed its node";
  if (e.departure == Departure::Disconnected) return "this node has disconnected it";
  if (e.departure == Departure::Closing) return "this node is closing";
  const double silent_ms = base::in_ms(e.silent);
  switch (e.cause) {
    case base::EndCause::Refused:
      return fmt::format("connection lost and refused, nothing received for {:.1f} ms", silent_ms);
    case base::EndCause::Silent:
      return fmt::format("silent for {:.1f} ms while this node was on time", silent_ms) + limit(e);
    case base::EndCause::NewIncarnation:
      return "restarted: a new incarnation answers on its port";
    case base::EndCause::PeerLeft:
      return fmt::format("the peer left the session, nothing received for {:.1f} ms", silent_ms);
    case base::EndCause::Gap:
      return "a record is missing";
    case base::EndCause::QueueFull:
      return "too many unacknowledged records";
    case base::EndCause::Unheard:
      return fmt::format("its last message, {:.1f} ms ago, reported that it receives nothing",
                         silent_ms) +
             limit(e);
  }
  return "?";
}

std::string text(const SessionBegan& e) {
  return fmt::format("up: incarnation {:016x}, session {:016x}.{:016x}", e.incarnation.value,
                     e.mine.value, e.theirs.value);
}

std::string text(const SessionEnded& e) {
  return fmt::format("down: {}; offered {}, acknowledged {}, in doubt {}, received {}", evidence(e),
                     e.offered, e.acknowledged, e.fate_unknown, e.received);
}

std::string text(const ConnectionMade& e) {
  return e.in_session ? "reconnected within the session" : "connected";
}

std::string text(const ConnectionLost&) {
  return "connection lost";
}

std::string text(const ConnectionRefused&) {
  return "connection refused";
}

std::string text(const ConnectionTimedOut&) {
  return "unreachable or timed out";
}

std::string range(std::uint64_t first, std::uint64_t count) {
  return count == 1 ? fmt::format("record {}", first)
                    : fmt::format("records {}..{}", first, first + count - 1);
}

std::string text(const RecordsSent& e) {
  return fmt::format("sent {}, {} bytes", range(e.first, e.count), e.bytes);
}

std::string text(const RecordsDelivered& e) {
  return "received " + range(e.first, e.count);
}

std::string text(const RecordsAcknowledged& e) {
  return fmt::format("acknowledged up to record {}", e.last);
}

std::string text(const Backpressure& e) {
  return fmt::format("{} bytes are unacknowledged: clients are {}", e.unacknowledged_bytes,
                     e.on ? "not read" : "read again");
}

std::string text(const Late& e) {
  return fmt::format("late by {:.1f} ms: failure timeout extended by up to {:.1f} ms",
                     base::in_ms(e.by), base::in_ms(e.doubt));
}

std::string text(const SilenceLimit& e) {
  return fmt::format("failure timeout {:.1f} ms: {}", base::in_ms(e.limit),
                     path(e.late, e.round_trip));
}

std::string text(const SilenceExcused& e) {
  return fmt::format(
      "silent for {:.1f} ms, but this node itself {}: the failure timeout is doubled once",
      base::in_ms(e.silent), e.because);
}

std::string text(const SecondProcess& e) {
  return fmt::format(
      "a second process with this id: incarnation {:016x} sends a hello while {:016x} "
      "still answers on its port (seen {})",
      e.greets.value, e.answers.value, base::counted(e.count, "time"));
}

std::string text(const NotReached& e, const Names& names) {
  std::string line = fmt::format("not reached for {} s:",
                                 std::chrono::floor<std::chrono::seconds>(e.lasting).count());
  for (const NotReached::Peer& each : e.peers)
    line += fmt::format("{} {} ({}{}{})", &each == e.peers.data() ? "" : ",", names.of(each.peer),
                        each.address, each.address.empty() ? "" : " ", each.failure);
  if (e.more > 0) line += fmt::format(", and {} more", e.more);
  return line;
}

std::string text(const Dropped& e) {
  return fmt::format("dropped {}: {}", e.count,
                     e.what.empty() ? text_of(e.reason) : std::string_view(e.what));
}

/// Without the end of the line.
std::string_view line(std::string_view text) {
  return text.substr(0, text.size() - (text.ends_with('\n') ? 1 : 0));
}

std::string text(const LineRead& e) {
  return fmt::format("client {} sent: {}", e.client.value, line(e.text));
}

std::string text(const Replied& e) {
  return fmt::format("reply to client {}: {}", e.client.value, line(e.text));
}

std::string text(const AgentNote& e) {
  return e.text;
}

std::string text(const NodeFailed& e) {
  return e.why;
}

std::string text(const NodeStarted& e) {
  const std::string master =
      e.master_port > 0 ? fmt::format(", master port {}", e.master_port) : "";
  return fmt::format("started: {} nodes, mesh port {}{}", e.nodes, e.mesh_port, master);
}

std::string text(const OptionRemark& e) {
  return e.text;
}

std::string in_brackets(std::string_view meaning) {
  return meaning.empty() ? "" : fmt::format(" ({})", meaning);
}

std::string text(const SignalEndsNode& e) {
  if (e.signal.empty()) return "stopped normally";
  return fmt::format("stopped by a signal: {}{}", e.signal, in_brackets(e.meaning));
}

std::string text(const SignalIgnored& e) {
  return fmt::format("ignored {}: {}{}", e.count, e.signal, in_brackets(e.meaning));
}

std::string text(const ClientDisconnected& e) {
  switch (e.reason) {
    case CloseReason::TooMany:
      return fmt::format(
          "client {} disconnected: too many clients ({} connected), the other file descriptors are "
          "reserved for peers; {} so far",
          e.client.value, e.connected, base::counted(e.count, "client"));
    case CloseReason::RepliesNotRead:
      return fmt::format(
          "client {} disconnected: it sent lines without reading the replies; {} so far",
          e.client.value, base::counted(e.count, "client"));
    case CloseReason::Tls:
    case CloseReason::Http:
      break;
  }
  return fmt::format("client {} disconnected: it speaks {}, as web browsers do; {} so far",
                     e.client.value, text_of(e.reason), base::counted(e.count, "client"));
}

std::string text(const LineTooLong& e) {
  return fmt::format("client {}: skipped a line of more than {} bytes; {} so far", e.client.value,
                     e.bytes_max, base::counted(e.count, "line"));
}

std::string text(const ConnectedToItself& e) {
  return fmt::format(
      "closed a connection to {} that led back to itself: no process listens there, and the port "
      "is ephemeral; {} so far",
      e.endpoint, base::counted(e.count, "connection"));
}

std::string text(const HandshakeMissing& e) {
  return fmt::format("mesh port: {} {} ZMTP handshake", base::counted(e.count, "connection"),
                     e.closed ? "closed before the" : "without a");
}

std::string text(const LinkState& e) {
  return fmt::format("link {}", text_of(e.state));
}

std::string text(const EpochDrawn& e) {
  return fmt::format("offers a session: {:016x}", e.mine.value);
}

std::string text(const RecordsOffered& e) {
  return "queued " + range(e.first, e.count);
}

std::string text(const RecordText& e) {
  const std::string part =
      e.text.size() < RecordText::kBytesMax ? "" : fmt::format(" (first {} bytes)", e.text.size());
  return fmt::format("{} record {}{}: {}", e.arrived ? "received" : "queued", e.number, part,
                     line(e.text));
}

std::string text(const Heartbeat& e) {
  const std::string ping = e.arrived ? "received ping" : "sent ping";
  return e.last == 0 ? ping : fmt::format("{}, acknowledging record {}", ping, e.last);
}

std::string text(const LinkFigures& e) {
  return fmt::format(
      "{}; offered {}, acknowledged {}, in doubt {}, received {}; {} bytes sent, {} received; "
      "round trip {:.1f} ms",
      text_of(e.state), e.offered, e.acknowledged, e.fate_unknown, e.received, e.bytes_sent,
      e.bytes_received, base::in_ms(e.round_trip));
}

std::string text(const NodeCrashes& e) {
  return fmt::format("agent {} crashes this node {}", e.agent,
                     e.when_sent ? "when its messages have arrived" : "at once");
}

std::string text(const IncarnationDrawn& e) {
  return fmt::format("incarnation {:016x}", e.incarnation.value);
}

std::string text(const NodeFigures& e) {
  return fmt::format("up for {:.1f} s; CPU time {:.2f} s, {:.1f} MiB; {} connected",
                     base::in_ms(e.up_since) / 1000, base::in_ms(e.cpu) / 1000,
                     static_cast<double>(e.memory_bytes) / (1 << 20),
                     base::counted(e.clients, "client"));
}

std::string_view zmq_type_of(SocketRole role) {
  switch (role) {
    case SocketRole::Mesh:
      return "ROUTER";
    case SocketRole::Peer:
      return "DEALER";
    case SocketRole::Clients:
      return "STREAM";
    case SocketRole::Feed:
      return "XPUB";
  }
  return "?";
}

std::string text(const SocketEvent& e) {
  std::string line =
      fmt::format("{} socket {}: {}", zmq_type_of(e.socket), text_of(e.socket), e.what);
  const std::string_view side = e.socket == SocketRole::Peer ? "remote" : "local";
  if (!e.endpoint.empty()) line += fmt::format(", {} {}", side, e.endpoint);
  if (e.descriptor) line += fmt::format(", descriptor {}", *e.descriptor);
  if (!e.error.empty()) line += fmt::format(": {}", e.error);
  return line;
}

std::string text(const GroupFigures& e) {
  return fmt::format("{}: {}; applied {}, lag {}, {}; {}, {}", e.group, e.role(), e.applied, e.lag,
                     base::counted(e.bytes, "byte"), base::counted(e.commits, "commit"),
                     base::counted(e.leader_changes, "leader change"));
}

/// Most events mention no node in their text.
template <typename E>
std::string text(const E& e, const Names&) {
  return text(e);
}

}  // namespace

std::string text_of(const Event& event, const Names& names) {
  return base::on_one_line(std::visit([&](const auto& e) { return text(e, names); }, event));
}

}  // namespace ovid::observe
