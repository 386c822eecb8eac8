#include "verify/explore/model.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/workload.hpp"
#include "agents/kinds/service_spec.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"
#include "verify/explore/application/application_checks.hpp"
#include "verify/explore/application/clock_jumps.hpp"
#include "verify/explore/application/handlers.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::explore {

bool Coverage::has_warning(std::string_view kind) const {
  return std::ranges::count(warnings, kind, &base::Finding::kind) > 0;
}

void Coverage::add(const Coverage& other) {
  for (const auto& [name, held] : other.sometimes) sometimes[name] |= held;
  examples.insert(other.examples.begin(), other.examples.end());
  has_acted |= other.has_acted;
  has_refused |= other.has_refused;
  has_returned |= other.has_returned;
  has_read_clock |= other.has_read_clock;
  for (const auto& [label, covered] : other.handlers) handlers[label].add(covered);
  has_called |= other.has_called;
  has_replied |= other.has_replied;
  if (needed_calls.empty()) needed_calls = other.needed_calls;
  if (nondeterminism.empty()) nondeterminism = other.nondeterminism;
  if (stopped_run.empty()) stopped_run = other.stopped_run;
  warnings.insert(other.warnings.begin(), other.warnings.end());
  livelocks.insert(other.livelocks.begin(), other.livelocks.end());
  for (const auto& [caller, calls] : other.followed) followed[caller].add(calls);
}

Model::Model(config::Configuration service, app::AgentKinds kinds, sim::Delivery on,
             int callers_per_agent, const Releases& previous, bool invents_calls)
    : grid(std::move(service)),
      network(on),
      kinds_(std::move(kinds)),
      invents_calls_(invents_calls) {
  for (const app::AgentKind& kind : kinds_)
    if (auto* found = dynamic_cast<Language*>(kind.loader.get())) language = found;
  const cluster::Spec spec = app::spec_of(grid, kinds_);
  for (const auto& [id, plan] : grid.agents) {
    const app::AgentKind& kind = app::kind_of(kinds_, plan);
    agents.push_back({plan.name,
                      id,
                      &kind,
                      app::cluster_kind(kind),
                      {.agent = plan.name, .logging = spec.agents.at(plan.name).logging}});
  }
  own_language_ = with_application_checks(*this, language);
  if (own_language_) language = own_language_.get();
  std::vector<double> constants;
  for (Index from = 0; from < agents.size(); ++from) {
    Actor& actor = agents[from];
    for (const auto& [route, targets] : spec.agents.at(actor.name).routes)
      for (const cluster::RouteTarget& target : targets) {
        const Index to = agent_named(target.agent);
        const Index channel = add_channel(from, to);
        const Index reverse = add_channel(to, from);
        channels[channel].reverse = reverse;
        channels[reverse].reverse = channel;
        channels[channel].ports.insert(target.port);
        actor.routes[route].push_back({channel, target.port});
        actor.reserved_ports.insert(route);
        agents[to].reserved_ports.insert(target.port);
      }
    if (actor.kind->application) add_application(from, previous, constants);
    add_callers(from, callers_per_agent);
  }
  if (std::ranges::none_of(agents, [](const Actor& each) { return each.handlers != nullptr; }))
    return;
  searched_jumps = jumps_for_search(constants);
  walked_jumps = jumps_for_walks(constants);
}

void Model::add_application(Index agent, const Releases& previous, std::vector<double>& constants) {
  Actor& actor = agents[agent];
  const auto make = [&](const auto& application, std::uint32_t version, bool has_workload,
                        const std::string& label) {
    auto made = std::make_shared<Handlers>(application, version, label, coverage);
    if (!has_workload || invents_calls_) made->use_default_workload();
    constants.insert(constants.end(), made->schema().constants.begin(),
                     made->schema().constants.end());
    for (const entities::Schema::Type& type : made->schema().types)
      if (type.retention)
        constants.push_back(std::chrono::duration<double>(*type.retention).count());
    return made;
  };
  actor.handlers = make(actor.kind->application, actor.kind->version,
                        language && language->has_workload(*this, agent), actor.name);
  const auto found = previous.find(actor.name);
  if (found == previous.end()) return;
  const Release& release = found->second;
  actor.previous = make(release.application, release.version, release.calls != nullptr,
                        actor.name + " before the upgrade");
  actor.previous_calls = release.calls;
  upgrades = true;
}

void Model::add_callers(Index agent, int callers_per_agent) {
  Actor& actor = agents[agent];
  const auto story_in = [&](bool is_old) -> std::shared_ptr<const entities::Story> {
    if (!actor.handlers || actor.code(is_old)->has_default_workload) return nullptr;
    const app::WorkloadContext context{grid, actor.id, [](std::uint64_t) { return 0U; },
                                       [] { return "1.1"; }};
    const app::TerminalWorkload workload =
        (is_old && actor.previous ? actor.previous_calls : actor.kind->calls)(context);
    const auto* const found = workload.next.target<entities::StoryCalls>();
    return found ? found->story : nullptr;
  };
  auto story = story_in(false);
  auto previous_story = actor.previous ? story_in(true) : story;
  // One caller of the default workload can make every sequence of calls.
  const bool needs_one = actor.handlers && (story || actor.handlers->has_default_workload) &&
                         (previous_story || actor.code(true)->has_default_workload);
  const int count = actor.kind->talks_to_person || needs_one        ? 1
                    : app::has_callers(grid, actor.id, *actor.kind) ? callers_per_agent
                                                                    : 0;
  for (int i = 0; i < count; ++i) {
    actor.callers.push_back(static_cast<Index>(callers.size()));
    callers.push_back(agent);
    stories_.push_back(story);
    previous_stories_.push_back(previous_story);
    for (auto* const each : {&story, &previous_story})
      if (*each) *each = std::make_shared<entities::Story>();
  }
}

void Model::add_second_callers() {
  first_second_caller_ = static_cast<Index>(callers.size());
  for (Index agent = 0; agent < agents.size(); ++agent) {
    if (!has_story(agents[agent])) continue;
    agents[agent].callers.push_back(static_cast<Index>(callers.size()));
    callers.push_back(agent);
    stories_.emplace_back();
    previous_stories_.emplace_back();
  }
}

Index Model::agent_named(std::string_view name) const {
  const auto found = std::ranges::find(agents, name, &Actor::name);
  return found == agents.end() ? kNone : static_cast<Index>(found - agents.begin());
}

Index Model::channel_between(Index from, Index to) const {
  for (const Index channel : agents[from].channels)
    if (channels[channel].to == to) return channel;
  return kNone;
}

bool Model::has_only_applications() const {
  return std::ranges::all_of(agents, [](const Actor& each) { return each.handlers != nullptr; });
}

bool Model::uses_fakes() const {
  return std::ranges::any_of(agents, [](const Actor& each) {
    return each.handlers &&
           std::ranges::any_of(each.handlers->schema().tasks, &entities::Schema::Task::uses_fakes);
  });
}

bool Model::has_default_workload(Index caller, bool is_old) const {
  const Handlers* const handlers = agents[callers[caller]].code(is_old);
  return handlers && handlers->has_default_workload && !is_second_caller(caller);
}

void Model::watch_sometimes() const {
  for (auto& [name, held] : coverage.sometimes) held = false;
  if (language) language->watch_sometimes(*this);
}

void Model::note_sometimes(const std::string& name, bool holds) const {
  bool& held = coverage.sometimes[name];
  if (holds && !held && !coverage.examples.contains(name)) newly_held.push_back(name);
  held |= holds;
}

bool Model::note_reading(const entities::Reading& reading) const {
  readings.insert(reading);
  if (reading.kind == entities::ApplicationState::Kind::Call)
    lacks_calls |=
        compared_calls.insert(reduces ? reading : entities::Reading{reading.kind}).second;
  return !lacks_calls;
}

bool Model::compares(const entities::ApplicationState::Item& call) const {
  return !call.idempotency_key.empty() ||
         std::ranges::any_of(compared_calls, [&](const auto& each) { return each.covers(call); });
}

Index Model::add_channel(Index from, Index to) {
  if (const Index known = channel_between(from, to); known != kNone) return known;
  agents[from].channels.push_back(static_cast<Index>(channels.size()));
  channels.push_back({from, to});
  return agents[from].channels.back();
}

Workloads::Workloads(const Model& model, std::uint64_t seed) {
  sim::SeededRandom seeds(seed);
  for (Index caller = 0; caller < model.callers.size(); ++caller) {
    const std::uint64_t own_seed = seeds.next();
    callers_.push_back(make_caller(model, caller, own_seed, false));
    if (model.upgrades) previous_.push_back(make_caller(model, caller, own_seed, true));
  }
  if (model.language) sampled_ = false;  // The language has only drawn seeds for its generators.
}

Workloads::Caller Workloads::make_caller(const Model& model, Index caller, std::uint64_t seed,
                                         bool is_old) {
  const Actor& actor = model.agents[model.callers[caller]];
  if (model.story_of(caller, is_old) || model.is_second_caller(caller)) return {};
  const app::WorkloadContext context{
      model.grid, actor.id,
      [this, random = std::make_shared<sim::SeededRandom>(seed)](std::uint64_t bound) {
        sampled_ |= bound > 1;
        return random->below(bound);
      },
      [caller, count = std::make_shared<int>()] {
        return fmt::format("{}.{}", caller + 1, ++*count);
      }};
  if (Handlers* const code = actor.code(is_old); model.has_default_workload(caller, is_old))
    return {[code, random = context.random,
             draw = entities::varied_workload(code->schema(), context.random)] {
      return draw().transform([&](const entities::Call& call) {
        return text_of(code->formats().mostly_formatted(call, random));
      });
    }};
  const bool types = actor.kind->talks_to_person;
  const config::Attributes& attributes = model.grid.agents.at(actor.id).attributes;
  if (types && attributes.has("script")) return {nullptr, false, attributes.texts("script")};
  const auto& make = is_old && actor.previous ? actor.previous_calls
                     : types                  ? actor.kind->workload
                                              : actor.kind->calls;
  app::TerminalWorkload workload = make ? make(context) : app::TerminalWorkload{context.unique};
  return {std::move(workload.next), !types || workload.awaits_replies};
}

const std::string* Workloads::request(Index caller, std::uint32_t number, bool is_old) {
  Caller& from = (is_old ? previous_ : callers_)[caller];
  while (from.next && from.requests.size() <= number) {
    if (auto next = from.next())
      from.requests.push_back(*std::move(next));
    else
      from.next = nullptr;
  }
  return number < from.requests.size() ? &from.requests[number] : nullptr;
}

}  // namespace ovid::explore
