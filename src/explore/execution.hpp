#pragma once

// One schedule, run step by step on live agents. To go back, make a new Execution and repeat the
// steps.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "explore/rules.hpp"

namespace ovid::explore {

class Execution final : public Rules {
 public:
  /// If `traced`, it collects events, and its steps have messages as their receivers describe them.
  Execution(const Model& model, std::uint64_t seed, bool traced = false, const Bounds& bounds = {});

  /// Takes the step, or the most similar one: a message of the same type will do. False if none is
  /// possible, as after a violation.
  bool take(const Step& step);
  /// Takes the possible steps, and marks where its cycle begins.
  void take_all(const Schedule& schedule);
  void begin_cycle() { schedule_.cycle = schedule_.steps.size(); }
  /// Ends the schedule with a violation, unless it has one. The agent may be empty.
  void fail(std::string why, const std::string& agent);
  /// Those that are possible now, with losses. A delivered message has left the list.
  std::vector<Step> enabled();
  /// The deliveries that an unreliable network may repeat now.
  std::vector<Step> repeatable();
  void lift_bounds() { state_.left = {}; }
  /// Runs the final checks. No step may follow.
  void finish(FinalChecks which);

  // The same for schedulers, without the cost of texts.
  void add_moves(std::vector<Move>& moves) { Rules::add_moves(state_, moves); }
  bool make(const Move& move) { return make(move, 0, nullptr); }
  /// A schedule cannot tell equal messages apart, so a move takes the oldest that is in flight.
  MessageId oldest_copy(MessageId id) const;

  const std::optional<std::string>& violation() const { return violation_; }
  /// The steps so far.
  const Schedule& schedule() const { return schedule_; }
  /// Its messages are those that have been neither delivered nor lost.
  const State& state() const { return state_; }
  const Process& process(Index agent) const { return processes_[agent]; }
  /// Of all steps and their effects; the same whenever the schedule is.
  std::uint64_t digest() const { return digest_; }

  // If traced.
  /// The first event of each step has the step's number in the schedule.
  const std::vector<observe::AgentEvent>& events() const { return events_; }
  /// The first timer that has overtaken one that was certain to be due before it; may be empty.
  const std::string& early_timer() const { return early_timer_; }
  /// How often take() has used another message than the step names.
  std::size_t substitutions() const { return substitutions_; }

 private:
  struct History {
    std::uint32_t sender = 0;  // Step::id
    bool sent = false;
    bool lost = false;
    bool delivered = false;
  };

  bool make(Move move, std::uint32_t id, const std::string* request);
  std::optional<Move> find_move(const Step& step) const;
  /// Whether the step is possible with precisely its text; for a call, that of the workload.
  bool is_exact(const Step& step);
  std::optional<MessageId> find_message(const Step& step) const;
  std::string describe(MessageId id) const;
  /// With the names of the peer and of the timer, instead of their numbers.
  std::string describe(Index agent, const Input& input) const;
  Step described(const Move& move);

  const Output* run(State& state, Index agent, const Input& input) override;
  const std::vector<Timer>& timers(const State& state, Index agent) const override;
  MessageId add_message(Message message) override;
  void sent(MessageId id, bool lost) override;

  void trace_link(const Move& move);
  void trace_input(Index agent, const Input& input);
  void trace_effects(const Performed& performed, const Input& input);
  void trace_message(observe::AgentEvent::Kind kind, MessageId id);
  void trace_timer(const Move& move);

  const bool traced_;
  Invariants invariants_;
  std::deque<Process> processes_;
  State state_;
  Schedule schedule_;
  std::vector<History> histories_;  // by message
  Output output_;
  std::uint32_t last_id_ = 0;
  std::uint64_t digest_ = 0;
  std::optional<std::string> violation_;

  std::vector<observe::AgentEvent> events_;
  std::vector<agent::Describing::Fields> fields_;                         // by agent
  std::map<std::pair<Index, std::uint64_t>, observe::AgentEvent> calls_;  // by agent and port
  std::string early_timer_;
  std::size_t substitutions_ = 0;
};

}  // namespace ovid::explore
