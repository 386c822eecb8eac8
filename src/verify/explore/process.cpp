#include "verify/explore/process.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "core/base/text_hash.hpp"
#include "ovid/agent/explore.hpp"
#include "ovid/agent/liveness.hpp"
#include "ovid/agent/peers.hpp"
#include "replication/cluster/layout/level.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/judged.hpp"

namespace ovid::explore {
namespace {

constexpr base::Duration kUnixTimeAtStart = std::chrono::seconds(1'700'000'000);
/// Every timer takes at least this long, so that one without a delay cannot stop the clock.
constexpr base::Duration kDelayMin = std::chrono::milliseconds(1);

agent::StepTime time_at(base::Duration now) {
  return {kUnixTimeAtStart + now, now};
}

void add_part(std::string& state, std::string_view part) {
  (state += fmt::format("{}:", part.size())) += part;
}

/// Restricts a checker to the selected final checks. Returns false if it has none of them.
bool select_checks(agent::Promises& promises, FinalChecks which) {
  if (which == FinalChecks::All) return true;
  std::optional<bool> wanted;
  if (which == FinalChecks::ForbiddingCalls) wanted = false;
  if (auto* mixed = dynamic_cast<MixedChecks*>(&promises)) {
    mixed->keep_only(wanted);
    return true;
  }
  const auto* conditions = dynamic_cast<const agent::SearchConditions*>(&promises);
  return conditions ? conditions->allows_further_calls() == wanted : !wanted;
}

}  // namespace

bool Performed::failed() const {
  return step.end == cluster::Step::End::Failure ||
         (step.end != cluster::Step::End::Normal && std::holds_alternative<agent::Start>(event));
}

Process::Process(const Model& model, Index agent, std::uint64_t seed, std::uint64_t variant)
    : model_(model),
      index_(agent),
      seed_(base::text_hash(model.agents[agent].name, seed)),
      variant_(variant),
      instance_(model.agents[agent].plan, &model.agents[agent].factory, [](std::string_view) {}) {
  if (model.agents[agent].handlers) application_.emplace(model, agent, seed_);
}

std::unique_ptr<Process> Process::copy() const {
  auto made = std::make_unique<Process>(model_, index_, 0);
  made->application_.emplace(application_.value());
  made->timers_ = timers_;
  made->deadlines_ = deadlines_;
  made->starts_ = starts_;
  made->steps_ = steps_;
  return made;
}

Performed Process::start(base::Duration now, cluster::Chooser& chooser) {
  struct Saved {
    cluster::Image image;
    std::vector<std::string_view> appended{};
  };
  if (model_.on_step) model_.on_step();
  if (model_.orders_timers) deadlines_.emplace();
  if (application_) {
    ++starts_;
    return run_application(agent::Start{}, now, chooser);
  }
  const auto saved = std::make_shared<Saved>(Saved{disk_});
  const auto script_obstacle = model_.agents[index_].factory.script_obstacle;
  const cluster::Boot boot{model_.grid.agents.at(model_.agents[index_].id).attributes,
                           saved->image,
                           {sim::SeededRandom(seed_ + (variant_ << 32) + ++starts_).next_nonzero()},
                           cluster::kLevels.max,
                           script_obstacle != nullptr && script_obstacle().has_value()};
  timers_.clear();
  Performed done{index_, boot.event(saved->appended), instance_.run(boot, time_at(now), &chooser),
                 saved};
  perform(done.step, now);
  return done;
}

Performed Process::run(const agent::Event& event, base::Duration now, cluster::Chooser& chooser) {
  if (model_.on_step) model_.on_step();
  if (application_) return run_application(event, now, chooser);
  if (const auto* fired = std::get_if<agent::Timer>(&event)) {
    std::erase_if(timers_, [&](const Timer& each) { return each.id == fired->id; });
    if (deadlines_) deadlines_->fire(fired->id);
  }
  Performed done{index_, event, instance_.run(event, time_at(now), &chooser)};
  perform(done.step, now);
  return done;
}

Performed Process::run_application(const agent::Event& event, base::Duration now,
                                   cluster::Chooser& chooser) {
  ++steps_;
  const std::vector<Timer> former = std::exchange(timers_, {});
  if (const auto* move = std::get_if<agent::Timer>(&event);
      move && deadlines_ &&
      std::ranges::find(former, move->id, &Timer::id)->action == Action::Timer)
    deadlines_->fire(move->id);
  Performed done{.agent = index_,
                 .event = event,
                 .step = application_->run(event, time_at(now), chooser),
                 .application = &application_->state()};
  list_moves();
  if (deadlines_) order_timers(former, now);
  return done;
}

Performed Process::upgrade(base::Duration now, cluster::Chooser& chooser) {
  if (model_.on_step) model_.on_step();
  ++steps_;
  const std::vector<Timer> former = timers_;
  Performed done{.agent = index_,
                 .step = application_.value().upgrade(time_at(now), chooser),
                 .application = &application_->state()};
  list_moves();
  if (deadlines_) order_timers(former, now);
  return done;
}

void Process::load(entities::ApplicationState state, bool is_old, bool lists_timers) {
  application_.value().load(std::move(state), is_old);
  if (lists_timers) list_moves();
}

void Process::list_moves() {
  using Kind = entities::ApplicationState::Kind;
  const auto moves = application_->state().moves();
  timers_.clear();
  timers_.reserve(moves.size());
  std::map<std::string_view, std::size_t> namesakes;
  for (const entities::ApplicationState::Item* item : moves) {
    const Action action = item->kind == Kind::Timer         ? Action::Timer
                          : item->kind == Kind::Task        ? Action::EndTask
                          : item->kind == Kind::LateAttempt ? Action::LateAttempt
                                                            : Action::Receive;
    const std::string& name = model_.agents[index_].handlers->name_of(*item);
    const agent::TimerId id{static_cast<std::uint32_t>(item->sequence)};
    timers_.push_back({name + std::string(namesakes[name]++, '\''), id, item->due, item->due,
                       item->due, action != Action::Timer || application_->state().may_fire(*item),
                       action});
  }
}

/// Tells deadlines_ which timers a step of an application has set or removed.
void Process::order_timers(const std::vector<Timer>& former, base::Duration now) {
  for (const Timer& each : former)
    if (std::ranges::count(timers_, each.id, &Timer::id) == 0) deadlines_->cancel(each.id);
  for (const Timer& each : timers_)
    if (each.action == Action::Timer && std::ranges::count(former, each.id, &Timer::id) == 0)
      deadlines_->set(each.id, each.due - now, each.due - now);
  deadlines_->wait();
  const entities::ApplicationState& state = application_->state();
  const auto moves = state.moves();
  for (std::size_t i = 0; i < timers_.size(); ++i)
    if (Timer& each = timers_[i]; each.action == Action::Timer)
      each.may_fire = deadlines_->may_fire(each.id) && !state.is_held_back(*moves[i]);
}

Performed Process::stop() {
  instance_.discard();
  timers_.clear();
  has_stopped_ = true;
  ++steps_;
  return {.agent = index_, .stops = true};
}

void Process::perform(const cluster::Step& step, base::Duration now) {
  using Kind = cluster::Operation::Kind;
  ++steps_;
  for (const cluster::Operation& each : step.operations) {
    if (each.kind == Kind::Checkpoint) disk_ = {.has_checkpoint = true};
    if (each.kind == Kind::Checkpoint || each.kind == Kind::Append)
      disk_.values.push_back(base::Bytes::of(each.text));
    if (each.kind != Kind::Timer && each.kind != Kind::Cancel) continue;
    const agent::TimerId id{static_cast<std::uint32_t>(each.id)};
    std::erase_if(timers_, [&](const Timer& timer) { return timer.id == id; });
    if (deadlines_) deadlines_->cancel(id);
    if (each.kind == Kind::Cancel) continue;
    const base::Duration added = each.max == 0 ? kDelayMin : base::Duration();
    if (deadlines_)
      deadlines_->set(id, added + base::Duration(each.min), added + base::Duration(each.max));
    timers_.push_back({{}, id, now + base::Duration(each.min), now + base::Duration(each.max)});
    timers_.back().set_at = now;
  }
  if (step.end != cluster::Step::End::Normal) timers_.clear();
  if (!timers_.empty() && timers_.back().name.empty()) name_timers(now);
  if (!deadlines_) return;
  deadlines_->wait();
  for (Timer& timer : timers_) timer.may_fire = deadlines_->may_fire(timer.id);
}

void Process::name_timers(base::Duration now) {
  for (Timer& timer : timers_) {
    if (!timer.name.empty()) continue;
    std::string name = describing().describe_timer(timer.id);
    while (std::ranges::count(timers_, name, &Timer::name) > 0) name += '\'';
    sim::SeededRandom random(
        base::text_hash(name, seed_ + static_cast<std::uint64_t>(now.count())));
    const auto span = static_cast<std::uint64_t>((timer.latest - timer.earliest).count());
    timer.due = std::max(timer.earliest + base::Duration(random.below(span + 1)), now + kDelayMin);
    timer.name = std::move(name);
  }
  std::ranges::sort(timers_, {}, &Timer::name);
}

const agent::Describing& Process::describing() const {
  static const agent::Describing plain;
  const auto* own = dynamic_cast<const agent::Describing*>(agent());
  return own ? *own : plain;
}

std::optional<std::string> Process::comparable_state(bool keeps_time) const {
  if (has_stopped_) return fmt::format("{} stopped", index_);
  std::string order;
  if (deadlines_) {
    std::vector<agent::TimerId> ids;
    for (const Timer& timer : timers_)
      if (timer.action == Action::Timer) ids.push_back(timer.id);
    add_part(order, deadlines_->comparable_state(ids));
  }
  if (application_)
    return fmt::format("{} {}{}", index_, order, application_->comparable_state(keeps_time));
  std::optional<std::string> own;
  if (const auto* comparable = dynamic_cast<const agent::Comparable*>(agent())) {
    own = comparable->comparable_state();
  } else if (const auto* whole = dynamic_cast<const agent::Snapshotting*>(agent())) {
    own.emplace();
    for (const base::Bytes& piece : whole->snapshot()) add_part(*own, piece.view());
  } else if (model_.language && agent()) {
    own = model_.language->state_of(*agent());
  }
  if (!own) return std::nullopt;
  std::string state =
      fmt::format("{} {} {} {} ", index_, starts_, timers_.size(), disk_.has_checkpoint);
  for (const Timer& timer : timers_)
    add_part(state, fmt::format("{} {}", timer.due.count(), timer.name));
  add_part(state += order, *own);
  if (const auto* peer = dynamic_cast<const agent::PeerAgent*>(agent()))
    for (const auto& [route, messages] : peer->held_messages()) {
      state += fmt::format("held {} {} ", route.value, messages.size());
      for (const std::string& each : messages) add_part(state, each);
    }
  for (const base::Bytes& value : disk_.values) add_part(state, value.view());
  return state;
}

Invariants::Invariants(const Model& model) : model_(model) {
  for (const Actor& actor : model.agents) {
    const auto [at, is_new] = by_type_.try_emplace(actor.kind->type.name);
    if (is_new && actor.kind->promises) at->second = actor.kind->promises(model.grid);
    by_agent_.push_back(at->second.get());
  }
  std::erase_if(by_type_, [](const auto& each) { return !each.second; });
  for (const auto& [type, promises] : by_type_) {
    conditions_[promises.get()] = dynamic_cast<agent::SearchConditions*>(promises.get());
    if (auto* inspector = dynamic_cast<agent::Inspector*>(promises.get()))
      inspectors_.push_back(inspector);
  }
}

void Invariants::show(const std::vector<const Process*>& processes) {
  have_all_started_ = std::ranges::count(processes, nullptr) == 0;
  agent::Inspector::Agents agents;
  for (Index i = 0; i < processes.size(); ++i)
    if (processes[i] && processes[i]->agent())
      agents[model_.agents[i].name] = processes[i]->agent();
  for (agent::Inspector* each : inspectors_) each->show(agents);
}

const agent::SearchConditions* Invariants::conditions_of(const agent::Promises* promises) const {
  const bool waits = !have_all_started_ && std::ranges::count(inspectors_, promises) > 0;
  return waits ? nullptr : conditions_.at(promises);
}

void Invariants::note_sometimes(const agent::Promises* promises) const {
  if (const auto* conditions = conditions_of(promises))
    for (const auto& [name, holds] : conditions->sometimes()) model_.note_sometimes(name, holds);
}

std::optional<std::string> Invariants::observe(const Performed& performed) {
  if (agent::Promises* const promises = by_agent_[performed.agent]) {
    const config::PhysicalId id = model_.agents[performed.agent].id;
    auto* const mixed =
        performed.application || performed.stops ? dynamic_cast<MixedChecks*>(promises) : nullptr;
    if (mixed && performed.application)
      mixed->application_stepped(id.value, *performed.application);
    else if (!performed.stops)
      box::show_step(*promises, id, performed.event, performed.step);
    else if (mixed)
      mixed->remove_agent(id.value);
    else if (auto* conditions = conditions_.at(promises))
      conditions->crashed_permanently(id.value);
    note_sometimes(promises);
    if (promises->violation()) return promises->violation();
  }
  if (!have_all_started_) return std::nullopt;
  for (agent::Inspector* each : inspectors_) {
    each->check();
    note_sometimes(each);
    if (each->violation()) return each->violation();
  }
  return std::nullopt;
}

std::optional<std::string> Invariants::finish(FinalChecks which) {
  for (const auto& [type, promises] : by_type_) promises->calm();
  for (const auto& [type, promises] : by_type_) {
    if (!select_checks(*promises, which)) continue;
    if (auto* liveness = dynamic_cast<agent::Liveness*>(promises.get()))
      if (auto unmet = liveness->eventually()) return unmet;
    promises->finish();
    if (promises->violation()) return promises->violation();
  }
  return std::nullopt;
}

void Invariants::show_application(Index agent, const entities::ApplicationState& state) {
  if (auto* const mixed = dynamic_cast<MixedChecks*>(by_agent_[agent]))
    mixed->show_application(model_.agents[agent].id.value, state);
}

std::optional<std::string> Invariants::failing_final_check(Index agent, FinalChecks which) {
  auto* const observer = dynamic_cast<entities::Observer*>(by_agent_[agent]);
  return observer && select_checks(*by_agent_[agent], which) ? observer->failing_final_check()
                                                             : std::nullopt;
}

bool Invariants::have_memory() const {
  return std::ranges::any_of(by_type_, [](const auto& each) {
    const auto* const mixed = dynamic_cast<const MixedChecks*>(each.second.get());
    return !mixed || mixed->has_memory();
  });
}

bool Invariants::in_bounds() const {
  return std::ranges::all_of(by_type_, [this](const auto& each) {
    const auto* conditions = conditions_of(each.second.get());
    return !conditions || conditions->in_bounds();
  });
}

Properties Invariants::leads_to() const {
  Properties all;
  for (const auto& [type, promises] : by_type_)
    if (const auto* conditions = conditions_of(promises.get()))
      for (const auto& [name, holds] : conditions->leads_to())
        all[fmt::format("{} ({})", name, type)] = holds;
  return all;
}

std::vector<CheckStatus> Invariants::statuses() const {
  std::vector<CheckStatus> all;
  bool has_shared = false;
  for (const auto& [type, promises] : by_type_) {
    if (auto* mixed = dynamic_cast<MixedChecks*>(promises.get())) {
      if (!mixed->is_shared_by_kinds() || !std::exchange(has_shared, true))
        std::ranges::move(mixed->statuses(), std::back_inserter(all));
      continue;
    }
    all.push_back(
        {"invariant", promises->invariant_names(), promises->violation() ? "violated" : "holds"});
    if (!have_all_started_) continue;
    if (auto* liveness = dynamic_cast<agent::Liveness*>(promises.get()))
      all.push_back(
          {"eventually", liveness->liveness_names(), liveness->eventually() ? "not yet" : "holds"});
    if (const auto* conditions = conditions_of(promises.get());
        conditions && !conditions->in_bounds())
      all.push_back({"constraint", type, "exceeded"});
  }
  for (const auto& [name, holds] : leads_to())
    all.push_back({"leads-to", name,
                   holds.q   ? "Q holds"
                   : holds.p ? "only P holds"
                             : "neither holds"});
  for (const auto& [name, held] : model_.coverage.sometimes)
    all.push_back({"sometimes", name, held ? "has held" : "not yet"});
  return all;
}

std::optional<std::string> Invariants::comparable_state() const {
  std::string state;
  for (const auto& [type, promises] : by_type_) {
    const auto* comparable = dynamic_cast<const agent::Comparable*>(promises.get());
    if (!comparable) return std::nullopt;
    add_part(state, comparable->comparable_state());
  }
  return state;
}

}  // namespace ovid::explore
