#pragma once
// What becomes of the records of a session. See link_events.hpp for what each event has. Records
// are numbered per session, from 1. A long message of an agent is several records.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "ovid/base/ids.hpp"
#include "ovid/base/severity.hpp"

namespace ovid::observe {

/// Agents have sent records first .. first + count - 1 to the peer; they wait for the connection.
struct RecordsOffered {
  static constexpr std::string_view kName = "records_offered";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("first", first), f("count", count);
  }
  bool operator==(const RecordsOffered&) const = default;
};

/// Records first .. first + count - 1 were handed to the connection, perhaps again.
struct RecordsSent {
  static constexpr std::string_view kName = "records_sent";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;     ///< of the body
  std::uint64_t messages = 0;  ///< of the session, that end with one of these or before
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("first", first), f("count", count), f("bytes", bytes);
    f("messages", messages);
  }
  bool operator==(const RecordsSent&) const = default;
};

/// Records first .. first + count - 1 have arrived for the first time, and go to the agents.
struct RecordsDelivered {
  static constexpr std::string_view kName = "records_delivered";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  std::uint64_t messages = 0;  ///< of the session, that end with one of these or before
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("first", first), f("count", count), f("messages", messages);
  }
  bool operator==(const RecordsDelivered&) const = default;
};

/// The peer has acknowledged all records up to this one.
struct RecordsAcknowledged {
  static constexpr std::string_view kName = "records_acknowledged";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  std::uint64_t last = 0;
  std::uint64_t messages = 0;  ///< of the session, that end with this record or before
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("last", last), f("messages", messages);
  }
  bool operator==(const RecordsAcknowledged&) const = default;
};

/// The beginning of a record's contents.
struct RecordText {
  static constexpr std::string_view kName = "text_of_record";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  static constexpr std::size_t kBytesMax = 64;
  base::NodeId peer;
  std::uint64_t number = 0;
  bool arrived = false;  ///< from the peer; otherwise it is for the peer
  std::string text;      ///< at most kBytesMax bytes
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("number", number), f("arrived", arrived), f("text", text);
  }
  bool operator==(const RecordText&) const = default;
};

/// A ping of the session was sent or received. Pings keep an idle session alive, and acknowledge
/// records when there are none to send in the other direction.
struct Heartbeat {
  static constexpr std::string_view kName = "heartbeat";
  static constexpr base::Severity kSeverity = base::Severity::Trace;
  base::NodeId peer;
  bool arrived = false;    ///< from the peer; otherwise it was sent to the peer
  std::uint64_t last = 0;  ///< the ping acknowledges all records up to this one
  template <typename F>
  void fields(F&& f) const {
    f("peer", peer), f("arrived", arrived), f("last", last);
  }
  bool operator==(const Heartbeat&) const = default;
};

}  // namespace ovid::observe
