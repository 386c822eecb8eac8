#pragma once

// One schedule, run step by step on live agents. To go back, create a new Execution and replay the
// steps.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "verify/explore/rules.hpp"

namespace ovid::explore {

/// Returns the first word of a message, which in most protocols is its type.
std::string_view type_of(std::string_view text);

class Execution final : public Rules {
 public:
  /// A traced execution collects events, and its steps show messages as their receivers describe
  /// them.
  Execution(const Model& model, std::uint64_t seed, bool traced = false, const Bounds& bounds = {});

  /// Takes the step, or the most similar enabled one, such as the delivery of another message of
  /// the same type. Returns false if there is none, as after a violation.
  bool take(const Step& step);
  /// Takes those steps of the schedule that are enabled, and marks where its cycle begins.
  void take_all(const Schedule& schedule);
  void begin_cycle() { schedule_.cycle = schedule_.steps.size(); }
  /// Ends the schedule with a violation, unless it already has one. `agent` may be empty.
  void fail(std::string why, const std::string& agent);
  /// Returns the enabled steps, including losses but not the duplicates of delivered messages.
  std::vector<Step> enabled();
  /// Returns the deliveries that an unreliable network may duplicate now.
  std::vector<Step> repeatable();
  void lift_bounds() { state_.left = {}; }
  /// Gives up settling, because the work of an application does not end, or has failed very late.
  /// The final checks then do not run, and finish() fails with `why` unless that is empty. A trace
  /// keeps `shown` events.
  void abandon(std::string why, std::size_t shown);
  bool is_abandoned() const { return abandoned_.has_value(); }
  std::optional<std::string> failing_final_check(Index agent, FinalChecks which) {
    for (const Index each : unchecked_)
      invariants_.show_application(each, processes_[each].application()->state());
    return invariants_.failing_final_check(agent, which);
  }
  /// Unless it is empty, a final check has kept failing while timers recurred, and this says so.
  std::string recurrence;
  /// Runs the final checks. No step may follow.
  void finish(FinalChecks which);
  /// Evaluates all checks for display. No step may follow.
  std::vector<CheckStatus> statuses() const { return invariants_.statuses(); }

  // Random schedulers work with moves instead of steps, which saves formatting and matching text.
  void add_moves(std::vector<Move>& moves) { Rules::add_moves(state_, moves, false); }
  /// Makes the move, or returns false if it is disabled. Without `options`, choices are random.
  bool make(const Move& move, const Options* options = nullptr) {
    return make(move, options, 0, nullptr);
  }
  /// Makes a call with this request instead of the workload's.
  bool call(Index caller, const std::string& request, const Options* options = nullptr) {
    return state_.left.calls > 0 && make({Action::Call, caller}, options, 0, &request);
  }
  /// Returns the next request of the caller's story or workload, or null if that has ended.
  const std::string* next_request(Index caller) {
    return request_of(state_, {Action::Call, caller});
  }
  /// While this is set, the checks do not see the steps of applications. That may hide a violation,
  /// but cannot cause one unless have_checks_memory().
  bool skips_checks = false;
  bool have_checks_memory() const { return invariants_.have_memory(); }
  /// Shows the checks the current state, if they have skipped it. finish() does so too.
  void run_skipped_checks();
  bool takes_first_options = false;  ///< No choice is random.
  void seed_choices(std::uint64_t seed) { random_ = sim::SeededRandom(seed); }
  /// Returns whether many invented calls in a row have changed nothing, as when each workflow has
  /// been started. A few further ones are worth trying after each other step.
  bool are_calls_idle() const;
  /// Returns whether the message's sender has restarted or crashed since it sent the message.
  bool is_orphan(MessageId id) const;
  /// Called after each step; may be empty.
  std::function<void(const Move&)> on_move;
  /// A schedule cannot tell equal messages apart, so a move takes the oldest that is in flight.
  MessageId oldest_copy(MessageId id) const;

  const std::optional<std::string>& violation() const { return violation_; }
  /// Returns the steps that have been taken so far.
  const Schedule& schedule() const { return schedule_; }
  /// The state lists only the messages that have been neither delivered nor lost.
  const State& state() const { return state_; }
  const Process& process(Index agent) const { return processes_[agent]; }
  /// Returns the move of the timer that is due first.
  std::optional<Move> next_timer() const;
  /// Returns a hash of all steps and their effects, which is equal for equal schedules.
  std::uint64_t digest() const { return digest_; }

  // Only a traced execution provides the following three.
  /// The first event of each step has the step's number in the schedule.
  const std::vector<observe::AgentEvent>& events() const { return events_; }
  /// Describes the first timer that fired ahead of a shorter one that was certainly due earlier.
  const std::string& early_timer() const { return early_timer_; }
  /// Returns how often take() has used another message or choice than the step names.
  std::size_t substitutions() const { return substitutions_; }

 private:
  struct History {
    std::uint32_t sender = 0;  // Step::id
    std::uint64_t starts = 0;  // of the sender
    bool sent = false;
    bool lost = false;
    bool delivered = false;
  };

  bool make(Move move, const Options* options, std::uint32_t id, const std::string* request);
  std::optional<Move> find_move(const Step& step) const;
  /// Returns whether the step is enabled with exactly its text. A call must match the workload.
  bool is_exact(const Step& step);
  std::optional<MessageId> find_message(const Step& step) const;
  std::string describe(MessageId id) const;
  /// Describes an input with the names of its peer or timer instead of their numbers.
  std::string describe(Index agent, const Input& input) const;
  Step described(const Move& move);

  /// Applies an allowed move, and counts the calls that change nothing.
  void apply_counting(const Move& move, const std::string* request);
  void show_agents();
  void save_examples() const;
  const Output* run(State& state, Index agent, const Input& input) override;
  const Timer* timer(const State& state, Index agent, std::uint32_t position) const override;
  MessageId add_message(Message message) override;
  void sent(MessageId id, bool lost) override;

  /// Completes the events that an application has added.
  void name_caller(std::size_t first_event);
  void trace_link(const Move& move);
  void trace_input(Index agent, const Input& input);
  void trace_effects(const Performed& performed, const Input& input, std::size_t first_choice);
  void trace_message(observe::AgentEvent::Kind kind, MessageId id);
  void trace_timer(const Move& move);

  const bool traced_;
  Invariants invariants_;
  std::deque<Process> processes_;
  State state_;
  Schedule schedule_;
  std::vector<History> histories_;  // by message
  std::set<Index> unchecked_;       // the applications whose last step the checks have skipped
  Output output_;
  sim::SeededRandom random_;
  std::uint32_t last_id_ = 0;
  int idle_calls_ = 0;
  std::uint64_t digest_ = 0;
  std::optional<std::string> violation_;
  std::optional<std::string> abandoned_;

  std::vector<observe::AgentEvent> events_;
  std::vector<agent::Describing::Fields> fields_;                         // by agent
  std::map<std::pair<Index, std::uint64_t>, observe::AgentEvent> calls_;  // by agent and port
  std::string early_timer_;
  std::size_t substitutions_ = 0;
};

}  // namespace ovid::explore
