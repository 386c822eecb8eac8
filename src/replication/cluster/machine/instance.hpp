#pragma once

// One replica's copy of the user's agent. Its steps become values, and its failures cannot end the
// box.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "core/agent/callers.hpp"
#include "core/base/piece_stream.hpp"
#include "core/table/keyed.hpp"
#include "ovid/agent/effect.hpp"
#include "replication/cluster/layout/cause.hpp"
#include "replication/cluster/layout/settings.hpp"
#include "replication/cluster/machine/entry.hpp"

namespace ovid::cluster {

/// An effect, in the form that the log stores.
struct Operation {
  enum class Kind : std::uint8_t {
    Send,
    SendOne,
    Timer,
    Cancel,
    Reply,
    Append,
    Checkpoint,
    Note,
    Put,
    Erase
  };
  /// From level 5 on, an Erase with this `id` erases all keys that begin with its text.
  static constexpr std::uint64_t kRange = 1;

  Kind kind = Kind::Send;
  std::uint64_t id = 0;  ///< the route, timer, client or severity; the size of the key of a Put
  std::string text{};    ///< of a Put: the key, followed by the value
  std::int64_t min = 0;  ///< of a timer, in ns; the turn of SendOne
  std::int64_t max = 0;

  static auto fields(auto& self) {
    return std::tie(self.kind, self.id, self.text, self.min, self.max);
  }
  bool operator==(const Operation&) const = default;

  bool is_notice() const { return kind == Kind::Reply && id == agent::kListeners.value; }
  /// Such a note says that agent::DiscardCounter has counted `max` messages for the route `min`.
  /// No state depends on it, and releases up to 0.7.0 take it for an empty line of severity Trace.
  bool counts_discards() const { return kind == Kind::Note && max > 0; }
  /// From level 7 on, the text of any other note begins with `min` bytes of encoded fields.
  base::LogFields note_fields() const;
  std::string note_text() const;
  /// Performs a Put or an Erase.
  void write_to(table::Table& table) const;
};
agent::Effect effect_of(const Operation& operation);

/// Entries, batches and turns end at this cost; see docs/internals/replication-protocol.md.
inline constexpr std::chrono::milliseconds kStepsCostMax{20};

struct Step {
  /// For Postponed, see table::Access::postpone.
  enum class End : std::uint8_t { Normal, CrashWhenSent, Crash, Failure, Postponed };
  std::vector<Operation> operations{};  ///< empty after Crash, Failure and Postponed
  End end = End::Normal;
  std::string failure{};  ///< the exception or the breach of the contract
  bool asked_time = false;
  std::chrono::microseconds cost{};  ///< see agent::CostMeter
  Cause cause = Cause::None;         ///< of `failure`

  static auto fields(auto& self) { return std::tie(self.operations, self.end, self.failure); }
  static auto added(auto& self) { return std::tie(self.asked_time, self.cost, self.cause); }
  void decoded() { cause = decoded_cause(cause, failure); }

  static Step failed(Cause why, std::string text) {
    return {.end = End::Failure, .failure = std::move(text), .cause = why};
  }

  bool is_discarded() const { return end == End::Crash || end == End::Failure; }
  /// Leaves out notes and checkpoints, which may differ between replicas.
  std::uint64_t digest(std::uint64_t seed = 0) const;
};

/// Replaces the agent by a new one that starts from `image`.
struct Boot {
  const config::Attributes& attributes;
  const Image& image;
  base::Incarnation incarnation;
  Level level = kFirstLevel;
  bool scripts_off = false;

  /// The event borrows `appended`.
  agent::Start event(std::vector<std::string_view>& appended) const;
};
struct Drop {
  agent::SlotRange slots;
};
using Input = std::variant<agent::Event, Boot, const Import*, Drop, RaiseLevel>;
std::string text_of(const Input& input);
/// Equal for inputs of one kind, such as timers.
std::uint64_t handler_of(const Input& input);

/// Decides the results of agent::Effects::choose.
class Chooser {
 public:
  virtual ~Chooser() = default;
  virtual std::uint32_t choose(std::uint32_t count) = 0;
};

/// What the next step of a keyed agent gets through table::Access.
struct TableView {
  const table::Table* table = nullptr;  ///< Null stands for an empty one.
  Level level = kFirstLevel;
  bool is_read = false;
  bool is_observed = false;
  bool is_backlogged = false;
  bool has_fresh_time = false;
  bool can_await_round = false;
  std::function<bool()> is_overdue{};
  std::span<const std::string_view> upcoming_requests{};
};

class Instance {
 public:
  using CountState = std::function<void(std::string_view)>;
  /// Borrows the kind, which is null for the controller.
  Instance(const GroupPlan& plan, const Kind* kind, CountState count_state)
      : name_(plan.agent),
        shard_(plan.shard),
        kind_(kind),
        is_durable_(plan.is_durable()),
        holds_state_(plan.logging == Logging::Inputs),
        count_state_(std::move(count_state)) {}

  /// Whether the agent exists. If not, only a Boot may be run.
  bool warm() const { return agent_ != nullptr; }
  const agent::Agent* agent() const { return agent_.get(); }
  void discard() { agent_.reset(); }
  /// See table::Keyed::is_waiting.
  bool is_waiting() const { return warm() && keyed_ && keyed_->is_waiting(); }
  bool awaits_round() const { return warm() && keyed_ && keyed_->awaits_round(); }
  /// For this agent and later ones; see agent::SlotOwner.
  void set_served_slots(const SlotSet& slots);
  /// The table is borrowed until the next step has ended.
  void show_table(TableView view) { view_ = std::move(view); }
  /// With Logging::Inputs, std::bad_alloc escapes, because other replicas would not share that
  /// failure. So does agent::ScriptsUnavailable. `time` is what Effects::step_time() returns.
  /// Without a chooser, the agent's choices are a hash of its name, the time, the message and the
  /// step's `number`.
  Step run(const Input& input, agent::StepTime time = {}, Chooser* chooser = nullptr,
           std::uint64_t number = 0);
  /// Announces that these calls are next.
  void prefetch(std::span<const Request> calls) const;
  /// Throws if the agent does.
  base::PieceStream export_slots(agent::SlotRange slots) const;

  /// With Logging::Inputs the state is here, and Boot::image is ignored. Otherwise what is loaded
  /// is ignored.
  bool holds_state() const { return holds_state_; }
  void load(Image image);
  /// Like load(), but the values follow one by one. A store copies each at once, so that its Boot
  /// takes no time. A malformed value makes that Boot fail.
  void begin_load(bool has_checkpoint, const config::Attributes& attributes, Level level);
  void load_value(base::Bytes value);
  base::PieceStream saved_values() const;
  bool has_checkpoint() const { return owner() != nullptr || parked_.has_checkpoint; }
  /// Returns a stream that keeps the data of these slots alive if the agent is agent::Streaming.
  base::PieceStream shared_state(agent::SlotRange slots = {}) const;
  std::size_t state_bytes() const;

 private:
  class Recording;
  const agent::Agent* owner() const { return warm() ? agent_.get() : holder_.get(); }
  void boot(const Boot& boot, Recording& effects);
  void import_pieces(const Import& import, Recording& effects);

  const std::string name_;
  const std::uint16_t shard_;
  const Kind* const kind_;
  const bool is_durable_;
  const bool holds_state_;
  const CountState count_state_;
  std::unique_ptr<agent::Agent> agent_;
  const agent::Prefetching* prefetching_ = nullptr;  // the same agent, while it exists
  table::Keyed* keyed_ = nullptr;                    // likewise
  bool needs_store_ = false;
  SlotSet served_slots_{agent::SlotRange{}};
  TableView view_;
  // While there is no agent, the state is that of the holder, followed by the parked values.
  std::unique_ptr<agent::Agent> holder_;  // An agent::Streaming that is never stepped.
  Image parked_;
  std::size_t parked_bytes_ = 0;
};

}  // namespace ovid::cluster
