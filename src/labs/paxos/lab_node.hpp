#pragma once
// A node of the lab "a chat ordered by Paxos" (CS 5414): all nodes show the same texts in the same
// order, whatever crashes.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "labs/paxos/lab_command.hpp"
#include "ovid/agent/agent.hpp"
#include "replication/paxos/member.hpp"

namespace ovid::paxos {

/// Members of the group are the nodes of the grid. Commands are `<mid> <text>`; of several with the
/// same mid, the first one is shown. What clients may say: lab_command.hpp. Lines that are none of
/// these have no answer, because the lab's masters would print it; who knows `settled` gets an
/// error.
class LabNode final : public agent::Agent {
 public:
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  class Doing;

  void start(const agent::Start& start, Doing& doing);
  void message(std::string_view contents, Doing& doing);
  void timer(agent::TimerId id, Doing& doing);
  void line(const agent::Line& line, Doing& doing);
  void say(base::ClientId client, const SayMessage& message, Doing& doing);
  /// Whether the message concerns a slot that this node knows to be decided, or is a proposer's
  /// while no client waits. Timing determines whether it is sent, so it triggers no armed crash.
  bool is_redundant(const Message& message) const;
  void show_log(base::ClientId client, Doing& doing);
  void apply(Slot slot, const Command& command, Doing& doing);
  bool sees_majority() const { return 2 * (static_cast<int>(up_.size()) + 1) > nodes_; }
  /// Answers those who asked for it, if this node has settled. Without a majority nothing changes
  /// any more, so then it has.
  void settle(Doing& doing);

  std::unique_ptr<Member> member_;  // from Start on
  MemberId self_;
  int nodes_ = 1;
  std::set<MemberId> up_;  // peers

  std::string log_;                                         // the texts, with commas between them
  std::map<std::int64_t, Slot> slots_;                      // by mid
  std::map<std::int64_t, std::set<base::ClientId>> asked_;  // who waits for its decision
  std::set<base::ClientId> held_gets_;                      // until there is a text

  std::map<std::size_t, std::optional<std::vector<MemberId>>> crash_at_;  // by kind of message

  std::set<base::ClientId> settling_;  // who waits for `settled`
  std::set<base::ClientId> ours_;      // who has got it: no master of the lab
  std::uint64_t round_ = 0;            // of questions to all peers; 0: none
  std::optional<std::set<MemberId>>
      unheard_;  // who has not answered this round; nullopt: none asked
};

}  // namespace ovid::paxos
