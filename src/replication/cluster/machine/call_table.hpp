#pragma once

// The replicated state of calls from outside: one session for each box, which makes a retransmitted
// call execute once, and the ports that open calls have borrowed.

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "replication/cluster/layout/calls.hpp"
#include "replication/cluster/machine/entry.hpp"

namespace ovid::cluster {

/// The group's response to Requests.
struct Results {
  static constexpr std::string_view kName = "results";
  GroupId group = 0;
  BoxNumber box = 0;
  std::uint64_t incarnation = 0;
  std::uint64_t session = 0;
  std::uint64_t executed = 0;  ///< no call up to this number will be executed any more
  std::uint64_t refused = 0;   ///< if not 0: the later calls of this attempt must be sent again
  std::vector<std::pair<std::uint64_t, Result>> results{};
  /// Of the internal calls (Kind::is_internal) that have just been executed, by their numbers.
  std::vector<std::pair<std::uint64_t, std::chrono::microseconds>> costs{};
  std::uint64_t senders = 0;  ///< with `costs`: how many boxes have lately sent such calls

  static auto fields(auto& self) {
    return std::tie(self.group, self.box, self.incarnation, self.session, self.executed,
                    self.refused, self.results);
  }
  static auto added(auto& self) { return std::tie(self.costs, self.senders); }
};

struct CallSession {
  std::uint64_t incarnation = 0;
  std::uint64_t id = 0;  ///< never reused, so the calls of a replaced session are never accepted
  std::uint64_t attempt = 0;
  std::uint64_t executed = 0;  ///< rises from entry to entry; only such calls have results or ports
  std::uint64_t open = 0;      ///< calls that the box was last known to wait for
  std::vector<std::pair<std::uint64_t, Result>> results{};  ///< until the box acknowledges them
  std::uint64_t result_bytes = 0;

  static auto fields(auto& self) {
    return std::tie(self.incarnation, self.id, self.attempt, self.executed, self.open, self.results,
                    self.result_bytes);
  }
};

struct Borrower {
  BoxNumber box = 0;
  std::uint64_t session = 0;  ///< 0: the call has failed, but the agent may still answer it
  std::uint64_t number = 0;
  agent::SlotRange slots{};  ///< The slots whose state may refer to the port.
  std::uint64_t others = 0;  ///< calls of other groups that have had the same port

  static auto fields(auto& self) { return std::tie(self.box, self.session, self.number); }
  static auto added(auto& self) { return std::tie(self.slots, self.others); }
};

class CallTable {
 public:
  /// What the leader sends, by session. Null on a replica that sends nothing.
  using Outbox = std::map<std::uint64_t, Results>*;

  const std::map<BoxNumber, CallSession>& sessions() const { return sessions_; }
  /// Processes the header. False if the calls must be ignored.
  bool accept(const Requests& requests, Outbox out);
  /// Marks a call as executed. False for a duplicate, and while too many results are
  /// unacknowledged. Those of fewer than `counted_bytes_min` do not count.
  bool admit(BoxNumber box, std::uint64_t number, Outbox out, std::size_t counted_bytes_min = 0);
  /// Undoes the admission of the call that has just borrowed this port. `executed` is what its
  /// session had before.
  void postpone(std::uint16_t port, std::uint64_t executed, Outbox out);
  /// Makes the box send its remaining calls again.
  void refuse(BoxNumber box, Outbox out) const;
  void finish(BoxNumber box, std::uint64_t number, Result result, Outbox out);
  void report_cost(BoxNumber box, std::uint64_t number, base::Duration cost, Outbox out) const;

  /// Nullopt if all ports are reserved or borrowed.
  std::optional<std::uint16_t> borrow(BoxNumber box, const Request& call,
                                      const std::set<std::uint16_t>& reserved);
  /// Frees the port. False if it is not borrowed.
  bool answer(std::uint16_t port, std::string text, Outbox out);
  void fail_open_calls(const std::string& why, Outbox out);
  /// Whether most ports are held by calls that nobody waits for.
  bool leaks_ports() const;
  void free_ports() { ports_.clear(); }
  std::set<std::uint16_t> borrowed_ports(agent::SlotRange slots = {}) const;
  /// Groups begin at different ports, so that inherit_ports() rarely finds one of them in use.
  void spread_ports(GroupId group);
  /// For the ports of another group's calls, which have arrived with the agent's state. They are
  /// not lent until the agent has answered them, and those answers are dropped. A call that has one
  /// of them already fails, because its answer could not be told from the other.
  void inherit_ports(const std::set<std::uint16_t>& ports, agent::SlotRange slots = {},
                     Outbox out = nullptr);

  static auto fields(auto& self) {
    return std::tie(self.sessions_, self.last_session_, self.ports_, self.last_port_);
  }

 private:
  Results& response(BoxNumber box, Outbox out) const;
  bool is_awaited(const Borrower& call) const;

  std::map<BoxNumber, CallSession> sessions_;
  std::uint64_t last_session_ = 0;
  std::map<std::uint16_t, Borrower> ports_;
  std::uint16_t last_port_ = 0;
};

}  // namespace ovid::cluster
