#pragma once

// The replicated state machine of a group: a virtual box around one agent, with its disk, timers,
// channels and callers. It never touches the agent itself, but asks a function for the result of
// each step, which may come from the agent or from the log.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "replication/cluster/machine/batch_costs.hpp"
#include "replication/cluster/machine/call_table.hpp"
#include "replication/cluster/machine/channels.hpp"
#include "replication/cluster/machine/failure_streaks.hpp"
#include "replication/cluster/machine/instance.hpp"
#include "replication/cluster/machine/tracer.hpp"

namespace ovid::cluster {

enum class Phase : std::uint8_t {
  New,
  Running,
  Draining,  ///< after Crash::WhenSent, until its messages are acknowledged
  Stopped,   ///< its Start has failed, or its version has changed
};

struct PendingTimer {
  std::uint64_t serial = 0;  ///< tells it from an earlier timer with the same id
  std::int64_t min_ns = 0;
  std::int64_t max_ns = 0;

  static auto fields(auto& self) { return std::tie(self.serial, self.min_ns, self.max_ns); }
};

struct MachineState {
  std::uint64_t life = 0;  ///< see Side
  Phase phase = Phase::New;
  base::Incarnation incarnation{};
  std::string problem{};  ///< while Stopped
  CallTable calls{};
  Channels channels{};
  std::map<agent::TimerId, PendingTimer> timers{};
  std::set<std::uint16_t> unknown_routes{};  ///< The routes that have been warned of.
  SlotSet held{};                            ///< owned or imported
  SlotSet obsolete{};                        ///< the agent has yet to drop them
  Version imported = 0;
  std::uint64_t steps = 0;
  std::uint64_t deliveries = 0;
  std::uint64_t digest = 0;
  Level level = kFirstLevel;            ///< The level of the next entry; it never decreases.
  std::optional<SlotMove> importing{};  ///< the agent has some of its pieces, but not the last
  Version inherited = 0;                ///< the last move whose ports `calls` has
  std::uint64_t notices = 0;            ///< The number that the agent has emitted.
  Timestamp timestamp{};                ///< its time never decreases
  bool uses_time = false;               ///< a step has asked for it
  AgentVersion version = kFirstAgentVersion;  ///< the only one that may step; never decreases
  Cause cause = Cause::None;                  ///< of `problem`
  FailureStreaks failures{};                  ///< of this version, with these attributes
  std::uint64_t import_position = 0;  ///< of the next piece, while `importing`; 0 if it is unknown

  static auto fields(auto& self) {
    return std::tie(self.life, self.phase, self.incarnation, self.problem, self.calls,
                    self.channels, self.timers, self.unknown_routes, self.held, self.obsolete,
                    self.imported, self.steps, self.deliveries, self.digest);
  }
  static auto added(auto& self) {
    return std::tie(self.level, self.importing, self.inherited, self.notices, self.timestamp,
                    self.uses_time, self.version, self.cause, self.failures, self.import_position);
  }
  void decoded() { cause = decoded_cause(cause, problem); }
};

struct LocalEffect {
  agent::Effect effect;
  base::LogFields fields{};  ///< Only a note has them.
};

/// What committed entries ask the leader to do.
struct Outputs {
  std::map<std::uint64_t, Results> results;
  std::set<GroupId> packets;       ///< peers that need one now
  std::vector<LocalEffect> local;  ///< for the log and the terminal of the box
  bool asked_time = false;         ///< in a step other than a timer's or the start
  std::uint64_t failed_steps = 0;
  Discards discards;
};

/// Names a logged call, or a message of another group, alike on all replicas. Never 0.
std::uint64_t name_of(const Requests& requests, const Request& call);
std::uint64_t name_of(const Packet& packet, const Numbered& message);

/// Whether calls of this cost leave the next ones of their box to a later entry.
bool exhausts_budget(base::Duration cost, Level level);

/// Of an agent that restarts.
base::Incarnation successor_of(base::Incarnation incarnation);

class Machine {
 public:
  using RunStep = std::function<Step(const Input&)>;

  Machine(std::shared_ptr<const Wiring> wiring, MachineState state, Image disk);

  /// `out` may be null. False if effects or cost reached their limit, or a step was postponed,
  /// before all inputs of the entry were delivered; applying it again delivers the next ones. For
  /// `batch`, see BatchCosts.
  bool apply(const Entry& entry, const RunStep& run, Outputs* out, Tracer* tracer = nullptr,
             std::uint64_t batch = 0);

  const Wiring& wiring() const { return *wiring_; }
  const MachineState& state() const { return state_; }
  /// Empty except with Logging::Effects.
  const Image& disk() const { return disk_; }
  /// Empty except with Logging::Keyed.
  const table::Table& table() const { return table_; }
  /// Replaces the table by one with the same entries, whose pages are in memory anyway.
  void share_table(table::Table equal);
  bool is_keyed() const { return wiring_->plan.logging == Logging::Keyed; }
  /// Returns the disk, or the pages of the table.
  base::PieceStream saved_values() const { return is_keyed() ? table_.stream() : disk_.values; }
  /// Adds the next of those values, before any entry. Throws if a page is malformed.
  void load_value(base::Bytes value);
  std::size_t saved_bytes() const { return disk_bytes_ + table_.bytes(); }
  bool refuses_scripts() const { return wiring_->layout.scripts_off.contains(wiring_->plan.agent); }
  Boot boot() const {
    return {wiring_->agent.attributes, disk_, state_.incarnation, state_.level, refuses_scripts()};
  }
  /// The name of the call or message that is being delivered, or 0.
  std::uint64_t delivering() const { return delivering_; }
  /// Returns what the last entry has discarded for a limit.
  const Discards& discards() const { return discards_; }
  /// See ReplicaStatus::flushed.
  bool flushed() const { return state_.channels.flushed(*wiring_); }
  /// The result of a call that the agent must not get.
  std::optional<Result> refusal(const Request& call) const;
  /// The receivers of a send. Precondition: its route exists.
  std::vector<const RouteTarget*> targets_of(const Operation& send) const;

 private:
  void on(const Requests& requests);
  void on(const Packet& packet);
  void on(const Datagram& datagram);
  void on(const Fire& fire);
  void on(const TerminalInput& input);
  void on(const Expire& expire);
  void on(const Restart& restart);
  void on(const Import& import);
  void on(const Configure& configure);
  void on(const RaiseLevel& raise);
  void on(const SwitchVersion& next);
  void on(const Timestamp& timestamp);
  void on(const ChangeVoters& /*change*/) {}

  /// `executed` is what the session had before it admitted the call.
  void deliver_call(BoxNumber box, const Request& call, std::uint64_t executed);
  /// False if the agent is not running, or the step has ended it or is postponed.
  bool step(const Input& input);
  void record_use_of_time(const Input& input);
  void perform(Operation operation);
  void send(Operation operation);
  /// Returns the number of the message, or 0 if it is dropped.
  std::uint64_t enqueue(const RouteTarget& target, const std::string& text);
  void count_discards(Discard::Limit limit, std::uint16_t route, std::uint64_t count);
  void restart(const std::string& why);
  void exit_if_interactive();
  void tell_reach();
  void follow_slots();
  void abandon_import();
  void drop_obsolete();
  bool has_room();
  bool is_costly() const;
  void note(base::Severity severity, std::string text, base::LogFields fields = {});
  CallTable::Outbox results() const { return out_ ? &out_->results : nullptr; }

  std::shared_ptr<const Wiring> wiring_;
  MachineState state_;
  table::Table table_;
  Image disk_;
  std::size_t disk_bytes_;
  BatchCosts batch_costs_;
  Discards discards_;
  // These agents have been unreachable since their outlets overflowed, so further messages to them
  // count as discarded too. Snapshots omit the set, and so only reports may depend on it.
  std::set<std::string> overflowed_;
  // During apply():
  const RunStep* run_ = nullptr;
  Outputs* out_ = nullptr;
  Tracer* tracer_ = nullptr;
  std::size_t effect_bytes_ = 0;
  base::Duration cost_{};
  std::uint64_t datagrams_ = 0;  // of the current step
  std::uint64_t delivering_ = 0;
  bool is_complete_ = true;
};

}  // namespace ovid::cluster
