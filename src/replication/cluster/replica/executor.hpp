#pragma once

// Executes log entries on a group's machine and on this replica's copy of the agent. The Applier
// drives it. What depends on the logging mode is in one subclass for each:
//
//   Logging::None      DirectExecutor    steps the agent as entries are applied
//   Logging::Effects   EffectsExecutor   the leader runs ahead; the others follow its transcripts
//   Logging::Keyed     KeyedExecutor     the leader runs ahead; the others apply its changes
//   Logging::Inputs    InputsExecutor    every replica steps the agent, or else defers the entries

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

/// With Logging::Inputs: which code has computed a replica's state, and what it has left to other
/// code. Unlike the machine's state, this differs between replicas.
struct Execution {
  using Entries = std::vector<std::pair<paxos::Slot, std::string>>;

  std::optional<std::uint64_t> code_hash{};  ///< of the latest code
  std::uint64_t lineage = 0;  ///< a hash of each code so far, and of the step at which it took over
  /// Entries with their slots, from the first that needs another version up to the LogPosition.
  Entries deferred{};

  static auto fields(auto& self) { return std::tie(self.code_hash, self.lineage, self.deferred); }
};

/// What an executor takes from the header of a snapshot.
struct SavedState {
  std::shared_ptr<const Wiring> wiring;
  MachineState state;
  bool has_checkpoint;
  Execution execution;
};

struct LoggedEntry {
  paxos::Slot slot;
  std::string_view text;
  const Entry& entry;  ///< decoded
};

struct LoggedBatch {
  std::uint64_t last_part;
  std::uint64_t code_hash;  ///< see Part
  bool is_recovered;        ///< from this replica's own journal
};

class RunAhead;

/// Owned by an Applier. Borrows the box.
class Executor {
 public:
  virtual ~Executor() = default;
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // Applying the log, in the order of the calls.
  /// Takes the next of the agent's values in the snapshot.
  virtual void load_value(base::Bytes value) { machine_.load_value(std::move(value)); }
  /// Called once. Returns the entries of the snapshot that have yet to be applied.
  virtual Execution::Entries start() { return {}; }
  virtual void begin_batch(const LoggedBatch& /*batch*/) {}
  /// Gives the entry to the machine, unless it is deferred. `run` must call step().
  void execute(const LoggedEntry& logged, const Machine::RunStep& run, Outputs* out);
  /// The result of the machine's current step. `transcript` is the rest of the entry's.
  virtual Step step(const Input& input, base::FieldReader& transcript);

  // The agent.
  /// Every step of this copy of the agent goes through here, so that deaths can be attributed.
  /// `machine` has the time of the step.
  Step step_agent(const Input& input, const Machine& machine, bool is_read = false);
  /// Starts a temporary agent from the saved state, without effects. Returns why that failed.
  Problem try_start();
  /// Why this code could not start from the snapshot, and so executes nothing; empty if it could.
  virtual std::string_view start_failure() const { return {}; }
  /// A read has failed, and may have changed the agent.
  virtual void read_failed() = 0;
  /// Throws if the agent does.
  virtual base::PieceStream export_slots(agent::SlotRange slots) const {
    return instance_.export_slots(slots);
  }
  /// The agent's part of a snapshot.
  virtual base::PieceStream saved_values() const = 0;
  /// Returns whether the first of those values is a checkpoint.
  virtual bool has_checkpoint() const = 0;
  /// Lets the box free these slots gradually, once they are dropped or the executor is destroyed.
  void free_later(agent::SlotRange slots = {}) const;
  virtual std::size_t state_bytes() const = 0;
  /// Whether the state is what this replica has computed from the inputs, so that only a peer's
  /// snapshot gets it past those of another version.
  bool replays_inputs() const { return instance_.holds_state(); }

  // Leading.
  /// Returns null unless the agent of a leader takes its steps before they are decided.
  virtual std::unique_ptr<RunAhead> begin_term();
  /// The agent has already taken the steps of the batch that ends with this part.
  virtual void ran_ahead(std::uint64_t /*part*/) {}
  /// See Machine::share_table.
  void share_table(table::Table equal) { machine_.share_table(std::move(equal)); }
  /// The next steps of the agent are for these calls, which are borrowed until the next call of
  /// this function.
  virtual void expect_calls(std::span<const Request> /*calls*/) {}
  /// Whether the agent has taken steps that are not applied.
  virtual bool is_ahead() const { return false; }
  /// Whether the last batch holds steps, and this replica's code has taken them.
  virtual bool has_own_transcripts() const { return false; }
  /// The first step in which this copy differed from the leader's; empty if there was none.
  virtual std::string divergence() const { return {}; }
  /// The same for a step that differed only in its checkpoint, which the contract tolerates.
  virtual std::string warning() const { return {}; }

  // Versions of the agent; see VersionGate.
  Code code() const { return code_; }
  AgentVersion logged_version() const { return logged_version_; }
  bool has_logged_version() const { return code_.version == logged_version_; }
  /// For the next entry that the machine has to execute.
  virtual AgentVersion needed_version() const { return logged_version_; }
  virtual const Execution& execution() const;
  virtual std::size_t deferred_bytes() const { return 0; }
  /// Any entry, since the snapshot was loaded.
  bool has_executed() const { return has_executed_; }

  const Machine& machine() const { return machine_; }
  Instance& instance() { return instance_; }
  const Instance& instance() const { return instance_; }
  /// Null unless the box is traced.
  Tracer* tracer() { return tracer_ ? &*tracer_ : nullptr; }
  void note(base::Severity severity, const std::string& text,
            const base::LogFields& fields = {}) const;

 protected:
  Executor(Context& box, std::shared_ptr<const Wiring> wiring, MachineState state, Image disk);

  /// Called by execute(), once the logged version is that of the entry.
  virtual void apply(const LoggedEntry& logged, const Machine::RunStep& run, Outputs* out);
  /// Called just before the agent takes a step.
  virtual void prepare_step(const Input& /*input*/, const Machine& /*machine*/, bool /*is_read*/) {}
  /// Reads the next step of an entry's transcript.
  Step logged_step(base::FieldReader& transcript) const;
  /// Returns the step that takes the place of a start, if the box must not run it.
  virtual std::optional<Step> refuse(const Boot& /*boot*/) { return std::nullopt; }
  /// The hash of the attributes that a death in a step is blamed on.
  virtual std::uint64_t blamed_attributes() const = 0;
  /// Starts an agent without volatile state where the others are. Returns the step of its Start.
  Step resume();
  bool has_volatile_state() const;
  Context& box() const { return box_; }

 private:
  Context& box_;
  Instance instance_;
  std::optional<Tracer> tracer_;
  Machine machine_;
  const Code code_;
  AgentVersion logged_version_;
  bool has_executed_ = false;
};

/// For an agent that the machine restarts from its disk, which with Logging::None is empty.
class DirectExecutor : public Executor {
 public:
  DirectExecutor(Context& box, SavedState saved);

  void read_failed() final { instance().discard(); }
  base::PieceStream saved_values() const final { return machine().saved_values(); }
  bool has_checkpoint() const final { return machine().disk().has_checkpoint; }
  std::size_t state_bytes() const final { return machine().saved_bytes(); }

 protected:
  /// Whether the last start was refused.
  bool is_held_back() const { return is_held_back_; }

 private:
  std::optional<Step> refuse(const Boot& boot) final;
  std::uint64_t blamed_attributes() const final { return attributes_; }

  std::uint64_t attributes_ = 0;  // their hash, as of the last start
  bool is_held_back_ = false;
};

}  // namespace ovid::cluster
