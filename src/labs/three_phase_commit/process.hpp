#pragma once
// A replicated playlist, Lab 1 of Cornell's CS 5414: each process has all songs, and masters change
// them by three-phase commit. The commands are those of master_command.hpp.
// docs/labs/three-phase-commit.md explains the protocol.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "labs/three_phase_commit/announcer.hpp"
#include "labs/three_phase_commit/armed_crashes.hpp"
#include "labs/three_phase_commit/coordinator.hpp"
#include "labs/three_phase_commit/election.hpp"
#include "labs/three_phase_commit/journal.hpp"
#include "labs/three_phase_commit/master_command.hpp"
#include "labs/three_phase_commit/participant.hpp"
#include "labs/three_phase_commit/requests.hpp"
#include "labs/three_phase_commit/settling.hpp"
#include "labs/three_phase_commit/state_transfer.hpp"
#include "ovid/agent/agent.hpp"

namespace ovid::three_phase_commit {

/// Connects the roles: each has a file, and only this class knows them all. The roles borrow from
/// it, so it cannot be copied.
class Process final : public agent::Agent {
 public:
  Process() = default;
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  void step(const agent::Event& event, agent::Effects& effects) override;
  bool needs_store() const override { return true; }

 private:
  // Events.
  void begin(const agent::Start& start, agent::Effects& effects);
  void receive(const agent::Message& message, agent::Effects& effects);
  void come(base::NodeId peer, agent::Effects& effects);
  void go(const agent::PeerDown& news, agent::Effects& effects);
  void await(base::NodeId member, agent::Effects& effects);
  void read(const agent::Line& line, agent::Effects& effects);

  // Who leads.
  void choose(agent::Effects& effects);
  void follow(const Lead& lead, agent::Effects& effects);
  void lead(agent::Effects& effects);
  void pass_on(agent::Effects& effects);
  Greeting greeting() const;
  void greet(agent::Effects& effects);
  bool follows(base::NodeId coordinator) const {
    return leader_ && leader_->coordinator == coordinator;
  }

  // Messages.
  void hear(base::NodeId from, const Here& here, agent::Effects& effects);
  void hear(base::NodeId from, const Lead& lead, agent::Effects& effects);
  void hear(base::NodeId from, const Decision& decision, agent::Effects& effects);
  void hear(base::NodeId from, const Finished& finished, agent::Effects& effects);
  void hear(base::NodeId from, const Fetch& fetch, agent::Effects& effects);
  void hear(base::NodeId from, const State& state, agent::Effects& effects);
  void hear(base::NodeId from, const Songs& songs, agent::Effects& effects);
  void hear(base::NodeId from, const Members& members, agent::Effects& effects);
  void hear(base::NodeId from, const Blocked& blocked, agent::Effects& effects);
  void hear(base::NodeId from, const Ask& ask, agent::Effects&) { settling_.hear(from, ask); }
  void hear(base::NodeId from, const Idle& idle, agent::Effects&) { settling_.hear(from, idle); }
  /// For the participant.
  template <typename ToParticipant>
  requires std::same_as<ToParticipant, VoteRequest> || std::same_as<ToParticipant, Precommit>
  void hear(base::NodeId from, const ToParticipant& message, agent::Effects& effects) {
    if (follows(from)) participant_.hear(from, message, effects);
  }
  /// All others are for the coordinator.
  template <typename ToCoordinator>
  void hear(base::NodeId from, const ToCoordinator& message, agent::Effects& effects) {
    if (coordinator_) coordinator_->hear(from, message, effects);
  }

  void finish_state(base::NodeId from, agent::Effects& effects);
  void lose_unseen(agent::Effects& effects);
  void note(const Decision& decision, agent::Effects& effects);
  void end_step(agent::Effects& effects);
  Settling::Condition condition() const;

  base::NodeId self_;
  std::size_t nodes_ = 1;
  Journal journal_;
  ArmedCrashes crashes_;
  Participant participant_{journal_, crashes_};
  Announcer announcer_;
  Requests requests_;
  Settling settling_;
  IncomingState state_;

  Peers peers_;
  bool looks_ = true;            // for others, since the start
  Processes unseen_;             // members to which there is no session yet
  std::optional<Term> leader_;   // whom this process obeys; itself, if it is the coordinator
  Term lost_;                    // the last coordinator that this process has obeyed and lost
  std::uint64_t last_term_ = 0;  // that anybody has mentioned
  std::optional<Coordinator> coordinator_;
  std::optional<Greeting> greeted_;  // what the peers know
  enum class Place : std::uint8_t { Outside, Waiting, Inside } place_ = Place::Outside;
};

}  // namespace ovid::three_phase_commit
