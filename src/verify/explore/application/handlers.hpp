#pragma once

// The code of an application, as all schedules of one exploration share it. A handler is a function
// of its entity's state and its event, so most steps are lookups.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "agents/entities/check/application_state.hpp"
#include "agents/entities/check/determinism.hpp"
#include "agents/entities/string_formats.hpp"
#include "verify/explore/model.hpp"

namespace ovid::explore {

/// Returns a report on a handler that has had both outcomes. Its last line is advice.
std::string nondeterminism_text(const entities::Schema& schema, const entities::Event& event,
                                const entities::Outcome& first, const entities::Outcome& second);

/// Owned by a Model, and used on its thread.
class Handlers {
 public:
  using Item = entities::ApplicationState::Item;

  /// The distinct ways in which a whole attempt of a task can go.
  struct Runs {
    std::vector<entities::AttemptRun> runs{};
    bool depend_on_id = false;
  };

  /// Borrows `coverage`, in which it notes what has run, and the first nondeterminism.
  Handlers(std::shared_ptr<entities::Application> application, std::uint32_t code_version,
           std::string name, Coverage& coverage);
  Handlers(const Handlers&) = delete;

  /// Derives default_calls() and default_queries from the application's schema.
  void use_default_workload();
  /// The first use of one of these two runs handlers, so the parent of the workers avoids them.
  const entities::StringFormats& formats();
  /// A search tries each of these requests, instead of one sequence of them.
  const std::vector<std::string>& default_calls();
  const entities::Schema& schema() const { return application_->schema(); }
  const std::shared_ptr<entities::Application>& application() const { return application_; }

  /// Adds the awaits that this process has reached to the coverage.
  void note_awaits();

  /// Runs a handler, or recalls its outcome. Ever fewer uses of an outcome run the handler again;
  /// if the two differ, it fails.
  entities::Outcome run(const entities::Event& event,
                        const std::optional<entities::StoredState>& state,
                        entities::Environment& environment);
  /// Runs the next attempt of a task against `fakes`, with all their choices. A mistake is the only
  /// run. `name` is that of name_of(), and decides the task's id together with `ordinal`.
  ///
  /// If the task has only a fake of its own, this returns its distinct ends, or else one failure.
  /// Such a fake has no end if it always asks for another attempt.
  ///
  /// An attempt that has begun runs again from its top. Only those runs count that repeat its
  /// stretches, and `fakes` applies after them.
  Runs runs_of(const Item& task, const std::string& name, std::uint32_t ordinal,
               const entities::FakeStates& fakes, entities::Environment& environment);
  bool uses_fakes(const Item& task) const;

  /// Returns a positive number that is equal exactly for items with equal fields.
  std::uint32_t number_of(const Item& item);
  /// Names a message, timer or task in schedules: `Order/a -> Stock/b reserve("a")`.
  const std::string& name_of(const Item& item) const;
  /// These return the parts of that name: "Stock/b" and `reserve("a")`.
  std::string entity_text(const entities::EntityId& entity) const;
  std::string invocation_text(const Item& item) const;
  std::string invocation_text(const entities::Event& event) const;

  const std::uint32_t version;
  const std::string label;  ///< for summaries
  /// If false, each step runs its handler exactly once, as a debugger needs it.
  bool is_cached = true;
  bool runs_twice = true;  ///< Some steps run again, which shows whether they are deterministic.
  bool repeats_new_steps = true;  ///< If false, only frequently used steps do.
  bool has_default_workload = false;
  std::vector<std::string> compared_values;  ///< those that default_calls() has from the code
  bool has_all_default_calls = true;         ///< Otherwise they are a sample.
  /// Each of these runs whenever its entity has taken a step, and does not count as a call.
  std::vector<entities::Event> default_queries;
  /// A handler or a fake has had a choice with too many options to try them all.
  bool has_sampled = false;
  bool has_lost_attempt = false;  ///< A preempted attempt could not go on.

 private:
  struct Known {
    std::optional<entities::Outcome> outcome{};  // unless it depends on choices
    std::optional<base::Duration> time{};  // at which alone it holds, if it has read the clock
    std::uint64_t uses = 0;
    std::uint64_t next_check = 0;
  };

  entities::Outcome outcome_of(const entities::Event& event, const entities::StoredState* state,
                               entities::Environment& environment);
  std::vector<entities::AttemptRun> enumerate_runs(const Item& task, std::string id,
                                                   const entities::FakeStates& fakes,
                                                   entities::Environment& environment);
  /// Adds the new runs of one attempt. Returns whether the task's own fake asks for another.
  bool add_runs(const Item& task, const entities::TaskAttempt& attempt,
                const entities::FakeStates* fakes, entities::Environment& environment,
                std::vector<entities::AttemptRun>& runs);
  /// Keeps only the first report.
  void note_difference(std::string report);

  const std::shared_ptr<entities::Application> application_;
  const bool is_in_worker_;  // RepeatedSteps then repeats its steps, and each one is costly.
  entities::DeterminismCheck determinism_;
  std::vector<std::string> default_calls_;
  std::optional<entities::StringFormats> formats_;
  std::string& nondeterminism_;
  entities::HandlerCoverage& covered_;
  std::unordered_map<std::string, Known> known_;            // by event and state
  std::unordered_map<std::string, Runs> runs_;              // by task and fakes
  std::size_t known_bytes_ = 0;                             // roughly, of both
  std::unordered_map<std::string, std::uint32_t> numbers_;  // by item
};

}  // namespace ovid::explore
