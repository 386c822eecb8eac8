#include "verify/explore/application/application_checks.hpp"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <set>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "ovid/agent/liveness.hpp"
#include "verify/explore/model.hpp"
#include "verify/explore/process.hpp"

namespace ovid::explore {
namespace {

using CheckKind = ApplicationChecks::Kind;

std::vector<std::string> check_names(const ApplicationChecks& checks,
                                     std::initializer_list<CheckKind> kinds) {
  std::vector<std::string> names;
  for (const ApplicationChecks::Check& each : checks.checks)
    if (std::ranges::count(kinds, each.kind) > 0) names.push_back(each.name);
  return names;
}

/// One check of one agent.
struct AgentCheck {
  ApplicationChecks* code = nullptr;
  std::size_t index = 0;
  std::uint32_t agent = 0;
  CheckKind kind = CheckKind::Invariant;
  std::string label;

  bool is_final() const { return kind == CheckKind::AtEnd || kind == CheckKind::Eventually; }

  /// A condition may be false, but must not fail.
  ApplicationChecks::Verdict evaluate(const entities::ApplicationState& state,
                                      const Model* searched = nullptr) const {
    ApplicationChecks::Verdict verdict = code->evaluate(index, state);
    bool counts = true;
    for (const entities::Reading& each : verdict.readings)
      counts &= !searched || searched->note_reading(each);
    if (counts && kind != CheckKind::Invariant && !is_final() && !verdict.error.empty())
      code->give_up(fmt::format("{} must return a truth value: {}\n{}", label, verdict.error,
                                verdict.traceback));
    return verdict;
  }

  bool is_awaited() const {
    return kind == CheckKind::Sometimes && code->watcher != nullptr &&
           !code->watcher->coverage.sometimes[label];
  }
};

void add_agent_checks(std::vector<AgentCheck>& all, ApplicationChecks& code, std::uint32_t agent,
                      const std::string& name, const config::Configuration& grid) {
  for (std::size_t i = 0; i < code.checks.size(); ++i) {
    const ApplicationChecks::Check& check = code.checks[i];
    // The report of a step names its agent anyway.
    const bool is_clear = grid.agents.size() == 1 || check.kind == CheckKind::Invariant;
    all.push_back({&code, i, agent, check.kind,
                   is_clear ? check.name : fmt::format("{} ({})", check.name, name)});
  }
}

/// Follows one simulated run or one schedule. It knows agents by their ids in the configuration.
class ApplicationChecker final : public agent::Promises,
                                 public agent::Liveness,
                                 public entities::Observer,
                                 public MixedChecks {
 public:
  ApplicationChecker(ApplicationChecks& code, const config::Configuration& grid,
                     const std::string& type)
      : code_(code),
        has_invariants_(
            !check_names(code, {CheckKind::Invariant, CheckKind::AtEnd, CheckKind::Eventually})
                 .empty()) {
    for (const auto& [id, plan] : grid.agents)
      if (plan.type == type) add_agent_checks(checks_, code, id.value, plan.name, grid);
    code.set_traceback({});
  }

  void turn_of(std::uint16_t agent) override { agent_ = agent; }
  void event(const agent::Event& /*event*/) override {}
  void effect(const agent::Effect& /*effect*/) override {}
  void stepped() override {}
  void remove_agent(std::uint16_t /*agent*/) override {}
  bool is_shared_by_kinds() const override { return false; }

  void observed(const entities::Observation& observation, std::uint32_t version) override {
    if (!has_invariants_) return;
    states_[agent_].apply(observation, version);
    // The end of a task and the handler of its result are one step.
    if (observation.kind == entities::Observation::Kind::Handled) check_step();
  }

  void called_fakes(std::span<const entities::OutsideCall> calls) override {
    if (!has_invariants_) return;
    states_[agent_].apply(calls);
    check_step();
  }

  bool checks_short_runs() const override {
    return std::ranges::any_of(checks_, &AgentCheck::is_final) &&
           std::ranges::none_of(code_.checks, [](const ApplicationChecks::Check& each) {
             return each.allows_further_calls.value_or(false);
           });
  }

  std::vector<std::string> drop_final_checks() override {
    std::erase_if(checks_, [](const AgentCheck& each) { return each.kind == CheckKind::AtEnd; });
    return check_names(code_, {CheckKind::AtEnd});
  }

  bool wants_remaining_timers() const override { return true; }
  std::optional<std::string> failing_final_check() override {
    for (const AgentCheck& each : checks_)
      if (each.is_final() && !met_.contains(each.label) &&
          !each.evaluate(states_[each.agent]).holds)
        return each.label;
    return std::nullopt;
  }

  void application_stepped(std::uint16_t agent, const entities::ApplicationState& state) override {
    show_application(agent, state);
    check_step();
  }
  void show_application(std::uint16_t agent, const entities::ApplicationState& state) override {
    if (!checks_.empty()) states_[agent_ = agent] = state;
  }

  bool tolerates_restores() const override { return !has_invariants_; }
  void restored(const std::map<entities::EntityId, entities::StoredState>& /*states*/) override {
    base::check(!has_invariants_, "a run with checks of entities has no restore");
  }

  void keep_only(std::optional<bool> allows_further_calls) override {
    std::erase_if(checks_, [&](const AgentCheck& each) {
      return each.is_final() &&
             code_.checks[each.index].allows_further_calls != allows_further_calls;
    });
  }

  std::optional<std::string> eventually() override {
    for (const AgentCheck& each : checks_) {
      if (each.kind != CheckKind::Eventually || violation() || met_.contains(each.label)) continue;
      if (auto failure = failure_of(each)) return failure;
      met_.insert(each.label);
    }
    return std::nullopt;
  }

  void finish() override {
    code_.end_run();
    for (const AgentCheck& each : checks_)
      if (each.kind == CheckKind::AtEnd) require(each);
  }

  std::string invariant_names() const override {
    std::vector<std::string> names = check_names(code_, {CheckKind::Invariant, CheckKind::AtEnd});
    names.emplace_back("determinism");
    return fmt::format("{}", fmt::join(names, ", "));
  }

  std::string liveness_names() const override {
    return fmt::format("{}", fmt::join(check_names(code_, {CheckKind::Eventually}), ", "));
  }

  std::vector<CheckStatus> statuses() override {
    std::vector<CheckStatus> all;
    for (const AgentCheck& each : checks_)
      if (each.kind != CheckKind::Sometimes) all.push_back(status_of(each));
    return all;
  }

 private:
  void check_step() {
    for (const AgentCheck& each : checks_)
      if (each.agent == agent_ && each.kind == CheckKind::Invariant) require(each);
    for (const AgentCheck& each : checks_)
      if (each.agent == agent_ && !violation() && each.is_awaited())
        code_.watcher->note_sometimes(each.label, each.evaluate(states_[agent_]).holds);
  }

  void require(const AgentCheck& check) {
    if (auto failure = violation() ? std::nullopt : failure_of(check)) broken(*std::move(failure));
  }

  std::optional<std::string> failure_of(const AgentCheck& check) {
    const ApplicationChecks::Verdict verdict = check.evaluate(states_[check.agent]);
    code_.set_traceback(verdict.traceback);
    if (verdict.holds) return std::nullopt;
    failed_ = check.label;
    if (!verdict.error.empty()) return check.label + ": " + verdict.error;
    const std::string& place = code_.checks[check.index].place;
    return check.label + " returned false" + (place.empty() ? "" : " (" + place + ")");
  }

  CheckStatus status_of(const AgentCheck& check) {
    const ApplicationChecks::Verdict verdict = check.evaluate(states_[check.agent]);
    if (check.kind == CheckKind::Constraint)
      return {"constraint", check.label, verdict.holds ? "holds" : "exceeded"};
    if (check.kind == CheckKind::LeadsTo) {
      const char* const without_goal = verdict.holds ? "only P holds" : "neither holds";
      return {"leads-to", check.label, verdict.goal_holds ? "Q holds" : without_goal};
    }
    if (check.kind == CheckKind::Invariant)
      return {"invariant", check.label, verdict.holds ? "holds" : "violated"};
    const char* const unmet = check.label == failed_ ? "violated" : "not yet";
    return {check.kind == CheckKind::AtEnd ? "at end" : "eventually", check.label,
            verdict.holds ? "holds" : unmet};
  }

  ApplicationChecks& code_;
  const bool has_invariants_;
  std::vector<AgentCheck> checks_;
  std::map<std::uint32_t, entities::ApplicationState> states_;  // by agent
  std::set<std::string> met_;  // the `eventually` checks that have passed
  std::uint32_t agent_ = 0;
  std::string failed_;  // the label of the check that has failed last
};

/// It knows agents by their indices in the model.
class ApplicationLanguage final : public Language {
 public:
  ApplicationLanguage(const Model& model, Language* other) : model_(model), other_(other) {
    for (Index agent = 0; agent < model.agents.size(); ++agent)
      if (ApplicationChecks* const code = checks_of(*model.agents[agent].kind)) {
        codes_.push_back(code);
        add_agent_checks(checks_, *code, agent, model.agents[agent].name, model.grid);
      }
  }
  ApplicationLanguage(const ApplicationLanguage&) = delete;
  ApplicationLanguage& operator=(const ApplicationLanguage&) = delete;
  ~ApplicationLanguage() override {
    for (ApplicationChecks* const each : codes_) each->watcher = nullptr;
  }

  void watch_sometimes(const Model& model) override {
    if (other_) other_->watch_sometimes(model);
    for (ApplicationChecks* const each : codes_) each->watcher = &model;
    for (const AgentCheck& each : checks_)
      if (each.kind == CheckKind::Sometimes) model.note_sometimes(each.label, false);
  }

  bool has_workload(const Model& model, std::uint32_t agent) override {
    if (const auto* code = checks_of(*model.agents[agent].kind)) return code->has_workload;
    return other_ && other_->has_workload(model, agent);
  }

  std::string skipped_checks() const override {
    std::string lines = other_ ? other_->skipped_checks() : "";
    for (const Actor& each : model_.agents) lines += skipped_checks_of(*each.kind, each.name, true);
    return lines;
  }

  void begin_search(const Model& model) override {
    if (other_) other_->begin_search(model);
    states_.clear();
    set_searching(true);
  }

  void set_searching(bool on) override {
    if (other_) other_->set_searching(on);
    for (ApplicationChecks* const each : codes_) each->is_searching = on;
  }

  void end_search() override {
    set_searching(false);
    for (ApplicationChecks* const each : codes_) each->end_run();
  }

  bool has_checks() const override { return !checks_.empty() || other_has_checks(); }
  bool has_final_checks() const override {
    return std::ranges::any_of(checks_, &AgentCheck::is_final) ||
           (other_ && other_->has_final_checks());
  }

  void add_state(const Process* process) override {
    if (other_) other_->add_state(process);
    const ApplicationProcess* const application = process ? process->application() : nullptr;
    states_.push_back(application ? &application->state() : nullptr);
  }

  Judgement judge(std::uint32_t memory, std::span<const std::uint32_t> states,
                  const Performed* call) override {
    Judgement judgement = other_has_checks() ? other_->judge(memory, states, call) : Judgement();
    if (std::ranges::count(states, 0U) > 0) return judgement;  // Some agents have yet to start.
    for (const AgentCheck& each : checks_)
      if (each.kind == CheckKind::Invariant && !judgement.violated)
        judgement.violated = !evaluate(each, states).holds;
    if (judgement.violated) return judgement;
    for (const AgentCheck& each : checks_) {
      if (each.is_awaited()) model_.note_sometimes(each.label, evaluate(each, states).holds);
      if (each.kind == CheckKind::Constraint) judgement.in_bounds &= evaluate(each, states).holds;
    }
    return judgement;
  }

  bool holds_at_end(std::uint32_t memory, std::span<const std::uint32_t> states) override {
    const auto holds = [&](const AgentCheck& each) {
      return !each.is_final() || evaluate(each, states).holds;
    };
    return std::ranges::all_of(checks_, holds) &&
           (!other_has_checks() || other_->holds_at_end(memory, states));
  }

  Properties leads_to(std::uint32_t memory, std::span<const std::uint32_t> states) override {
    Properties all = other_has_checks() ? other_->leads_to(memory, states) : Properties();
    for (const AgentCheck& each : checks_) {
      if (each.kind != CheckKind::LeadsTo) continue;
      const ApplicationChecks::Verdict verdict = evaluate(each, states);
      all[each.label] = {verdict.holds, verdict.goal_holds};
    }
    return all;
  }

  bool read_fields(const agent::Agent& agent, std::vector<Field>& fields) override {
    return other_ && other_->read_fields(agent, fields);
  }
  bool hosts(const agent::Agent& agent) const override { return other_ && other_->hosts(agent); }
  std::optional<std::string> state_of(const agent::Agent& agent) override {
    return other_ ? other_->state_of(agent) : std::nullopt;
  }
  Reasons omissions() override { return other_ ? other_->omissions() : Reasons(); }
  Reasons remarks() override { return other_ ? other_->remarks() : Reasons(); }

 private:
  bool other_has_checks() const { return other_ && other_->has_checks(); }

  ApplicationChecks::Verdict evaluate(const AgentCheck& check,
                                      std::span<const std::uint32_t> states) const {
    const entities::ApplicationState* const state = states_.at(states[check.agent]);
    return state ? check.evaluate(*state, &model_) : check.evaluate({}, &model_);
  }

  const Model& model_;
  Language* const other_;
  std::vector<ApplicationChecks*> codes_;
  std::vector<AgentCheck> checks_;
  std::vector<const entities::ApplicationState*> states_;  // by the id of an agent's state, or null
};

}  // namespace

ApplicationChecks* checks_of(const app::AgentKind& kind) {
  return dynamic_cast<ApplicationChecks*>(kind.application.get());
}

std::unique_ptr<agent::Promises> make_checker(ApplicationChecks& checks,
                                              const config::Configuration& grid,
                                              const std::string& type) {
  if (checks.is_searching) return nullptr;
  return std::make_unique<ApplicationChecker>(checks, grid, type);
}

std::unique_ptr<Language> with_application_checks(const Model& model, Language* other) {
  const auto needs_it = [](const Actor& each) { return checks_of(*each.kind) != nullptr; };
  if (std::ranges::none_of(model.agents, needs_it)) return nullptr;
  return std::make_unique<ApplicationLanguage>(model, other);
}

std::string skipped_checks_of(const app::AgentKind& kind, const std::string& agent,
                              bool is_exploring) {
  const ApplicationChecks* const code = checks_of(kind);
  if (!code) return {};
  std::string lines;
  if (check_names(*code, {CheckKind::Invariant, CheckKind::AtEnd, CheckKind::Eventually}).empty() &&
      (!is_exploring || check_names(*code, {CheckKind::LeadsTo}).empty()))
    lines = fmt::format("not checked: agents without invariants ({})\n", agent);
  const auto conditions =
      check_names(*code, {CheckKind::Sometimes, CheckKind::Constraint, CheckKind::LeadsTo});
  if (!is_exploring && !conditions.empty())
    lines += fmt::format("not checked: only in `ovid explore` ({})\n", fmt::join(conditions, ", "));
  return lines;
}

}  // namespace ovid::explore
