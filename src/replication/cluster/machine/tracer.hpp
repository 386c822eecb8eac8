#pragma once

// Reports the committed steps of one replica as events of its agent, for traces and recordings.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/observe/agent_event.hpp"
#include "ovid/agent/describe.hpp"
#include "replication/cluster/machine/instance.hpp"

namespace ovid::cluster {

class Machine;

/// The texts of one step's messages and timers, which only its agent can make.
struct StepTexts {
  std::map<std::string, std::string, std::less<>> messages{};
  std::map<agent::TimerId, std::string> timers{};
};

/// Outlives the supervisor. It adds the times.
class TraceSink {
 public:
  virtual ~TraceSink() = default;
  /// Whether it has time for steps now. Callers' events are reported in any case.
  virtual bool wants_steps() { return true; }
  /// Runs code of the agent that only the trace needs.
  virtual void charge(const std::function<void()>& work) { work(); }
  /// One step, or one event of a caller; a step of a keyed agent may appear as several. Every
  /// replica reports a step, and does so again when it replays its log after a restart.
  virtual void take(std::span<observe::AgentEvent> events, bool is_replay) = 0;
  /// A box that crashes between logging a step and applying it reports the step in its replay,
  /// where no agent runs. A sink that survives the crash may keep the texts for that.
  virtual std::map<std::uint64_t, StepTexts>* kept_texts() { return nullptr; }
};

/// Names the message or step with this number, of one life of a group.
std::uint64_t trace_id(std::uint64_t group, std::uint64_t life, std::uint64_t number);

/// For events of kind Change. A field such as `log` may turn into items such as `log[0]`, and back.
agent::Describing::Fields changed_fields(const agent::Describing::Fields& before,
                                         const agent::Describing::Fields& after);

/// Owned by a replica, and only if its box has a sink.
class Tracer {
 public:
  /// Borrows the latest layout of the box, which has the names of all boxes.
  Tracer(TraceSink& sink, const Layout& latest) : sink_(sink), latest_(latest) {}

  /// Right after this copy of the agent has taken the machine's current step, which a leader does
  /// before the step is committed. `agent` may be null.
  void describe(const Machine& machine, const agent::Agent* agent, const Input& input,
                const Step& step);
  /// The steps that were not committed are void.
  void forget() { described_.clear(); }
  void set_replaying(bool is_replay) { is_replay_ = is_replay; }
  /// A read-only call, which is no step of the machine.
  void read(const Machine& machine, const agent::Agent* agent, BoxNumber caller, const Input& input,
            const Step& step);

  // The machine calls these, in this order, as it applies a step.
  void from_caller(BoxNumber box);
  void from_peer(const Machine& machine, const Packet& packet, const Numbered& message);
  void begin(const Machine& machine, const Input& input, const Step& step);
  /// `number` is 0 if the message is dropped, because its receiver cannot be reached.
  void sent(const Machine& machine, const std::string& to, std::uint64_t number,
            std::string_view text);
  void replied(std::uint16_t port, std::string_view text);
  void noted(std::string_view text);
  void end(const Step& step);

 private:
  using Event = observe::AgentEvent;
  /// What only the agent can say about a step.
  struct Description : StepTexts {
    std::optional<agent::Describing::Fields> fields{};
  };

  Description description_of(const agent::Agent* agent, const Input& input, const Step& step,
                             bool with_fields);
  /// The step does not become the current one, so what the machine then reports is ignored.
  void report_keyed(const Machine& machine, std::uint64_t id, const std::string& caller,
                    const Input& input, const Step& step);
  void begin_with(const Machine& machine, const Input& input);
  void add(Event::Kind kind, std::string peer, std::string text, std::uint64_t id = 0);
  void add_changes();
  std::string message_text(std::string_view contents) const;

  TraceSink& sink_;
  const Layout& latest_;
  bool is_replay_ = false;
  std::map<std::uint64_t, Description> described_;  // by the number of the step
  agent::Describing::Fields fields_;                // as last reported
  std::map<agent::TimerId, std::string> timers_;    // the names of those that are set
  std::map<std::uint16_t, std::string> callers_;    // of open calls, by port
  Event origin_;                                    // of the next delivery
  // The current step; no events if it is not wanted.
  std::vector<Event> events_;
  std::vector<Event> lost_;
  Description description_;
  GroupId group_ = 0;
};

}  // namespace ovid::cluster
