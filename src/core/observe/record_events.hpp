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

/// Records `first` to `first + count - 1` from agents were queued for sending.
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

/// Records were handed to the connection, perhaps again. `messages` is the session's total.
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

/// Records arrived for the first time, and the messages that they complete went to the agents.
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

/// The peer has acknowledged all records up to `last`.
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

/// A record arrived or was sent. `text` has its first 64 bytes.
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

/// A ping arrived or was sent. It keeps an idle session alive, and acknowledges the records up to
/// `last`. Recordings omit these events.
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
