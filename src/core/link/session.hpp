#pragma once
// One session as its link knows it: its name, the records that the peer has not acknowledged, and
// those that have arrived and are to be acknowledged. A pure value that the link calls.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fifo.hpp"
#include "core/link/assembly.hpp"
#include "core/link/config.hpp"
#include "core/link/outbox.hpp"
#include "core/link/window.hpp"
#include "core/wire/envelope.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::link {

/// A session as one side sees it; the other side's is the same with the two exchanged.
struct SessionName {
  base::Epoch mine;
  base::Epoch peer;
  bool operator==(const SessionName&) const = default;
};

/// Owned by a link.
class Session {
 public:
  Session(const SessionName& name, base::Incarnation peer, const Config& config)
      : name_(name),
        peer_(peer),
        window_(config.learns() ? kForeignWaitMax : base::Duration::max(),
                config.first_window_records),
        awaits_confirmation_(config.awaits_confirmation),
        assembly_(std::max<std::size_t>(wire::kContentsBytesMax,
                                        config.terms ? config.terms->message_bytes_max : 0),
                  config.terms.has_value()) {}

  const SessionName& name() const { return name_; }
  base::Incarnation peer() const { return peer_; }
  /// Whether a message to the incarnation `self` is of this session.
  bool covers(const wire::Envelope& envelope, base::Incarnation self) const {
    return envelope.to_epoch == name_.mine && envelope.from_epoch == name_.peer &&
           envelope.from_incarnation == peer_ && envelope.to_incarnation == self;
  }

  Outbox& outbox() { return outbox_; }
  const Outbox& outbox() const { return outbox_; }
  /// Of the present connection.
  Window& window() { return window_; }
  /// Whether records of so many bytes that are offered now may be sent at once, some at least.
  bool takes(std::size_t bytes) const {
    return !outbox_.has_unsent() &&
           window_.admits(std::min(bytes, window_.slice()), outbox_.in_flight());
  }
  /// The connection is a new one: it has another path, and what is not acknowledged is sent again.
  void reconnected() {
    window_ = window_.anew();
    outbox_.rewind();
  }

  /// Number of the last record that has arrived, 0 for none.
  std::uint64_t received() const { return received_; }
  /// Whether records before number `first` are missing.
  bool misses_before(std::uint64_t first) const { return first > received_ + 1; }
  /// How many of the records from number `first` on have arrived before; none is missing.
  std::size_t known_from(std::uint64_t first) const { return received_ + 1 - first; }
  /// Number of messages that have arrived whole, of any number of records.
  std::uint64_t messages() const { return messages_; }
  /// The next record has arrived. Returns the message that it completes (Assembly::add).
  std::optional<std::string_view> receive(const wire::Record& record,
                                          std::span<const wire::Record> following = {}) {
    ++received_;
    const auto message = assembly_.add(record, following);
    if (message) ++messages_;
    if (message && awaits_confirmation_) held_.push_back(received_);
    return message;
  }
  std::vector<std::string>& parts() { return assembly_.parts(); }
  /// Confirms all messages but the last `held`. Returns whether that releases a message that has
  /// waited, so that its acknowledgement should leave at once.
  bool confirm(std::size_t held);
  /// Forgets the message that receive() returned last.
  void release_message() { assembly_.release(); }
  /// Whether the last record that arrived has ended a message that was too long for delivery.
  bool ended_too_long() const { return assembly_.ended_too_long(); }

  /// A message with the last of the records received so far has been read, `bytes` long. True if so
  /// many bytes are not yet acknowledged that the acknowledgement should not wait.
  bool owes_much(base::Time now, std::size_t bytes, const Config& config);
  /// When the records that have arrived are to be acknowledged, unless a record that this node
  /// sends does it before; kNever if there are none.
  base::Time acknowledge_at() const;
  /// A message that acknowledges received() has been handed over.
  void acknowledged() { unsaid_bytes_ = 0; }
  /// What arrives from now on is not to be acknowledged for some time.
  void withhold() { withheld_at_ = received_; }
  /// Number of the last record that may be acknowledged in that time.
  std::uint64_t withheld_at() const { return withheld_at_; }

  /// The head of a message in this session: records `first` .. first + count - 1, or a ping.
  wire::Envelope envelope(base::NodeId from, base::NodeId to, base::Incarnation self,
                          std::uint64_t first, std::uint32_t count) const;

 private:
  // What pings need comes first (Link::kHotBytes).
  SessionName name_;
  base::Incarnation peer_;
  std::uint64_t received_ = 0;
  std::size_t unsaid_bytes_ = 0;  // received since the last acknowledgement
  base::Time received_at_{};      // when the last record arrived
  Outbox outbox_;
  Window window_;
  std::uint64_t messages_ = 0;
  std::uint64_t withheld_at_ = 0;
  bool awaits_confirmation_;
  bool was_holding_ = false;
  base::Fifo<std::uint64_t> held_;  // The last record of each message that awaits confirm().
  Assembly assembly_;
};

}  // namespace ovid::link
