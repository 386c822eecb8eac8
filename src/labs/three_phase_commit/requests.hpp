#pragma once
// The adds and deletes that this process's master has asked for and that have no answer yet. Each
// gets its answer once, in order, whatever happens to coordinators meanwhile.

#include <cstdint>
#include <deque>
#include <optional>

#include "labs/three_phase_commit/message.hpp"
#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

class Requests {
 public:
  void begin(base::NodeId self, std::uint64_t life) { next_ = {self, life, 1}; }
  void add(base::ClientId client, Operation operation);
  bool empty() const { return open_.empty(); }

  /// The next coordinator knows of none.
  void take_back();
  /// Sends the coordinator what it does not know.
  void pass_on(base::NodeId coordinator, agent::Effects& effects);
  void decided(const Decision& decision);
  /// Everybody has carried out what was decided so far, so the master may know.
  void answer_decided(agent::Effects& effects);

 private:
  struct Open {
    Request request;
    base::ClientId client;
    std::optional<Outcome> outcome{};  // once it is decided
    bool passed_on = false;
  };

  RequestId next_;
  std::deque<Open> open_;
};

}  // namespace ovid::three_phase_commit
