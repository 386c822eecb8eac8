#pragma once

// The calls in a damaged log, and which of them have been executed. A sender repeats a call until
// it learns that, so the log may have several copies. This takes the place of cluster::CallTable
// and cluster::Channels, whose sessions the lost entries may have opened or advanced.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "runtime/operator/salvage/log.hpp"

namespace ovid::salvage {

/// A call from a box, or a message from another group. Borrows the entry's text.
struct LoggedCall {
  /// The group and its life, or 0 and the box.
  using Sender = std::pair<cluster::GroupId, std::uint64_t>;

  std::uint64_t name = 0;
  Sender sender{};
  std::uint64_t session = 0;  ///< grows for one sender
  std::uint64_t after = 0;    ///< the number that must precede its entry
  cluster::Request request{};
  std::optional<std::uint16_t> port{};  ///< of a message
};
std::vector<LoggedCall> calls_in(const cluster::Requests& requests);
std::vector<LoggedCall> calls_in(const cluster::Packet& packet);
/// Empty for the other kinds of entries.
std::vector<LoggedCall> calls_in(const cluster::Entry& entry);

class Senders {
 public:
  /// The batches are those that follow the machine's state.
  Senders(const cluster::Machine& machine, std::span<const Batch> batches);

  /// Notes the header of an entry: another incarnation of a box ends its session.
  void meet(const cluster::Requests& requests);
  /// Whether the log has no later copy of the call. Ask once for each copy.
  bool take_copy(const LoggedCall& call);
  /// False if it has been executed, or a later session of its sender has had calls.
  bool is_open(const LoggedCall& call);
  /// Whether a replica would admit this open call now, if no entry were lost.
  bool is_next(const LoggedCall& call) const;
  /// The open call has had its one turn, whether or not it was executed.
  void close(const LoggedCall& call);
  /// Whether the same text comes again under a later layout, as it does after a redirect.
  bool is_rerouted(const LoggedCall& call) const;

 private:
  struct Session {
    std::uint64_t id = 0;
    std::uint64_t inherited = 0;  // the replica has executed the calls up to this one
    std::uint64_t highest = 0;    // of `inherited` and `executed`
    std::set<std::uint64_t> executed{};
    bool has_ended = false;
  };

  std::map<LoggedCall::Sender, Session> sessions_;
  std::map<cluster::BoxNumber, std::uint64_t> incarnations_;
  std::map<std::uint64_t, std::size_t> copies_;            // still to come, by name
  std::map<std::uint64_t, cluster::Version> last_routed_;  // by a hash of the sender and the text
};

}  // namespace ovid::salvage
