#pragma once

// What a program gives to the supervisor of a box, and the values that it gets back.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "core/base/log_fields.hpp"
#include "core/base/piece_stream.hpp"
#include "core/observe/agent_event.hpp"
#include "ovid/agent/agent.hpp"
#include "replication/cluster/layout/layout.hpp"
#include "replication/cluster/layout/priority.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::cluster {

/// A committed step or a read of a keyed agent, for its trace.
struct KeyedStep {
  const table::Table& table;  ///< as it was before
  std::uint64_t id = 0;       ///< see observe::AgentEvent::step
  std::string caller{};       ///< This and the next two are empty unless the step serves a call.
  std::string_view request{};
  std::string_view reply{};
  std::vector<std::string_view> observations{};  ///< its replies to table::kObservers
};

struct Kind {
  std::function<std::unique_ptr<agent::Agent>(const std::string& name, const config::Attributes&)>
      make;
  agent::Traits traits{};
  bool interactive = false;
  bool bypasses_channels = false;  ///< the simulator carries its messages, as datagrams
  /// If set, replaces traits.scope for a message that an agent sends at this level.
  agent::SlotRange (*slots_at_level)(std::string_view message, Level level) = nullptr;
  AgentVersion version = kFirstAgentVersion;
  std::uint64_t code_hash = 0;  ///< 0: Settings::program
  /// Its reads see the time of its last step. So a new leader fires its timers before any read.
  bool expires_by_timer = false;
  /// Set for an agent::Scripting: why this program cannot run its scripts, or nullopt if it can.
  const std::optional<std::string>& (*script_obstacle)() = nullptr;
  /// The built-in store. A salvage knows its pieces, and can execute its calls without some others.
  bool is_store = false;
  std::map<std::uint16_t, std::string> required_routes{};  ///< with their names
  /// Orders the pieces of a move so that keys may expire between any two of them.
  void (*order_import)(std::span<base::Bytes> pieces) = nullptr;
  /// Set for a keyed agent, whose trace shows what its records stand for.
  std::function<std::vector<observe::AgentEvent>(const KeyedStep&)> trace_step{};
  /// Requests that begin with this byte do not come from clients, and traces leave them out.
  std::optional<char> internal_mark{};

  bool is_internal(std::string_view request) const {
    return internal_mark && request.starts_with(*internal_mark);
  }
  /// Selects the logged calls that a paused group still takes. It is part of the log's meaning.
  bool (*passes_pause)(std::string_view request) = nullptr;
};
/// By type. Null if the program has no such kind; otherwise valid while the supervisor lives.
using FindKind = std::function<const Kind*(const std::string& type)>;

/// Thresholds that do not affect safety, and may differ between boxes.
struct Tuning {
  std::size_t chunk_bytes = std::size_t{256} << 10;  ///< of a log slot; transfers use a quarter
  /// A snapshot replaces at least this much log, and at least its own size.
  std::size_t snapshot_bytes = std::size_t{8} << 20;
  /// Or logged inputs that cost more than this to execute, plus an amount for the state's size.
  base::Duration snapshot_cost = std::chrono::seconds(1);
  std::size_t retained_bytes = std::size_t{8} << 20;  ///< of log in memory, for lagging replicas
  std::size_t move_bytes = std::size_t{512} << 10;    ///< of slots that are unavailable together
  std::size_t pipeline_slots = 2;
  /// Of entries and their effects. A batch ends with the entry that reaches it.
  std::size_t batch_bytes = std::size_t{128} << 10;
  /// A leader with so many bytes of entries waiting drops calls and messages, which are sent again.
  std::size_t queue_bytes = std::size_t{32} << 20;
  /// A box sheds an application's calls once a new one would wait this long, which is half the time
  /// after which it would time out. The other times of a LoadShedder are in proportion.
  base::Duration overload_wait = std::chrono::seconds(5);
  std::size_t overload_calls = 8;  ///< Fewer open calls are never an overload.
  /// A box that has been down leads again once it has been fit for this long; see Failback.
  base::Duration settling_time = std::chrono::seconds(10);
  /// If this is false, an application's calls get a round of clock readings only on demand.
  bool anticipates_rounds = true;
  /// A box purges its disk this often; see Purger.
  base::Duration purge_interval = std::chrono::hours(12);
};

struct ClockValues {
  base::Duration monotonic{};
  base::Duration wall{};  ///< since 1970
};

class Observer;
class TraceSink;
struct DeathRecord;

/// Logs a line in the name of one of the service's agents.
using AgentLog = std::function<void(const std::string& agent, base::Severity, const std::string&,
                                    const base::LogFields&)>;

struct Settings {
  std::string box;
  Spec spec;  ///< of the local file; a stored layout takes precedence
  FindKind find_kind;
  Tuning tuning{};
  Observer* observer = nullptr;  ///< for the simulator
  /// Called when the box starts. Without a record, no agent is ever held back.
  std::function<std::shared_ptr<DeathRecord>()> open_death_record{};
  /// Reads the clocks at the moment of the call. Without it, the time of the turn serves as both.
  std::function<ClockValues()> read_clocks{};
  TraceSink* trace = nullptr;  ///< gets the events of agents and their callers; may be null
  std::uint64_t program = 0;   ///< a hash that tells builds apart, and so the code of their kinds
  std::string release{};       ///< of Ovid, for `ovid status`
  Levels levels = kLevels;     ///< fewer make a simulated box act as an earlier release
  MakeRelay make_relay{};      ///< for the shards of keyed agents
  /// Each change of a leader gets an informational note, which reads like one of the agent.
  bool notes_leaders = true;
  /// It gets the notes that have fields, which no effect can carry. If it is null, they lose them.
  AgentLog log_with_fields{};
  /// It is called for keyed agents only. If it is null, their code needs no worker.
  std::function<WorkerState(const std::string& agent, const std::string& type)> worker_state{};
};

/// The durable state of one shard of an agent, as Start::recovered presents it.
struct Image {
  SlotSet slots{};
  bool has_checkpoint = false;  ///< the first of `values` is the checkpoint
  base::Rope values{};
  Level level = kFirstLevel;        ///< The level that the group's log had reached.
  std::set<std::uint16_t> ports{};  ///< of unanswered calls, which `values` may refer to
  /// When it was taken. A restored group continues from there, or from the wall clocks if the Unix
  /// time is 0.
  agent::StepTime time{};
  bool uses_time = false;                     ///< the agent has asked for it
  AgentVersion version = kFirstAgentVersion;  ///< The version that has saved it.
  bool scripts_off = false;  ///< where it was taken; a restore keeps the setting of its target
  /// These values follow `values`. A running replica has too many to list them in one turn.
  base::PieceStream rest{};

  /// Returns a copy that has all its values in `values`, in a time that grows with their number.
  Image listed() const {
    Image all = *this;
    while (!all.rest.empty()) all.values.push_back(all.rest.take());
    return all;
  }
};
/// The data of a restore: the images of each agent, by its name.
using AgentImages = std::map<std::string, std::vector<Image>>;
/// Returns the image with its values, which a large source keeps on disk until they are needed.
using LoadImage = std::function<Image(const Image&)>;

/// Says how far a box has got with a purge that an operator has requested.
struct PurgeStatus {
  bool has_ended = false;
  std::string obstacle{};  ///< If it is not empty, deleted data may be left for this reason.

  static auto fields(auto& self) { return std::tie(self.has_ended, self.obstacle); }
};

/// Of one replica, since its process started.
struct GroupMetrics {
  static constexpr std::array<std::int64_t, 8> kCommitBucketsUs{
      250, 1000, 2500, 10'000, 25'000, 100'000, 250'000, 1'000'000};
  std::uint64_t leader_changes = 0;
  std::uint64_t failed_steps = 0;  ///< while it has led
  std::uint64_t discarded = 0;     ///< counts the messages lost to a limit while it has led
  std::uint64_t reads = 0;         ///< calls that it has answered without the log
  std::uint64_t commits = 0;       ///< batches that it has proposed and applied
  base::Duration commit_time{};    ///< their sum
  std::array<std::uint64_t, kCommitBucketsUs.size()> commits_within{};  ///< cumulative
};

}  // namespace ovid::cluster
